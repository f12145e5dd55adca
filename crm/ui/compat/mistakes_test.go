package compat

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// An empty name and mistyped XML are refused with their cause, and leave the file as it was.
func TestTools_RefuseMistakes(t *testing.T) {
	original, err := os.ReadFile("testdata/sessions/shop.xml")
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "cib.xml")
	t.Setenv("CIB_file", file)
	create := func(section, xml string) string { return "cibadmin|-C|-o|" + section + "|-X|" + xml }
	const misplaced = `<rsc_location id="l" rsc="mail" node="ant" score="1"/>`
	for _, row := range []struct {
		command string // its words are separated by "|"
		code    int
		cause   string
	}{
		{"crm_resource|-r|mail|-d|", exitNoSuch, "is empty"},
		{"crm_resource|-r|mail|-m|-p||-v|x", exitNoSuch, "is empty"},
		{"crm_resource|-r|mail|-B|-N|", exitNoSuch, "is empty"},
		{"crm_resource|--resource=|-C", exitNoSuch, "is empty"},
		{"crm_resource|-r|mail|-B|-N|ant|-u|", exitUsage, "is empty"},
		{"crm_attribute|-N||-n|maintenance-mode|-v|true", exitNoSuch, "is empty"},
		{"crm_attribute|-N|ant|-n||-D", exitNoSuch, "is empty"},
		{"crm_attribute|-N|ant|-n|a|-v|1|-l|rebot|-t|nodes", exitUsage, "is none of"},
		{"crm_attribute|-N|ant|-n|a|-v|1|-t|node|-l|forever", exitUsage, "is none of"},
		{"crm_standby|-N||-v|on", exitNoSuch, "is empty"},
		{"crm_ticket|-t|a|-D|", exitNoSuch, "is empty"},
		{"cibadmin|-Q|-A|", exitNoSuch, "is empty"},
		{"crm_attribute|-n|a|-v|M\xfcller", exitError, "not UTF-8"},
		{create("resources", `<?xml version="1.0" encoding="KOI8-R"?><primitive id="p" class="lsb" type="p"/>`), exitDataErr, "convert the text"},
		{create("resources", `<primitive id="p" class="lsb" type="p"><meta-attributes id="m"/></primitive>`), exitConfig, "did you mean <meta_attributes>"},
		{create("resources", misplaced), exitConfig, "holds only"},
		{create("constraints", strings.Replace(misplaced, "location", "locaton", 1)), exitConfig, "holds only"},
		{create("constraints", strings.Replace(misplaced, "score", "scor", 1)), exitConfig, "did you mean score"},
		{create("constraints", strings.Replace(misplaced, `"1"`, `""`, 1)), exitConfig, "no score"},
		{create("constraints", `<rsc_order id="o" first="mail" then="mail" symetrical="false"/>`), exitConfig, "symmetrical"},
		{create("resources", `<primitive id="p" class="lsb" type="p"><operations><op id="o" name="stop" interval="0" on-fail="blok"/>`+
			`</operations></primitive>`), exitConfig, "is none of"},
		{create("constraints", misplaced), exitOK, ""},
		{create("constraints", strings.Replace(misplaced, "id=", `of-a-newer-schema="1" id=`, 1)), exitOK, ""},
	} {
		if err := os.WriteFile(file, original, 0o600); err != nil {
			t.Fatal(err)
		}
		words := strings.Split(row.command, "|")
		run, _ := Lookup(words[0])
		var said bytes.Buffer
		if code := run(IO{Out: &said, Err: &said}, words[1:]); code != row.code || !strings.Contains(said.String(), row.cause) {
			t.Errorf("%q ends with %d and %q, want %d and %q", words, code, said.String(), row.code, row.cause)
		}
		if now, _ := os.ReadFile(file); bytes.Equal(now, original) == (row.code == exitOK) {
			t.Errorf("%q: the file is unchanged: %v", words, row.code == exitOK)
		}
	}
}

// crm_verify finds what cibadmin would refuse, and reads XML in the encoding that it declares.
func TestVerify_Typos(t *testing.T) {
	t.Parallel()
	const sound = `<?xml version="1.0" encoding="ISO-8859-1"?><cib validate-with="pacemaker-3.9"><configuration><crm_config>` +
		`<cluster_property_set id="o"><nvpair id="s" name="stonith-enabled" value="false"/></cluster_property_set></crm_config><nodes/><resources>` +
		`<primitive id="a" class="lsb" type="a" description="M` + "\xfc" + `ller"><meta_attributes id="m"/><operations>` +
		`<op id="p" name="stop" interval="0" timeout="9"/></operations></primitive><primitive id="b" class="lsb" type="b"/></resources>` +
		`<constraints><rsc_colocation id="c" rsc="a" with-rsc="b" score="1"/></constraints></configuration></cib>`
	saved := filepath.Join(t.TempDir(), "saved.xml")
	for _, row := range [][2]string{{}, {"rsc_colocation", "rsc_collocation"}, {"constraints>", "constraint>"}, {"<op ", "<operation "},
		{"meta_attributes", "meta-attributes"}, {"timeout=", "timout="}, {"value=", "valeu="}} {
		want, text := exitOK, sound
		if row[0] != "" {
			want, text = exitConfig, strings.ReplaceAll(sound, row[0], row[1])
		}
		var said bytes.Buffer
		if code := crmVerify(IO{In: strings.NewReader(text), Out: &said, Err: &said}, []string{"-p", "-S", saved}); code != want {
			t.Errorf("with %q it ends with %d, want %d: %s", row[1], code, want, &said)
		}
		if read, _ := os.ReadFile(saved); !bytes.Contains(read, []byte("Müller")) {
			t.Errorf("with %q it has read:\n%s", row[1], read)
		}
	}
}
