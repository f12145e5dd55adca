package shell

import (
	"strings"
	"time"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// outputArgs is the option of rows with json set.
const outputArgs = "[--output text|json]"

// usage is what follows the name of the command.
func (r *row) usage() string {
	if !r.json {
		return r.args
	}
	return strings.TrimSpace(r.args + " " + outputArgs)
}

// takeOutput takes --output out of the arguments of a command that answers in JSON, too.
func (c *call) takeOutput() error {
	var args []string
	for i := 0; i < len(c.args); i++ {
		format, found := strings.CutPrefix(c.args[i], "--output=")
		if c.args[i] == "--output" {
			if i++; i == len(c.args) {
				return c.usage("--output needs text or json")
			}
			format, found = c.args[i], true
		}
		switch {
		case !found:
			args = append(args, c.args[i])
		case format != "text" && format != "json":
			return c.usage("output %q is not known: text or json", format)
		default:
			c.json = format == "json"
		}
	}
	c.args = args
	return nil
}

// What commands print as JSON where the text is made from something else. Times are RFC 3339, lengths of time milliseconds.
type (
	healthView struct {
		Healthy  bool       `json:"healthy"`
		Problems []string   `json:"problems"`
		Node     *api.Local `json:"node"`
		*api.Verdict
	}
	placeView struct {
		Resource string   `json:"resource"`
		Nodes    []string `json:"nodes"` // on which it is active
		Promoted []string `json:"promoted"`
	}
	listedNode struct {
		Name   string `json:"name"`
		ID     string `json:"id"`
		Online bool   `json:"online"`
		State  string `json:"state"`          // in the words of crm status
		Kind   string `json:"kind,omitempty"` // remote, guest or container; missing for a member
	}
	tokenView struct {
		ID      string    `json:"id,omitempty"`
		Token   string    `json:"token,omitempty"` // told once, when it is made
		Node    string    `json:"node,omitempty"`  // "" = any
		Expires time.Time `json:"expires"`
		Actor   string    `json:"actor,omitempty"`
		Remote  bool      `json:"remote,omitempty"` // it is for a remote node or a guest
	}
	fencingView struct {
		Time      time.Time `json:"time"`
		Target    string    `json:"target"`
		Operation string    `json:"operation"`
		By        string    `json:"by,omitempty"` // the node that carried it out; "" = an administrator vouched
		Device    string    `json:"device,omitempty"`
		OK        bool      `json:"ok"`
		Reason    string    `json:"reason,omitempty"`
		Detail    string    `json:"detail,omitempty"`
		Actor     string    `json:"actor,omitempty"`
		Late      bool      `json:"late,omitempty"`

		Evidence *evidenceView `json:"evidence,omitempty"`
	}
	revisionView struct {
		Revision uint64    `json:"revision"`
		Time     time.Time `json:"time"`
		Actor    string    `json:"actor"`
		Node     string    `json:"node,omitempty"`
		Objects  []string  `json:"objects"`
		Message  string    `json:"message,omitempty"`
		Kept     bool      `json:"kept"` // its configuration can be had
	}
	eventView struct {
		Time     time.Time `json:"time"`
		Text     string    `json:"text"`
		Node     string    `json:"node,omitempty"`
		Resource string    `json:"resource,omitempty"`
	}
	secretView struct {
		Name    string    `json:"name"`
		Nodes   []string  `json:"nodes"`
		Without []string  `json:"without"` // nodes that cannot read it
		Time    time.Time `json:"time"`
		Actor   string    `json:"actor"`
	}
	alertView struct {
		ID         string   `json:"id"`
		Program    string   `json:"program"`
		Recipients []string `json:"recipients"`
	}
	problemView struct {
		Severity string `json:"severity"`
		Where    string `json:"where,omitempty"`
		Text     string `json:"text"`
		Hint     string `json:"hint,omitempty"`
	}
	watchdogView struct {
		Machine []string       `json:"machine"` // what the kernel says of this one
		Nodes   []nodeWatchdog `json:"nodes"`
	}
	nodeWatchdog struct {
		Node         string `json:"node"`
		Armed        bool   `json:"armed"`
		Milliseconds int64  `json:"milliseconds,omitempty"` // within which it resets itself
		Relied       bool   `json:"relied"`                 // its services start elsewhere after that
	}
	auditView struct {
		Intact    bool     `json:"intact"` // each record is as it was written
		Records   uint64   `json:"records"`
		Files     int      `json:"files"`
		First     uint64   `json:"first"`
		Last      uint64   `json:"last"`
		Signed    uint64   `json:"signed"` // up to which record
		Recovered int      `json:"recovered"`
		Compared  string   `json:"compared"`          // with what the cluster knows of it
		Dropped   uint64   `json:"dropped,omitempty"` // records that the log says it could not write
		Missing   []string `json:"missing,omitempty"` // revisions and fencings that have no record
	}
	auditSummary struct {
		From    time.Time `json:"from,omitzero"`
		To      time.Time `json:"to,omitzero"`
		Events  tally     `json:"events"`
		Changes tally     `json:"changes"`
		Denied  tally     `json:"denied"`
		Failed  tally     `json:"failed"`
		Notable []string  `json:"notable"`
	}
	waitView struct {
		Idle   bool   `json:"idle"`
		Reason string `json:"reason,omitempty"`
	}
	versionView struct {
		Version  string   `json:"version"`
		Files    int      `json:"files,omitempty"`   // that were compared
		Changed  []string `json:"changed,omitempty"` // what is wrong with them
		SignedBy string   `json:"signed_by,omitempty"`
	}
)

func viewFencing(list []command.FencingRecord) []fencingView {
	out := make([]fencingView, 0, len(list))
	for i := range list {
		f := &list[i]
		out = append(out, fencingView{Time: time.UnixMilli(f.Ended).UTC(), Target: f.Target, Operation: f.Op, By: f.By, Device: f.Device, OK: f.OK, Reason: f.Reason,
			Detail: f.Detail, Actor: f.Actor, Late: f.Late, Evidence: viewEvidence(f.Evidence)})
	}
	return out
}

func viewProblems(list []cib.Problem) []problemView {
	out := make([]problemView, 0, len(list))
	for _, p := range list {
		out = append(out, problemView{Severity: p.Severity.String(), Where: p.Where, Text: p.Text, Hint: p.Hint})
	}
	return out
}
