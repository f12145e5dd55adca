package forward

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/quorate/quorate/crm/audit"
)

// collector takes logs as the specification has it, and refuses records whose body has a word.
type collector struct {
	mu      sync.Mutex
	numbers []string // field n of the records
	answers []int    // to the next requests; none = 200
	token   string
	partial int
	sizes   []int
	last    string
}

func (c *collector) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	c.mu.Lock()
	defer c.mu.Unlock()
	text, _ := io.ReadAll(r.Body)
	c.last = string(text)
	var body struct {
		ResourceLogs []struct {
			Resource  struct{ Attributes []otlpAttribute }
			ScopeLogs []struct{ LogRecords []otlpRecord }
		}
	}
	if r.URL.Path != "/v1/logs" || r.Method != http.MethodPost || r.Header.Get("Content-Type") != "application/json" || json.Unmarshal(text, &body) != nil || r.Header.Get("Authorization") != c.token {
		w.WriteHeader(http.StatusNotFound)
		return
	}
	if len(c.answers) > 0 {
		code := c.answers[0]
		if c.answers = c.answers[1:]; code != http.StatusOK {
			w.WriteHeader(code)
			return
		}
	}
	records := body.ResourceLogs[0].ScopeLogs[0].LogRecords
	c.sizes = append(c.sizes, len(records))
	if strings.Contains(c.last, "poison") {
		w.WriteHeader(http.StatusBadRequest)
		fmt.Fprint(w, "no\npoison")
		return
	}
	for _, x := range records {
		for _, a := range x.Attributes {
			if a.Key == "quorate.n" {
				c.numbers = append(c.numbers, fmt.Sprint(a.Value["intValue"]))
			}
		}
	}
	fmt.Fprintf(w, `{"partialSuccess":{"rejectedLogRecords":"%d","errorMessage":"too old"}}`, c.partial)
}

// Records reach a collector in batches; one that is down gets them later, one that will never take some loses these alone, and it is said how many.
func TestRun_OTLP(t *testing.T) {
	t.Parallel()
	l := open(t, audit.Config{})
	for i := range 9 {
		data := map[string]any{"n": i, "objects": []string{"resource web"}, "whole": true}
		if i == 5 {
			data["message"] = "poison"
		}
		add(t, l, "change", data)
	}
	c := &collector{answers: []int{http.StatusServiceUnavailable, http.StatusTooManyRequests}, token: "Bearer hunter2"}
	server := httptest.NewServer(c)
	defer server.Close()
	token := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(token, []byte("hunter2\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	once := config(t, dirOf(l))
	var said []string
	once.Say = func(format string, args ...any) { said = append(said, fmt.Sprintf(format, args...)) }
	once.Once = true
	to := target(t, "otlp://"+strings.TrimPrefix(server.URL, "http://")+"?token="+token)
	for range 2 {
		if err := Run(t.Context(), once, to); err == nil {
			t.Error("a receiver that is down took the records")
		}
	}
	if err := Run(t.Context(), once, to); err != nil {
		t.Fatal(err)
	}
	if want := []string{"0", "1", "2", "3", "4", "6", "7", "8"}; !slices.Equal(c.numbers, want) || c.sizes[0] != 9 {
		t.Errorf("arrived: %v in %v", c.numbers, c.sizes)
	}
	if len(said) != 1 || !strings.Contains(said[0], "1 records were refused: 400 Bad Request no poison") {
		t.Errorf("said %q", said)
	}
	add(t, l, "denied", map[string]any{"user": "joe", "nested": map[string]any{"a": 1}})
	c.partial = 1
	if err := Run(t.Context(), once, to); err != nil || len(said) != 2 || !strings.Contains(said[1], "1 records were refused: too old") {
		t.Errorf("said %q, %v", said, err)
	}
	for _, want := range []string{`"severityNumber":13`, `"eventName":"quorate.denied"`, `{"key":"quorate.user","value":{"stringValue":"joe"}}`, `"host.name","value":{"stringValue":"n1"}`,
		`{"kvlistValue":{"values":[{"key":"a","value":{"intValue":"1"}}]}}`} {
		if !strings.Contains(c.last, want) {
			t.Errorf("%s is missing in %s", want, c.last)
		}
	}
}

func TestRun_OTLPWithoutContent(t *testing.T) {
	t.Parallel()
	l := open(t, audit.Config{})
	add(t, l, "change", map[string]any{"n": 1})
	server := httptest.NewServer(&collector{answers: []int{http.StatusNoContent, http.StatusInternalServerError}})
	defer server.Close()
	once := config(t, dirOf(l))
	once.Once = true
	for range 2 { // the second time there is nothing to send
		if err := Run(t.Context(), once, target(t, "otlp://"+server.Listener.Addr().String())); err != nil {
			t.Fatal(err)
		}
	}
}
