package forward

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/crm/audit"
)

// The protocol of OpenTelemetry for logs, over HTTP with JSON (https://opentelemetry.io/docs/specs/otlp, version 1). One request carries a batch.

// maxAnswer bounds what is read of an answer.
const maxAnswer = 64 << 10

// otlpSeverity has the numbers of OpenTelemetry for those of syslog.
var otlpSeverity = [...]int{21, 19, 18, 17, 13, 10, 9, 5}

type otlpValue map[string]any // with the one key that says its type

type otlpAttribute struct {
	Key   string    `json:"key"`
	Value otlpValue `json:"value"`
}

type otlpRecord struct {
	Time         string          `json:"timeUnixNano"` // numbers of 64 bits are texts in JSON
	Severity     int             `json:"severityNumber"`
	SeverityText string          `json:"severityText"`
	Event        string          `json:"eventName"`
	Body         otlpValue       `json:"body"`
	Attributes   []otlpAttribute `json:"attributes"`
}

// otlp writes a record as one of OpenTelemetry.
func otlp(r *audit.Record) []byte {
	e := audit.EventOf(r.Event)
	out := otlpRecord{Time: strconv.FormatInt(r.Time.UnixNano(), 10), Severity: otlpSeverity[e.Severity], SeverityText: severityWords[e.Severity], Event: "quorate." + r.Event, Body: otlpValue{"stringValue": message(r)},
		Attributes: []otlpAttribute{{"quorate.event_id", otlpOf(e.ID)}, {"quorate.seq", otlpOf(json.Number(strconv.FormatUint(r.Seq, 10)))}, {"quorate.hash", otlpOf(lineHash(r.Line))}}}
	for _, name := range slices.Sorted(maps.Keys(r.Data)) {
		out.Attributes = append(out.Attributes, otlpAttribute{"quorate." + name, otlpOf(r.Data[name])})
	}
	return encode(out)
}

var severityWords = [...]string{"emergency", "alert", "critical", "error", "warning", "notice", "info", "debug"}

// otlpOf gives a value of a record its type.
func otlpOf(v any) otlpValue {
	switch v := v.(type) {
	case nil:
		return otlpValue{}
	case bool:
		return otlpValue{"boolValue": v}
	case int:
		return otlpValue{"intValue": strconv.Itoa(v)}
	case json.Number:
		if _, err := v.Int64(); err == nil {
			return otlpValue{"intValue": v.String()}
		}
		return otlpValue{"stringValue": v.String()}
	case []any:
		list := make([]otlpValue, len(v))
		for i := range v {
			list[i] = otlpOf(v[i])
		}
		return otlpValue{"arrayValue": map[string]any{"values": list}}
	case map[string]any:
		list := make([]otlpAttribute, 0, len(v))
		for _, name := range slices.Sorted(maps.Keys(v)) {
			list = append(list, otlpAttribute{name, otlpOf(v[name])})
		}
		return otlpValue{"kvlistValue": map[string]any{"values": list}}
	}
	return otlpValue{"stringValue": fmt.Sprint(v)}
}

// poster sends requests.
type poster struct {
	ctx    context.Context
	client *http.Client
	url    string
	token  string // file; "" = none
}

// RefusedError says that a receiver will never take some records.
type RefusedError struct {
	Count int
	Why   string
}

// Error implements error.
func (e *RefusedError) Error() string {
	return fmt.Sprintf("%d records were refused: %s", e.Count, e.Why)
}

func (t *Target) poster(ctx context.Context) *poster {
	transport := &http.Transport{DialContext: (&net.Dialer{Timeout: dialTime}).DialContext, TLSClientConfig: t.tls, MaxIdleConns: 1}
	return &poster{ctx: ctx, client: &http.Client{Transport: transport, Timeout: dialTime + writeTime}, url: t.address, token: t.token}
}

// Write is not how it is used.
func (p *poster) Write([]byte) (int, error) { return 0, errors.ErrUnsupported }

func (p *poster) Close() error { p.client.CloseIdleConnections(); return nil }

// post sends a batch. If it is refused as a whole, it is halved, so that only what the receiver does not take is lost.
func (t *Target) post(p *poster, list []audit.Record) error {
	if len(list) == 0 {
		return nil
	}
	records := make([]json.RawMessage, len(list))
	for i := range list {
		records[i] = t.format(&list[i])
	}
	err := p.post(list[0].Node, records)
	var refused, more *RefusedError
	if !errors.As(err, &refused) || refused.Count < len(list) || len(list) == 1 {
		return err
	}
	sum := &RefusedError{Why: refused.Why}
	for _, half := range [][]audit.Record{list[:len(list)/2], list[len(list)/2:]} {
		if err := t.post(p, half); errors.As(err, &more) {
			sum.Count, sum.Why = sum.Count+more.Count, more.Why
		} else if err != nil {
			return err // all are sent again
		}
	}
	if sum.Count == 0 {
		return nil
	}
	return sum
}

// post sends records that belong to one node.
func (p *poster) post(node string, records []json.RawMessage) error {
	body := encode(map[string]any{"resourceLogs": []any{map[string]any{
		"resource":  map[string]any{"attributes": []otlpAttribute{{"service.name", otlpOf("quorate")}, {"host.name", otlpOf(node)}}},
		"scopeLogs": []any{map[string]any{"scope": map[string]any{"name": "quorate.audit"}, "logRecords": records}},
	}}})
	req, err := http.NewRequestWithContext(p.ctx, http.MethodPost, p.url, bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	if p.token != "" {
		text, err := os.ReadFile(p.token) // each time: tokens are renewed
		if err != nil {
			return err
		}
		req.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(text)))
	}
	res, err := p.client.Do(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	text, err := io.ReadAll(io.LimitReader(res.Body, maxAnswer))
	if err != nil {
		return err
	}
	switch code := res.StatusCode; {
	case code >= 200 && code < 300: // the specification has 200, and Loki answers 204
		var answer struct {
			PartialSuccess struct {
				Rejected json.Number `json:"rejectedLogRecords"`
				Message  string      `json:"errorMessage"`
			} `json:"partialSuccess"`
		}
		if json.Unmarshal(text, &answer) == nil {
			if n, _ := answer.PartialSuccess.Rejected.Int64(); n > 0 {
				return &RefusedError{int(min(n, int64(len(records)))), answer.PartialSuccess.Message}
			}
		}
		return nil
	case code == http.StatusBadRequest, code == http.StatusRequestEntityTooLarge, code == http.StatusUnprocessableEntity:
		// The same again would be refused again.
		return &RefusedError{len(records), res.Status + " " + short(text)}
	}
	return errors.New(strings.TrimSpace(res.Status + " " + short(text)))
}

// short is the beginning of an answer, as one line.
func short(text []byte) string {
	line := strings.Join(strings.Fields(strings.ToValidUTF8(string(text), "?")), " ")
	return line[:min(len(line), 200)]
}
