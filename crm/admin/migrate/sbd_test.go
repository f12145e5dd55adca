package migrate

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/cib"
)

// sbdDevice is a fence device with parameters, given as pairs.
func sbdDevice(agent string, params ...string) string {
	var pairs strings.Builder
	for i := 0; i < len(params); i += 2 {
		fmt.Fprintf(&pairs, `<nvpair id="pill-%s" name="%[1]s" value="%s"/>`, params[i], params[i+1])
	}
	return fmt.Sprintf(`<primitive id="pill" class="stonith" type="%s"><instance_attributes id="pill-p">%s</instance_attributes></primitive>`, agent, &pairs)
}

func TestTranslateSbd(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]dog{
		"":                      {"/dev/watchdog", "5s", "", "", true},
		"#SBD_DEVICE=/dev/a\nx": {"/dev/watchdog", "5s", "", "", true},
		"SBD_WATCHDOG_TIMEOUT=5\r\nSBD_WATCHDOG_TIMEOUT = '15'\r\nSBD_WATCHDOG_DEV=/dev/watchdog1\r\n": {"/dev/watchdog1", "15s", "", "", true},
		"SBD_OPTS=-WvW -I 5 -P": {"/dev/null", "5s", "", "", true},
		`SBD_DEVICE="/dev/a;"`:  {"/dev/watchdog", "5s", "/dev/a", "alpha.example", true},
		"SBD_DEVICE=/dev/a\nSBD_OPTS=\"-v -n alpha \\\n-d/dev/a -1 9\"": {"/dev/watchdog", "9s", "/dev/a", "alpha", true},
	} {
		var f Findings
		if got := f.translateSbd("sbd", withSbdOptions(parseVariables(text)), "alpha.example"); *got != want || f != nil {
			t.Errorf("%q becomes %+v with %v, want %+v", text, *got, f, want)
		}
	}
}

func FuzzParseSbd(f *testing.F) {
	f.Add("SBD_DEVICE=\"/dev/a;/dev/b\"\nSBD_OPTS='-n'\nSBD_DELAY_START=70\n")
	f.Fuzz(func(t *testing.T, text string) {
		var found Findings
		if d := found.translateSbd("sbd", withSbdOptions(parseVariables(text)), "alpha"); d.Device == "" || (d.Disk == "") != (d.Slot == "") {
			t.Errorf("%q becomes %+v", text, *d)
		}
	})
}

func TestWatchdogs_Blocks(t *testing.T) {
	t.Parallel()
	const disk = "SBD_DEVICE=/dev/a"
	relied := func(wait string) []string {
		return []string{`<nvpair id="p"`, `<nvpair id="q" name="stonith-watchdog-timeout" value="` + wait + `"/><nvpair id="p"`}
	}
	device := []string{"</resources>", sbdDevice("external/sbd") + "</resources>"}
	for want, c := range map[string]struct {
		alpha, beta  string // The settings of sbd; "-" = it does not run.
		replacements []string
	}{
		"":                             {disk, disk, device},
		"beta: sbd does not run there": {disk, "-", nil},
		"alpha: sbd does not run":      {"-", "-", relied("10s")},
		"use the same path":            {disk, "SBD_DEVICE=/dev/b", nil},
		"sbd has 2 disks":              {disk + ";/dev/b", disk, nil},
		"sbd watches no disk":          {"", "", device},
		"to 10s or more":               {"", "", relied("8s")},
		"one of two nodes":             {"", "", relied("-1")},
		"must be from 3s":              {"", "SBD_WATCHDOG_TIMEOUT=2", nil},
		`TIMEOUT is "soon"`:            {"", "SBD_WATCHDOG_TIMEOUT=soon", nil},
		"below corosync's token":       {"", "", []string{"shop", "shop\ntoken: 30000"}},
	} {
		conf, doc := parse(t, c.replacements...)
		doc, _ = cib.Import(doc)
		var f Findings
		dogs := map[string]*dog{"alpha": nil, "beta": nil}
		for name, text := range map[string]string{"alpha": c.alpha, "beta": c.beta} {
			if text != "-" {
				dogs[name] = f.translateSbd(name, withSbdOptions(parseVariables(text)), name)
			}
		}
		f.watchdogs(conf, doc, dogs)
		wantError(t, "watchdogs()", f.Err(), want)
	}
}

func TestFenceDisk_ThereAndBack(t *testing.T) {
	t.Parallel()
	type values = map[string]string
	valuesOf := func(doc *cib.Document) values {
		r := doc.Config.Resources[1]
		got := values{"": r.Type}
		for _, p := range r.Params[0].Pairs {
			got[p.Name] = p.Value
		}
		return got
	}
	for device, want := range map[string][2]values{
		sbdDevice("external/sbd", "pcmk_delay_max", "9"): {
			{"": "fence_disk", "devices": "/dev/own", "pcmk_delay_max": "9"}, {"": "external/sbd", "sbd_device": "/dev/own", "pcmk_delay_max": "9"}},
		sbdDevice("fence_sbd", "devices", "/dev/a", "method", "cycle", "delay", "5"): {
			{"": "fence_disk", "devices": "/dev/a", "pcmk_delay_base": "5"}, {"": "fence_sbd", "devices": "/dev/a", "method": "cycle", "pcmk_delay_base": "5"}},
	} {
		_, earlier := parse(t, "</resources>", device+"</resources>")
		doc := earlier.Clone()
		toFenceDisk(&doc.Config, "/dev/own")
		there := valuesOf(doc)
		fromFenceDisk(&doc.Config, &earlier.Config)
		if got := [2]values{there, valuesOf(doc)}; !reflect.DeepEqual(got, want) {
			t.Errorf("%s becomes %v, want %v", device, got, want)
		}
	}
}

func TestWriteWatchdog_LeavesTheRest(t *testing.T) {
	t.Parallel()
	name := filepath.Join(t.TempDir(), "quorated.toml")
	for _, before := range []string{"", `log-level = "debug"`, "# mine\n[audit]\nkeep = \"1y\"\n"} {
		if err := os.WriteFile(name, []byte(before), 0o644); err != nil {
			t.Fatal(err)
		}
		for _, d := range []dog{{"/dev/watchdog", "5s", "", "", true}, {"/dev/watchdog", "9s", `/dev/a"b`, "alpha", true}} {
			_, err := writeWatchdog(name, &d)
			if got, marked, other := readWatchdog(name); err != nil || other != nil || !marked || got != d {
				t.Errorf("%q gets %+v (%v, %v), want %+v", before, got, err, other, d)
			}
		}
		_, err := writeWatchdog(name, nil)
		if after, _ := os.ReadFile(name); err != nil || string(after) != before {
			t.Errorf("%q has become %q (%v)", before, after, err)
		}
	}
}
