package agents

import (
	"encoding/xml"
	"fmt"
	"strings"
)

// DescribeService makes the metadata of an agent without parameters.
func DescribeService(name, what, short, long string) []byte {
	escape := func(s string) string {
		var b strings.Builder
		_ = xml.EscapeText(&b, []byte(s)) // a Builder takes everything
		return b.String()
	}
	if short == "" {
		short = what
	}
	if long == "" {
		long = short
	}
	var b strings.Builder
	fmt.Fprintf(&b, "<?xml version=\"1.0\"?>\n<resource-agent name=\"%s\" version=\"1.0\">\n  <version>1.1</version>\n", escape(name))
	fmt.Fprintf(&b, "  <longdesc lang=\"en\">%s</longdesc>\n  <shortdesc lang=\"en\">%s</shortdesc>\n  <parameters/>\n  <actions>\n", escape(long), escape(short))
	for _, a := range []struct{ name, timeout, interval string }{
		{"start", "100s", ""}, {"stop", "100s", ""}, {"monitor", "100s", "60s"}, {"meta-data", "5s", ""},
	} {
		fmt.Fprintf(&b, "    <action name=\"%s\" timeout=\"%s\"", a.name, a.timeout)
		if a.interval != "" {
			fmt.Fprintf(&b, " interval=\"%s\"", a.interval)
		}
		b.WriteString("/>\n")
	}
	b.WriteString("  </actions>\n</resource-agent>\n")
	return []byte(b.String())
}
