package daemon

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/api"
)

// A secret comes from a key-value store with nothing but its address and token in the settings, and the check tells which can be had.
func TestLive_FetchedSecret(t *testing.T) {
	t.Parallel()
	store := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/v1/kv/db" || r.Header.Get("X-Consul-Token") != "token" {
			w.WriteHeader(http.StatusNotFound)
		}
		fmt.Fprint(w, canary)
	}))
	defer store.Close()
	m := newMachine(t)
	token := filepath.Join(m.paths.Etc, "secrets", "token")
	must(t, errors.Join(os.MkdirAll(filepath.Dir(token), 0o700), os.WriteFile(token, []byte("token\n"), 0o600)))
	m.configure(fmt.Sprintf("[consul]\naddress = %q\ntoken = %q\n", store.URL, "ref:file:"+token))
	d := m.runs()
	must(t, m.client().Init(t.Context(), api.InitRequest{Cluster: "test", Node: "alpha", Links: m.links(), Config: []byte(`<cib validate-with="pacemaker-3.9"><configuration><crm_config/><nodes/>
<resources><primitive id="db" class="ocf" provider="test" type="db"><instance_attributes id="p"><nvpair id="a" name="a" value="ref:consul:db"/>
<nvpair id="b" name="b" value="ref:consul:other"/><nvpair id="c" name="c" value="ref:vault:a#b"/></instance_attributes></primitive></resources><constraints/></configuration><status/></cib>`)}))
	m.wait(d, func(l *api.Local) bool { return l.Quorate })
	list, err := m.client().CheckSecrets(t.Context())
	must(t, err)
	if len(list) != 3 || list[0].Error != "" || !strings.Contains(list[1].Error, "no such secret") || !strings.Contains(list[2].Error, "[vault]") || strings.Contains(fmt.Sprint(list), canary) {
		t.Errorf("CheckSecrets() = %+v", list)
	}
}
