package server

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"sync"
	"time"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/store/command"
)

// Bounds of messages between clients.
const (
	maxTexts    = 1000
	maxTextSize = 1 << 20 // of all texts of a request, in bytes
	sendWait    = 5 * time.Second
	// What a user may send in a second.
	maxMessages = 50000
	maxOrdered  = 5000
)

var clientName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$`)

// rates counts what users send in the present second.
type rates struct {
	mu     sync.Mutex // guards what follows
	second int64
	users  map[sending]int
}

type sending struct {
	user    string
	ordered bool // what goes through the log has a limit of its own
}

func (r *rates) allow(user sending, n, most int, now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if s := now.Unix(); s != r.second || r.users == nil {
		r.second, r.users = s, map[sending]int{}
	}
	if r.users[user]+n > most {
		return false
	}
	r.users[user] += n
	return true
}

func (s *Server) clients(w http.ResponseWriter, r *http.Request, _ acl.Identity) error {
	return write(w, r, s.cfg.Backend.Clients())
}

// signOn makes the caller a client for as long as its stream is open.
func (s *Server) signOn(id acl.Identity, name string, index uint64) (api.Client, <-chan api.Message, func()) {
	c := api.Client{Node: s.cfg.Backend.Local().Node, Name: name, Who: id.Name(), PID: id.PID, Since: time.Now().UTC().Truncate(time.Second)}
	messages, signOff := s.cfg.Backend.SignOn(c, index)
	return c, messages, signOff
}

// mayUse answers whether the caller may use the name of a client.
func (s *Server) mayUse(ctx context.Context, id acl.Identity, name string) error {
	if !clientName.MatchString(name) {
		return &badRequest{fmt.Errorf("name=%q is none for a client: letters, digits, dots, dashes, at most 64", name)}
	}
	if _, err := s.policy(ctx).Authorize(id, acl.ClientName, id.ClientNamed(name), nil); err != nil {
		return s.denied(err, api.PathMessages)
	}
	return nil
}

// receive streams the messages to a name.
func (s *Server) receive(w http.ResponseWriter, r *http.Request, id acl.Identity) error {
	name := r.URL.Query().Get("name")
	if err := s.mayUse(r.Context(), id, name); err != nil {
		return err
	}
	admin := s.cfg.Policy.Admin(id)
	if !s.streams.take(holder(id), admin) {
		return errStreams
	}
	defer s.streams.free(holder(id), admin)
	st, _, err := s.newest(r.Context()) // what was ordered before is not for this client
	if err != nil {
		return err
	}
	c, messages, signOff := s.signOn(id, name, st.Index)
	defer signOff()
	out := newStream(w)
	first, err := json.Marshal(c)
	if err != nil || out.send([]byte("event: client\ndata: "+string(first)+"\n\n")) != nil {
		return nil
	}
	alive := time.NewTicker(keepAlive)
	defer alive.Stop()
	var text []byte
	for {
		text = text[:0]
		select {
		case <-r.Context().Done():
			return nil
		case <-alive.C:
			text = append(text, ": no message\n\n"...)
		case m := <-messages:
			if text, err = together(text, m, messages); err != nil {
				return nil
			}
		}
		if s.mayUse(r.Context(), id, name) != nil || out.send(text) != nil {
			return nil
		}
	}
}

// sendMessages answers when all nodes have said what came of the messages.
func (s *Server) sendMessages(w http.ResponseWriter, r *http.Request, id acl.Identity) error {
	var o api.Send
	r.Body = http.MaxBytesReader(w, r.Body, 8*maxTextSize) // JSON may take several bytes for one
	if err := read(r, &o); err != nil {
		return err
	}
	if err := s.mayUse(r.Context(), id, o.Name); err != nil {
		return err
	}
	size := 0
	for _, text := range o.Texts {
		size += len(text)
	}
	most, wait := maxMessages, sendWait
	if o.Ordered {
		most = maxOrdered
	}
	if o.Wait > 0 {
		wait = min(time.Duration(o.Wait)*time.Millisecond, maxWait)
	}
	switch {
	case len(o.Texts) == 0:
		return &badRequest{fmt.Errorf("texts is empty")}
	case len(o.Texts) > maxTexts || size > maxTextSize:
		return &badRequest{fmt.Errorf("%d texts of %d bytes: at most %d of %d together", len(o.Texts), size, maxTexts, maxTextSize)}
	case !s.sent.allow(sending{holder(id), o.Ordered}, len(o.Texts), most, time.Now()):
		return &busyError{fmt.Sprintf("more than %d messages in a second", most), "send them in the next second"}
	}
	if st, err := s.cfg.Backend.State(r.Context(), false); err != nil {
		return err
	} else if st.Feature < command.Level2 {
		return &command.LevelError{What: "a message", Needs: command.Level2, Level: st.Feature}
	} else if o.Node != "" && st.Member(o.Node) == nil {
		return &NotFoundError{Message: fmt.Sprintf("there is no node %q", o.Node), Hint: "GET " + api.PathNodes + " lists them"}
	}
	ctx, cancel := context.WithTimeout(r.Context(), wait)
	defer cancel()
	reply, err := s.cfg.Backend.Send(ctx, &o, id.Name(), func(m *command.Message) (uint64, error) {
		return s.submit(ctx, id, &command.Entry{Kind: command.KindMessage, Message: m})
	})
	if err != nil {
		return err
	}
	return write(w, r, reply)
}

// busyError refuses what comes too fast, or is one too many.
type busyError struct{ text, hint string }

var errStreams = &busyError{fmt.Sprintf("you have %d streams open already", maxStreams), "close one"}

func (e *busyError) Error() string { return e.text }

// together adds a message to the text of a stream, and those that wait behind it: they go out at once.
func together[T any](text []byte, m T, messages <-chan T) ([]byte, error) {
	for more := true; more; {
		data, err := json.Marshal(m)
		if err != nil {
			return nil, err
		}
		text = append(append(append(text, "event: message\ndata: "...), data...), "\n\n"...)
		select {
		case m, more = <-messages:
		default:
			more = false
		}
	}
	return text, nil
}
