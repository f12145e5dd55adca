package compat

import (
	"encoding/json"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/api"
)

// Only an agent that is missing ends with 105. A script must not take a refusal or a failure for that.
func TestMetadata_ExitCodes(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "api.sock")
	for name, value := range map[string]string{"QUORATE_SOCKET": socket, "QUORATE_HOST": "", "CIB_file": "", "CIB_shadow": ""} {
		t.Setenv(name, value)
	}
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	// The daemon answers with the error that the agent is named after.
	srv := &http.Server{ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(http.StatusUnprocessableEntity)
		_ = json.NewEncoder(w).Encode(api.Error{Code: strings.TrimPrefix(r.URL.Query().Get("agent"), "ocf:own:"), Message: "no"})
	})}
	go func() { _ = srv.Serve(l) }()
	t.Cleanup(func() { _ = srv.Close() })
	for code, want := range map[string]int{api.CodeNotFound: 105, api.CodeDenied: 4, api.CodeNoQuorum: 124, api.CodeInternal: 1} {
		if got, _, errs := runTool(t, "crm_resource --show-metadata ocf:own:"+code); got != want {
			t.Errorf("%s: exit %d, %q; want %d", code, got, errs, want)
		}
	}
	if got, _, errs := runTool(t, "crm_resource --show-metadata nix:Dummy"); got != 105 {
		t.Errorf("a name of no class: exit %d, %q; want 105", got, errs)
	}
}
