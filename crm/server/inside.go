package server

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/api"
)

// records answers with the audit log of this node.
func (s *Server) records(w http.ResponseWriter, r *http.Request, _ acl.Identity) error {
	from := uint64(1)
	if text := r.URL.Query().Get("from"); text != "" {
		var err error
		if from, err = strconv.ParseUint(text, 10, 64); err != nil {
			return &badRequest{fmt.Errorf("from=%q is no number of a record", text)}
		}
	}
	out := http.NewResponseController(w)
	for begun := false; ; begun = true {
		data, err := s.cfg.Backend.Records(r.Context(), from)
		if err != nil && !begun {
			return err
		}
		if !begun {
			w.Header().Set("Content-Type", api.Lines)
		}
		if err != nil || !asked(r)() {
			panic(http.ErrAbortHandler) // so that nobody takes a part for the whole
		}
		lines := bytes.TrimSuffix(data, []byte("\n"))
		if len(lines) == 0 {
			return nil
		}
		var last struct {
			Seq uint64 `json:"seq"`
		}
		if json.Unmarshal(lines[bytes.LastIndexByte(lines, '\n')+1:], &last) != nil || last.Seq < from {
			return nil
		}
		from = last.Seq + 1
		out.SetWriteDeadline(time.Now().Add(sendTime))
		if _, err := w.Write(data); err != nil {
			return nil
		}
	}
}

// traces streams decoded messages of other nodes until the client goes.
func (s *Server) traces(w http.ResponseWriter, r *http.Request, id acl.Identity) error {
	messages, end, err := s.cfg.Backend.Trace(r.Context(), id.Name())
	if err != nil {
		return err
	}
	defer end()
	out := newStream(w)
	if out.send([]byte(": messages that come to this node\n\n")) != nil {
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
		case m, ok := <-messages:
			if !ok {
				return nil
			}
			if text, err = together(text, m, messages); err != nil {
				return nil
			}
		}
		if !asked(r)() || out.send(text) != nil {
			return nil
		}
	}
}
