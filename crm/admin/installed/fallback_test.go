package installed

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/agents"
)

// Quorate's own agents stand in for those that the distribution lacks, and for no other.
func TestAgents_Fallback(t *testing.T) {
	a := Agents{Root: t.TempDir(), Fallback: t.TempDir()}
	for path, says := range map[string]string{a.Root + "/resource.d/pacemaker/ping": "theirs", a.Fallback + "/pacemaker/ping": "ours", a.Fallback + "/pacemaker/Dummy": "ours"} {
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte("#!/bin/sh\necho "+says), 0o755)); err != nil {
			t.Fatal(err)
		}
	}
	ref := func(name string) agents.Ref { return agents.Ref{Class: "ocf", Provider: "pacemaker", Type: name} }
	for name, want := range map[string]string{"ping": "theirs", "Dummy": "ours", "remote": "reconnect_interval"} {
		if text, err := a.Metadata(t.Context(), ref(name)); err != nil || !strings.Contains(string(text), want) {
			t.Errorf("Metadata(%s) = %q, %v, want %q", name, text, err, want)
		}
	}
	if _, err := a.Metadata(t.Context(), ref("controld")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("Metadata(controld) = %v, want %v", err, fs.ErrNotExist)
	}
	if list, err := a.List("ocf"); err != nil || !slices.Equal(list, []string{"ocf:pacemaker:Dummy", "ocf:pacemaker:ping"}) {
		t.Errorf("List() = %v, %v", list, err)
	}
}
