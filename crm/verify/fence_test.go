package verify

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/cib"
)

var allAgents = flag.Bool("all-agents", false, "ask all fence agents that are installed for their metadata, not only some")

func device(kind string, params ...string) *cib.Document {
	r := &cib.Resource{Kind: cib.Primitive, ID: "power", Class: "stonith", Type: kind, Params: []cib.AttributeSet{{ID: "power-a"}}}
	for i := 0; i+1 < len(params); i += 2 {
		r.Params[0].Pairs = append(r.Params[0].Pairs, cib.NVPair{ID: fmt.Sprint("p", i), Name: params[i], Value: params[i+1]})
	}
	return &cib.Document{Config: cib.Configuration{Resources: []*cib.Resource{r}, Nodes: []cib.Node{{Name: "alpha"}, {Name: "beta"}}}}
}

// Agents call both the old and the new name of a parameter required: one of them is enough, and the new one is asked for. The fence
// agents that are installed here can all be configured with nothing but the parameters that they need.
func TestAgents_InstalledFenceAgents(t *testing.T) {
	programs, err := filepath.Glob("/usr/sbin/fence_*")
	if err != nil || len(programs) == 0 {
		t.Skip("no fence agents are installed (apt install fence-agents)")
	}
	if !*allAgents { // each takes a second to start
		programs = slices.DeleteFunc(programs, func(p string) bool { return len(filepath.Base(p))%13 != 0 })
	}
	var group sync.WaitGroup
	slots := make(chan struct{}, 4)
	for _, program := range programs {
		group.Go(func() {
			slots <- struct{}{}
			defer func() { <-slots }()
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			cmd := exec.CommandContext(ctx, program)
			cmd.Stdin = strings.NewReader("action=metadata\n")
			out, err := cmd.Output()
			if at := bytes.Index(out, []byte("<")); err != nil || at < 0 {
				return // it is a tool of another kind, or lacks something that it needs
			}
			m, err := agents.ParseMetadata(out)
			if err != nil {
				t.Errorf("%s: %v", program, err)
				return
			}
			installed(t, filepath.Base(program), m)
		})
	}
	group.Wait()
}

// installed configures an agent by its new names, by its old ones, and without what it needs.
func installed(t *testing.T, kind string, m *agents.Metadata) {
	metadata := func(string) (*agents.Metadata, error) { return m, nil }
	var now, old, names []string
	for i := range m.Parameters {
		p := &m.Parameters[i]
		if !p.Required || p.Default != "" || supplied("stonith", p.Name) {
			continue
		}
		if p.Deprecated {
			old = append(old, p.Name, "x")
			continue
		}
		now = append(now, p.Name, "x")
		names = append(names, p.Name)
		if !slices.ContainsFunc(m.Parameters, func(o agents.Parameter) bool { return o.Deprecated && same(p, &o) }) {
			old = append(old, p.Name, "x")
		}
	}
	for _, params := range [][]string{now, old} {
		doc := device(kind, params...)
		for _, p := range Agents(&cib.Document{}, doc, metadata) {
			if p.Severity == cib.Error {
				t.Errorf("%s with %q: %s", kind, params, p.Text)
			}
		}
	}
	var missing []string
	for _, p := range Agents(&cib.Document{}, device(kind), metadata) {
		if p.Severity == cib.Error {
			missing = append(missing, p.Text[strings.LastIndex(p.Text, " ")+1:])
		}
	}
	if !slices.Equal(missing, names) {
		t.Errorf("%s without parameters: missing %q, want %q", kind, missing, names)
	}
}

func TestFenceHosts(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ name, value, want string }{
		{"pcmk_host_list", "alpha gamma", ""},
		{"pcmk_host_list", "ALPHA", ""},
		{"pcmk_host_list", `"alpha beta"`, "the quotes are part of the value"},
		{"pcmk_host_list", "“alpha”", "the quotes are part of the value"},
		{"pcmk_host_list", "alhpa", `did you mean "alpha"?`},
		{"pcmk_host_list", "gamma", "the nodes are alpha, beta"},
		{"pcmk_host_map", "alpha:1", ""},
		{"pcmk_host_map", "gamma:1", "the nodes are alpha, beta"},
		{"pcmk_host_check", "none", ""},
		{"ip", "192.0.2.1", ""},
	} {
		got := FenceHosts(device("fence_x", tt.name, tt.value), time.Time{})
		if tt.want == "" && len(got) != 0 || tt.want != "" && (len(got) != 1 || !strings.Contains(got[0].Hint, tt.want) || got[0].Severity != cib.Warning) {
			t.Errorf("%s=%s: FenceHosts() = %+v, want a hint with %q", tt.name, tt.value, got, tt.want)
		}
	}
	doc := device("fence_x", "pcmk_host_list", "later")
	doc.Config.Nodes = nil
	if got := FenceHosts(doc, time.Time{}); len(got) != 0 {
		t.Errorf("without nodes: FenceHosts() = %+v", got)
	}
}

func TestAgents_Unfencing(t *testing.T) {
	t.Parallel()
	m := &agents.Metadata{Actions: []agents.ActionInfo{{Name: "on", Automatic: true}, {Name: "off"}}}
	for _, provides := range []string{"", "unfencing"} {
		doc := device("fence_x")
		if provides != "" {
			doc.Config.Resources[0].Meta = []cib.AttributeSet{{Pairs: []cib.NVPair{{Name: "provides", Value: provides}}}}
		}
		got := Agents(&cib.Document{}, doc, func(string) (*agents.Metadata, error) { return m, nil })
		if warned := len(got) == 1 && strings.Contains(got[0].Text, "only after power has given it access"); warned != (provides == "") {
			t.Errorf("provides %q: %+v", provides, got)
		}
	}
}

// With the name of a node that has a device of its own, the device of a removed node would switch off the wrong machine.
func TestFenceHosts_OfARemovedNode(t *testing.T) {
	t.Parallel()
	const lost = "node n1\nprimitive f2 stonith:fence_x params pcmk_host_list=n2\n"
	for more, want := range map[string]bool{"": true, "primitive f1 stonith:fence_x params pcmk_host_list=n1\n": false} {
		if found := FenceHosts(document(t, lost+more), time.Time{}); len(found) != 1 || strings.Contains(found[0].String(), "did you mean") != want {
			t.Errorf("with %q: %v", more, found)
		}
	}
}
