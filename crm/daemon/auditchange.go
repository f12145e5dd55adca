package daemon

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/audit"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibcrm"
	"github.com/quorate/quorate/crm/server"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/verify"
)

// shownBytes bounds what the record of a change shows of before, and of after. "crm diff" has all of a large one.
const shownBytes = 16 << 10

// changeLog writes the audit records of what clients change: the intent before it takes effect, and then what came of it.
type changeLog struct {
	d        *instance
	together groupCommit // changes of the configuration share the sync of their intents, and then the saves of the log
	refused  repeats
	futile   ttlCache[[sha256.Size]byte, struct{}] // requests that were refused: the same one again has no intent of its own
	agents   ttlCache[string, *agents.Metadata]
}

// begin records that an entry is about to be proposed, and returns the function that records the outcome. An entry
// whose intent cannot be recorded is refused, unless it is urgent. own says that the node accepts it without the log.
func (c *changeLog) begin(ctx context.Context, e *command.Entry, own bool) (end func(index uint64, refusal, err error), err error) {
	data := map[string]any{"actor": e.Actor}
	if own && e.Config != nil {
		data["own"] = true
	}
	addWho(data, e.Who)
	e.Audit(data)
	s, err := c.d.loop.State(ctx, false)
	if err != nil || s.Document == nil {
		s = nil
	} else {
		if ids := affects(&s.Document.Config, e); len(ids) > 0 {
			data["affects"] = ids
		}
		if e.Config != nil {
			ctx, cancel := context.WithTimeout(ctx, 2*audit.Patience)
			data["before"], data["after"] = beforeAndAfter(&s.Document.Config, e.Config.Changes, func(agent string) *agents.Metadata { return c.metadata(ctx, agent) })
			cancel()
		}
	}
	answered := func() {}
	if e.Config != nil {
		answered = c.together.joinConfig()
	}
	var intent map[string]any
	if weighty(e) {
		intent = maps.Clone(data)
	}
	if weighty(e) && !c.wasFutile(intent) {
		seq, err := writeIntent(ctx, c.write, intent, needsNoRecord(s, e))
		c.d.copies.Wake()
		if err != nil {
			answered()
			c.d.log.Error("audit log", "error", err)
			return nil, err
		}
		if seq > 0 {
			data["intent"] = seq
		}
	}
	return func(index uint64, refusal, err error) {
		answered()
		data["index"] = index
		switch {
		case e.Kind != command.KindMessage && (errors.Is(err, server.ErrUnknown) || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)):
			data["error"], data["unknown"] = err.Error(), true
			c.d.note("change", data) // it may have been made, so it is not just counted as refusals are
			return
		case err != nil:
			data["error"] = err.Error()
		case refusal != nil:
			data["refused"] = refusal.Error()
		case e.Kind == command.KindMessage:
			return // that would be a record for each
		default:
			if index == 0 {
				data["deferred"] = true // the node has accepted it without the log
			}
			c.d.note("change", data)
			return
		}
		c.futile.put(intentKey(intent), struct{}{}, time.Now(), repeatPause)
		c.refused.note("change", e.Actor, cmp.Or(err, refusal).Error(), data)
	}, nil
}

func (c *changeLog) write(ctx context.Context, intent map[string]any) (uint64, error) {
	head, err := c.d.client.Audit(ctx, "change-intent", intent, true)
	return head.Seq, err
}

// fenced records the fencings by this node that an entry has put into the history.
func (c *changeLog) fenced(before, after *command.State) {
	for i := len(after.Fencing) - 1; i >= 0 && after.Fencing[i].Index > before.Index; i-- {
		// Entries are applied again after a restart.
		if f := &after.Fencing[i]; f.By == c.d.name && f.Ended >= c.d.started.UnixMilli() {
			go c.d.note("fence-end", map[string]any{"target": f.Target, "operation": f.Op, "devices": f.Device, "ok": f.OK, "reason": f.Reason, "index": f.Index})
		}
	}
}

// addWho adds to a record who is behind its actor; nil = nobody is known.
func addWho(data map[string]any, who *acl.Identity) map[string]any {
	if who == nil {
		return data
	}
	data["user"] = who.User
	if who.Login != "" {
		data["login"] = who.Login
	}
	if who.Address != "" {
		data["address"] = who.Address
	}
	return data
}

func intentKey(intent map[string]any) [sha256.Size]byte {
	return sha256.Sum256(fmt.Append(nil, intent))
}

// wasFutile reports whether the same was refused lately.
func (c *changeLog) wasFutile(intent map[string]any) bool {
	if c.futile.empty(time.Now()) {
		return false
	}
	_, again := c.futile.get(intentKey(intent), time.Now())
	return again
}

// weighty reports whether an entry waits for the record of its intent. Programs send messages and set attributes hundreds of times a second.
func weighty(e *command.Entry) bool {
	if e.Kind == command.KindAttributes {
		return slices.ContainsFunc(e.Attributes, func(a command.Attribute) bool { return a.Name == "terminate" })
	}
	return e.Kind != command.KindMessage
}

// metadata returns those of an agent; nil = they cannot be had.
func (c *changeLog) metadata(ctx context.Context, agent string) *agents.Metadata {
	meta, known := c.agents.get(agent, time.Now())
	if known || ctx.Err() != nil {
		return meta
	}
	if text, err := (directory{c.d.client}).metadata(ctx, agent); err == nil {
		meta, _ = agents.ParseMetadata(text)
	}
	c.agents.put(agent, meta, time.Now(), time.Minute)
	return meta
}

// beforeAndAfter shows changes in the language of crm: of each statement that differs, its first line and the lines that the other side has not.
func beforeAndAfter(c *cib.Configuration, changes []cib.Change, metadata func(agent string) *agents.Metadata) (before, after string) {
	private := verify.Suspected(func(agent string) (*agents.Metadata, error) { return metadata(agent), nil })
	old, next := cib.NewSecrets(c, private), cib.NewSecrets(c, private, changes...)
	var was, is []cibcrm.Item
	for _, change := range command.Audited(changes) {
		if o, found := cib.FindObject(c, change.Kind, change.ID); found {
			was = append(was, masked(change.Kind, change.ID, o, old)...)
		}
		if change.Object != nil {
			is = append(is, masked(change.Kind, change.ID, *change.Object, next)...)
		}
	}
	return unlike(was, is), unlike(is, was)
}

// masked prints an object without its secrets.
func masked(kind, id string, o cib.Object, secrets *cib.Secrets) []cibcrm.Item {
	o = o.Clone()
	secrets.Hide(&o)
	doc, err := cib.Apply(&cib.Document{}, []cib.Change{{Kind: kind, ID: id, Object: &o}})
	if err != nil {
		return nil // the cluster refuses it, too
	}
	return cibcrm.Items(&doc.Config, cibcrm.PrintOptions{})
}

// unlike returns what these statements say and the others do not.
func unlike(these, others []cibcrm.Item) string {
	lines := func(text string) (out []string) {
		for line := range strings.Lines(text) {
			out = append(out, strings.Trim(line, " \t\n\\"))
		}
		return out
	}
	other := map[[2]string]string{}
	for _, x := range others {
		other[[2]string{x.Keyword, x.ID}] = x.Text
	}
	var out []string
	for _, x := range these {
		if text := other[[2]string{x.Keyword, x.ID}]; text != x.Text {
			same := lines(text)
			own := slices.DeleteFunc(lines(x.Text), func(line string) bool { return !strings.HasPrefix(line, x.Keyword+" ") && slices.Contains(same, line) })
			out = append(out, strings.Join(own, " "))
		}
	}
	return agents.CleanLine(strings.Join(out, "; "), shownBytes)
}
