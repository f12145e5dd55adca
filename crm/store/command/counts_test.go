package command

import (
	"fmt"
	"testing"

	"github.com/quorate/quorate/crm/base/memcap"
)

// The state takes as many tokens, certificates and secrets as docs/limits.md says, and refuses one more.
func TestApply_Counts(t *testing.T) {
	if memcap.Rerun(t, 512) {
		return
	}
	const never = 1 << 40
	token := func(i int) *Token { return &Token{ID: fmt.Sprint("t", i), Hash: []byte{1}, Expires: never} }
	access := func(i int) *Access { return &Access{ID: fmt.Sprint(i), Name: "joe", Key: []byte{1}, Expires: never} }
	secret := func(i int) *Secret {
		return &Secret{Name: fmt.Sprintf("s%05d", i), Sealed: []Sealed{{Node: "alpha", Data: []byte{1}}}}
	}
	c := found(t, "alpha")
	for i := range 63 {
		c.s.Tokens = append(c.s.Tokens, *token(i))
	}
	for i := range 999 {
		c.s.Access = append(c.s.Access, *access(i))
	}
	for i := range 4095 {
		c.s.Secrets = append(c.s.Secrets, *secret(i))
	}
	c.must(&Entry{Kind: KindTokenAdd, TokenAdd: token(63)})
	c.refused(&Entry{Kind: KindTokenAdd, TokenAdd: token(64)}, "64 join tokens")
	c.must(&Entry{Kind: KindAccessAdd, AccessAdd: access(999)})
	c.refused(&Entry{Kind: KindAccessAdd, AccessAdd: access(1000)}, "1000 certificates")
	c.must(&Entry{Kind: KindSecretSet, SecretSet: secret(4095)})
	c.refused(&Entry{Kind: KindSecretSet, SecretSet: secret(4096)}, "4096 secrets")
}
