package server

import (
	"encoding/json"
	"strconv"
	"strings"
	"sync"

	"github.com/quorate/quorate/crm/api"
)

// EncodedEvent is an event in the form in which streams send it, which is made once for all of them.
type EncodedEvent struct {
	api.Event
	Number int  // its place among those of its entry, from 1; 0 = it is fleeting, and has none
	Last   bool // of its entry
	head   *eventHead
}

// eventHead is the lines of an event before its id. They are made when a stream first needs them: often nobody listens.
type eventHead struct {
	once sync.Once
	text string
}

// EncodeEvents makes the events of one entry ready, or some that are in no log.
func EncodeEvents(list []api.Event) []EncodedEvent {
	out, heads := make([]EncodedEvent, len(list)), make([]eventHead, len(list))
	for i := range list {
		out[i] = EncodedEvent{Event: list[i], head: &heads[i]}
		if !list[i].Fleeting() {
			out[i].Number, out[i].Last = i+1, i+1 == len(list)
		}
	}
	return out
}

// write appends the event as a stream has it. Where events are numbered each has an id, else the last of an entry alone.
func (t *EncodedEvent) write(out []byte, numbered bool) []byte {
	t.head.once.Do(func() {
		if data, err := json.Marshal(t.Event); err == nil { // an event has nothing in it that JSON lacks
			t.head.text = "event: " + t.Kind + "\ndata: " + string(data) + "\n"
		}
	})
	out = append(out, t.head.text...)
	if t.Last || numbered && t.Number > 0 {
		out = strconv.AppendUint(append(out, "id: "...), t.Index, 10)
		if !t.Last {
			out = strconv.AppendInt(append(out, '.'), int64(t.Number), 10)
		}
		out = append(out, '\n')
	}
	return append(out, '\n')
}

// withoutDetail is the event of a fencing without what the agent wrote, which may have its parameters in it.
func (t *EncodedEvent) withoutDetail() *EncodedEvent {
	e := t.Event
	e.Text, _, _ = strings.Cut(e.Text, ": ")
	out := &EncodeEvents([]api.Event{e})[0]
	out.Number, out.Last = t.Number, t.Last
	return out
}
