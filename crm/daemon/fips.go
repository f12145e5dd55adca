package daemon

import (
	"crypto/fips140"
	"fmt"

	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/transport/stream"
)

// fipsEnvironment hands the FIPS mode of this process on to one that it starts. Those inherit no environment.
func fipsEnvironment() []string {
	switch {
	case fips140.Enforced():
		return []string{"GODEBUG=fips140=only"}
	case fips140.Enabled():
		return []string{"GODEBUG=fips140=on"}
	}
	return nil
}

// fipsHeartbeats reports whether heartbeats with a peer use the cipher of FIPS mode. Both ends come to the same answer.
func fipsHeartbeats(peer stream.Hello) bool { return peer.FIPS || fips140.Enforced() }

// checkFIPSPeer refuses, in FIPS mode, a peer that knows no approved cipher for heartbeats.
func checkFIPSPeer(peer stream.Hello) error {
	if fips140.Enforced() && peer.Feature < command.Level5 {
		return fmt.Errorf("%s runs a release before 0.4.0, which cannot talk to a node in FIPS mode: upgrade it, or start quorated without GODEBUG=fips140=only until then", peer.Name)
	}
	return nil
}
