package shell

import (
	"fmt"
	"io"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/node/timing"
)

// limitView is one of the limits that nodes go by.
type limitView struct {
	Limit        string `json:"limit"`
	Milliseconds int64  `json:"milliseconds"`
	Then         string `json:"then"`
}

func viewLimits(doc *cib.Document) (list []limitView) {
	for _, l := range timing.Table(doc) {
		list = append(list, limitView{l.Name, l.Time.Milliseconds(), l.What})
	}
	return list
}

func printLimits(w io.Writer, list []limitView) {
	_, _ = fmt.Fprintln(w, "Limits, and what happens when each has passed:")
	for _, l := range list {
		_, _ = fmt.Fprintf(w, "  %-15s %8v  %s\n", l.Limit, time.Duration(l.Milliseconds)*time.Millisecond, l.Then)
	}
}
