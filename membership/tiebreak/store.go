package tiebreak

import (
	"context"
	"fmt"
	"strings"
)

// Store keeps claims. Its methods may be called by several goroutines, and return when ctx ends at the latest.
type Store interface {
	// Claim writes holder under key unless something stands there, and returns what stands there. An empty holder only reads.
	// After an error the claim may have been written all the same.
	Claim(ctx context.Context, key Key, holder string) (string, error)
	// Probe returns why a claim of the cluster would fail now. It changes no claim.
	Probe(ctx context.Context, cluster string) error
}

// DegradedError is the error of Probe when claims still work, but a part of the store does not.
type DegradedError string

// Error implements error.
func (e DegradedError) Error() string { return string(e) }

// Check refuses a claim that no store takes.
func Check(key Key, holder string) error {
	_, reserved := IsSuperseded(holder)
	switch {
	case key.Cluster == "" || !printable(key.Cluster, maxSetting) || !printable(key.Lineage, maxSetting):
		return fmt.Errorf("the key of a claim needs a cluster, and its parts have at most %d bytes of printable ASCII", maxSetting)
	case !printable(holder, MaxHolder) || reserved:
		return fmt.Errorf("the holder of a claim has at most %d bytes of printable ASCII, and does not begin with %q", MaxHolder, supersededPrefix)
	}
	return nil
}

func printable(text string, most int) bool {
	return len(text) <= most && !strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r > '~' })
}
