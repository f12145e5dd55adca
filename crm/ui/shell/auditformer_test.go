package shell

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/audit"
)

// The log of a removed node has a label of its own, and proves nothing about the node that has its name now.
func TestAudit_NameUsedAgain(t *testing.T) {
	t.Parallel()
	c := newCluster(t).online()
	c.audits = func(audit.Query) ([]audit.Answer, error) {
		return []audit.Answer{{Node: "n1", Former: 7, Keeper: "n2", Report: &audit.Report{}}}, nil
	}
	_, _, crm := backupMachine(t, c)
	if out := crm(1, "audit", "verify", "--all"); !strings.Contains(out, "n1#7 (copy on n2)") || !strings.Contains(out, "neither the audit log of n1") {
		t.Error(out)
	}
}
