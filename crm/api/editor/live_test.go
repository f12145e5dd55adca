package editor

import (
	"errors"
	"net"
	"net/http"
	"path/filepath"
	"testing"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// TestLive_Overview asks a daemon that knows overviews, and one of the first release, which does not.
func TestLive_Overview(t *testing.T) {
	t.Parallel()
	st := command.New()
	st.ClusterID, st.Document = "x", &cib.Document{Config: cib.Configuration{Resources: []*cib.Resource{{ID: "web"}}}}
	for _, first := range []bool{false, true} {
		socket := filepath.Join(t.TempDir(), "s")
		l, err := net.Listen("unix", socket)
		if err != nil {
			t.Fatal(err)
		}
		var parts []string
		srv := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			part := r.URL.Query().Get("part")
			parts = append(parts, part)
			if first && part != "" {
				w.WriteHeader(http.StatusBadRequest)
				_, _ = w.Write([]byte(`{"code":"` + api.CodeBad + `","message":"part=` + part + `: only configuration is a part"}`))
				return
			}
			data, err := st.Encode()
			if err != nil {
				t.Error(err)
			}
			_, _ = w.Write(data)
		})}
		go func() { _ = srv.Serve(l) }()
		snap, err := (&Live{Client: client.New(socket)}).Overview(t.Context(), false)
		srv.Close()
		if err != nil || len(snap.Doc.Config.Resources) != 1 {
			t.Fatalf("a daemon of the first release %v: %v", first, err)
		}
		if want := map[bool]int{false: 1, true: 2}[first]; len(parts) != want || parts[0] != "overview" || parts[len(parts)-1] != map[bool]string{false: "overview"}[first] {
			t.Errorf("a daemon of the first release %v: asked for the parts %q", first, parts)
		}
	}
}

// What is too new for the cluster is not sent: an older daemon would take it.
func TestLive_Commit_Level(t *testing.T) {
	t.Parallel()
	using := func(ref string) *cib.Resource {
		return &cib.Resource{ID: "db", Params: []cib.AttributeSet{{Pairs: []cib.NVPair{{Name: "host", Value: ref}}}}}
	}
	st := command.New()
	st.ClusterID, st.Feature = "x", command.Level1
	st.Document.Config.Resources = []*cib.Resource{using("ref:dns:old")}
	data, err := st.Encode()
	if err != nil {
		t.Fatal(err)
	}
	socket := filepath.Join(t.TempDir(), "s")
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	srv := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(data) })}
	go func() { _ = srv.Serve(l) }()
	defer srv.Close()
	b, base := &Live{Client: client.New(socket)}, &Snapshot{Doc: st.Document, State: st}
	for what, o := range map[string]*cib.Object{
		"Purpose":         {Cluster: &cib.ClusterSettings{Links: []cib.LinkSettings{{Name: "office", Purpose: cib.LinkAPI}}}},
		"ref:consul:db":   {Resource: using("ref:consul:db")},
		"ref:dns:new":     {Resource: &cib.Resource{ID: "group", Members: []*cib.Resource{using("ref:dns:new")}}},
		"ref:vault:db#pw": {Alert: &cib.Alert{Params: using("ref:vault:db#pw").Params}},
	} {
		changes := []cib.Change{{Object: o}}
		var level *command.LevelError
		if err := b.Commit(t.Context(), base, changes, Options{Force: true}); !errors.As(err, &level) || level.What != what {
			t.Errorf("%s at level 1: %v", what, err)
		}
		raised := command.New()
		raised.ClusterID = "x"
		if err := b.checkLevel(t.Context(), &Snapshot{State: raised}, changes); err != nil {
			t.Errorf("%s at the newest level: %v", what, err)
		}
	}
	for _, r := range []*cib.Resource{using("ref:store:db"), using("ref:dns:old"), {Members: []*cib.Resource{nil}}} {
		if err := b.checkLevel(t.Context(), base, []cib.Change{{Object: &cib.Object{Resource: r}}, {}}); err != nil {
			t.Errorf("%+v: %v", r, err)
		}
	}
}
