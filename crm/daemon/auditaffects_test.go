package daemon

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/store/command"
)

// Whatever can stop a service names it in its record.
func TestAffects(t *testing.T) {
	t.Parallel()
	doc, _, err := cibxml.Read([]byte(`<cib><configuration><nodes><node id="1" uname="n1"/></nodes><resources><template id="t" class="ocf" provider="x" type="y"/>
<group id="web"><primitive id="vip" class="ocf" provider="x" type="y"/><primitive id="site" class="ocf" provider="x" type="y"/></group>
<clone id="cl"><primitive id="db" template="t"/></clone><primitive id="alone" class="ocf" provider="x" type="y">
<instance_attributes id="p"><nvpair id="p1" name="password" value="ref:store:pw"/></instance_attributes></primitive></resources>
<constraints><rsc_order id="o" first="cl" then="web"/><rsc_location id="ban" rsc="web" node="n1" score="-INFINITY"/><rsc_ticket id="k" rsc="alone" ticket="here"/></constraints></configuration></cib>`))
	must(t, err)
	drop := func(kind, id string) *command.Entry {
		return &command.Entry{Config: &command.Config{Changes: []cib.Change{{Kind: kind, ID: id}}}}
	}
	for _, row := range []struct {
		entry *command.Entry
		want  string
	}{
		{drop(cib.KindResource, "web"), "site vip web"},
		{drop(cib.KindResource, "cl"), "cl db site vip web"},
		{drop(cib.KindResource, "t"), "cl db site t vip web"},
		{drop(cib.KindConstraint, "ban"), "site vip web"},
		{drop(cib.KindNode, "n1"), "*"},
		{&command.Entry{Config: &command.Config{Changes: []cib.Change{{Kind: cib.KindProperties, ID: "s", Object: &cib.Object{Set: &cib.AttributeSet{ID: "s"}}}}}}, "*"},
		{&command.Entry{Attributes: []command.Attribute{{Name: "standby"}}}, "*"},
		{&command.Entry{Attributes: []command.Attribute{{Name: "master-db"}}}, ""},
		{&command.Entry{SecretSet: &command.Secret{Name: "pw"}}, "alone"},
		{&command.Entry{Tickets: []cib.TicketState{{ID: "here"}}}, "alone"},
	} {
		if got := strings.Join(affects(&doc.Config, row.entry), " "); got != row.want {
			t.Errorf("affects(%+v) = %q, want %q", row.entry, got, row.want)
		}
	}
}
