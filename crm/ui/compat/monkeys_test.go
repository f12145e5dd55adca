package compat

import (
	"bytes"
	"strings"
	"testing"
)

// A key gives the display of the option with its letter, and a second press takes that back.
func TestMon_Keys(t *testing.T) {
	t.Setenv("CIB_shadow", "")
	t.Setenv("CIB_file", "../../status/testdata/more.xml")
	display := func(keys string, args ...string) string {
		var o monOptions
		m := &mon{frame: &frame{"crm_mon", "", IO{In: strings.NewReader(""), Out: &bytes.Buffer{}, Err: &bytes.Buffer{}}}, o: &o}
		if _, _, done := m.parse(append(args, "--exclude=times"), o.table()); done || o.check() != nil {
			t.Fatalf("%v is refused", args)
		}
		for _, k := range []byte(keys) {
			o.press(k)
		}
		text, err := m.render()
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	for _, key := range strings.Split("nrbRfotcALm", "") {
		if got, want := display(key), display("", "-"+key); got != want {
			t.Errorf("key %s shows\n%s\nwant\n%s", key, got, want)
		}
		if display(key+key) != display("") {
			t.Errorf("key %s twice changes the display", key)
		}
	}
}
