package transition

import (
	"crypto/fips140"
	"crypto/md5"
	"encoding/hex"
	"strings"
)

// Digest returns the digest by which the history remembers the parameters of an operation: the MD5, in
// lower-case hexadecimal, of a parameters element with the given attributes in their order
// (docs/policy/actions.md 3.5). The caller has sorted them by name and left out what does not count.
func Digest(attrs []Attr) string {
	var b strings.Builder
	b.Grow(192) // enough for most
	b.WriteString(" <parameters")
	for _, a := range attrs {
		b.WriteByte(' ')
		b.WriteString(a.Name)
		b.WriteString(`="`)
		EscapeAttr(&b, a.Value)
		b.WriteByte('"')
	}
	b.WriteString("/>\n")
	return MD5(b.String())
}

// MD5 returns the MD5 of a text in lower-case hexadecimal, as Pacemaker's formats have it. It protects nothing, so it works in FIPS mode, too.
func MD5(text string) string {
	var sum [md5.Size]byte
	fips140.WithoutEnforcement(func() { sum = md5.Sum([]byte(text)) })
	return hex.EncodeToString(sum[:])
}
