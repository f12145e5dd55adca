package datagram

import (
	"bytes"
	"strings"
	"testing"

	"github.com/quorate/quorate/transport"
)

// A peer that returns in FIPS mode gets the other cipher with its new chain. Packets keep their size.
func TestSession_FIPSChain(t *testing.T) {
	t.Parallel()
	a, b := pair(t, Config{})
	accept(t, b, seal(t, a, 0, "before", 0), 0, "before", 0)
	usual := newSession(t, 2, 1, Config{})
	for s, fips := range map[*Session]bool{a: true, b: true, usual: false} {
		if err := s.Install(Chain{Secret: [SecretSize]byte{7}, Seq: 2, Fresh: true, FIPS: fips}, 0); err != nil {
			t.Fatal(err)
		}
	}
	text := strings.Repeat("x", transport.MaxDatagram)
	first, second := seal(t, a, 0, text, 0), seal(t, a, 0, text, 0)
	if len(first) != MaxPacket || bytes.Contains(first, []byte("xxxxxxxx")) || bytes.Contains(second, first[HeaderSize+16:HeaderSize+32]) {
		t.Errorf("a packet has %d bytes, want %d, each encrypted with a key stream of its own", len(first), MaxPacket)
	}
	if _, r := open(usual, first, 0, 0); r != DropForged {
		t.Errorf("Open() with AES-GCM = %v, want %v", r, DropForged)
	}
	accept(t, b, second, 0, text, 0)
	accept(t, b, first, 0, text, 0)
	accept(t, a, seal(t, b, 1, "", 0), 1, "", 0)
}
