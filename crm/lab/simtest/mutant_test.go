//go:build mutant

package simtest

import (
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/base/mutant"
)

var mutantFlag = flag.Duration("mutant", 2*time.Minute, "TestMutant: look for the fault for so long")

// catches are the invariants that each fault breaks. Another violation does not count as finding it.
var catches = map[string][]string{
	"no-fsync":            {"I3", "I4", "I5", "I15"}, // what was confirmed is gone
	"lease-reads":         {"I4", "I5"},              // reads are old
	"early-start":         {"I1", "I2"},
	"wiped-votes":         {"I3", "I4", "I5", "I6", "I15"}, // a second vote in a term, or a leader that lacks what was confirmed
	"timeout-is-off":      {"I1", "I2"},
	"leave-clears-claims": {"I1", "I2", "I12"},
	"lost-votes":          {"I6", "I15"},
}

// hunt is the configuration of a seed. Reads by lease are looked for with cuts only: among all faults, a leader that is cut off and still asked is rare.
func hunt(seed uint64) Config {
	if mutant.Name != "lease-reads" {
		return long(seed)
	}
	cfg := usual(seed)
	cfg.Only = []string{"isolate", "partition"}
	return cfg
}

// TestMutant wants the fault of this process found by an invariant that is about it. A seed that breaks without the fault, too, shows nothing.
func TestMutant(t *testing.T) {
	want := catches[mutant.Name]
	if want == nil {
		t.Fatalf("no invariant is named for the fault %q", mutant.Name)
	}
	defer mutant.Set(true)
	began := time.Now()
	others := map[string]int{}
	for seed := uint64(1); time.Since(began) < *mutantFlag; seed++ {
		mutant.Set(true)
		r := simulate(t, hunt(seed))
		if r.Err == nil {
			continue
		}
		mutant.Set(false)
		if clean := simulate(t, hunt(seed)); clean.Err != nil {
			fmt.Printf("seed %d breaks without the fault, too: %v\n", seed, clean.Err)
			continue
		}
		if broken := r.Err.(*Violation).Invariant; !slices.Contains(want, broken) {
			others[broken]++
			continue
		}
		fmt.Printf("found after %v by seed %d: %v\n", time.Since(began).Round(100*time.Millisecond), seed, r.Err)
		return
	}
	t.Errorf("not found in %v by %v; other invariants that broke: %v", *mutantFlag, want, others)
}
