package pair

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

func TestTransitions_AreDocumented(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../docs/architecture.md")
	if err != nil {
		t.Fatal(err)
	}
	table := "| from | when | to |\n|---|---|---|\n"
	for _, row := range transitions {
		var from []string
		for _, state := range row.from {
			from = append(from, state.String())
		}
		table += fmt.Sprintf("| %s | %s | %s |\n", strings.Join(from, ", "), row.when, row.to)
	}
	if !strings.Contains(string(page), table+"\n") {
		t.Errorf("docs/architecture.md does not have this table:\n%s", table)
	}
}
