package shell

import (
	"io"
	"net"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/api"
)

// TestFill has a machine find what it can, a person asked for the rest, and everything named that is missing where there is none.
func TestFill(t *testing.T) {
	t.Parallel()
	lan := []api.Link{{Name: "lan", Address: "10.0.0.9"}}
	for name, test := range map[string]struct {
		given     joining
		found     []string
		answers   []string // nil = nobody is there
		want      joining
		questions int
		fails     []string
		says      string // the last question, of what was wrong with the answer before
	}{
		"all given":                  {given: joining{name: "web", links: lan}, found: []string{"10.0.0.1", "10.0.0.2"}, want: joining{name: "web", links: lan}},
		"one address":                {given: joining{name: "web"}, found: []string{"10.0.0.9"}, want: joining{name: "web", links: lan}},
		"nobody, all missing":        {found: []string{"10.0.0.1", "172.17.0.1"}, fails: []string{"--name NAME", "10.0.0.1, 172.17.0.1", "--link lan=ADDRESS"}},
		"nobody, no address":         {given: joining{name: "web"}, fails: []string{"no address that others can reach"}},
		"asked for the name":         {found: []string{"10.0.0.9"}, answers: []string{"", "web"}, want: joining{name: "web", links: lan}, questions: 2},
		"asked, first address":       {found: []string{"10.0.0.9", "172.17.0.1"}, answers: []string{"web", ""}, want: joining{name: "web", links: lan}, questions: 2},
		"asked, a slip, corrected":   {given: joining{name: "web"}, answers: []string{"10.0.0", "10.0.0.9"}, want: joining{name: "web", links: lan}, questions: 2},
		"asked, a name with a space": {found: []string{"10.0.0.9"}, answers: []string{"my web", "web"}, want: joining{name: "web", links: lan}, questions: 2, says: `"my web" cannot be a name`},
		"a slip is told":             {given: joining{name: "web"}, answers: []string{"db1", "10.0.0.9"}, want: joining{name: "web", links: lan}, questions: 2, says: `"db1" is no IP address`},
		"given, with a space":        {given: joining{name: "my web", links: lan}, fails: []string{"letters, digits"}},
		"gone in the middle":         {found: []string{"10.0.0.1", "10.0.0.2"}, answers: []string{"web"}, questions: 2, fails: []string{"nothing was done"}},
	} {
		questions, asked := 0, ""
		var ask asker
		if test.answers != nil {
			ask = func(question, preset string) (string, error) {
				questions, asked = questions+1, question
				if questions > len(test.answers) {
					return "", io.EOF
				}
				if a := test.answers[questions-1]; a != "" {
					return a, nil
				}
				return preset, nil
			}
		}
		got := test.given
		err := got.fill(true, test.found, ask)
		if (err != nil) != (test.fails != nil) || questions != test.questions || !strings.Contains(asked, test.says) {
			t.Errorf("%s: %v after %d questions, the last of which was %q", name, err, questions, asked)
			continue
		}
		for _, f := range test.fails {
			if !strings.Contains(err.Error(), f) {
				t.Errorf("%s: %q does not say %q", name, err, f)
			}
		}
		if err == nil && (got.name != test.want.name || len(got.links) != 1 || got.links[0] != test.want.links[0]) {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

// A machine with one address of IPv4 uses it, whatever it has of IPv6.
func TestUsable(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"127.0.0.1 192.0.2.2 ::1 fd00::2 fe80::1": "192.0.2.2", "fd00::2 ::1": "fd00::2", "192.0.2.2 198.51.100.3 fd00::2": "192.0.2.2 198.51.100.3 fd00::2", "127.0.0.1": "",
	} {
		var list []net.Addr
		for _, a := range strings.Fields(text) {
			list = append(list, &net.IPNet{IP: net.ParseIP(a)})
		}
		if got := strings.Join(usable(list), " "); got != want {
			t.Errorf("usable(%s) = %q, want %q", text, got, want)
		}
	}
}

// A text that is no token is refused as that, before anything else is missing.
func TestJoin_BadToken(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	for token, want := range map[string]string{"foo": "must begin with QRT1-", "QRT1-ABC": "join token"} {
		if code, _, err := c.crm("cluster", "join", token); code == 0 || !strings.Contains(err, want) || !strings.Contains(err, "crm cluster token create") || strings.Contains(err, "--link") {
			t.Errorf("join %s: exit %d, %s", token, code, err)
		}
	}
}

// Guides and modules for crmsh make clusters with its short options. Those that ask for fencing are never passed over.
func TestJoining_OptionsOfCrmsh(t *testing.T) {
	t.Parallel()
	read := func(line string) (*joining, error) {
		words := strings.Fields(line)
		return (&call{cmd: &row{name: words[0]}, args: words[1:]}).joining()
	}
	j, err := read("init -n hana -u -q --no-overwrite-sshkey -i 10.0.0.1 --interface=10.1.0.1")
	if err != nil || j.name != "hana" || len(j.links) != 2 || j.links[1].Name != "lan2" || j.links[1].Address != "10.1.0.1" {
		t.Errorf("joining() = %+v, %v", j, err)
	}
	for line, want := range map[string]string{"init -s /dev/sdb": "nothing was done", "join -c a -w /dev/watchdog": "nothing was done",
		"init -i nosuch0": "no network interface", "init -c a": "is for join"} {
		if _, err := read(line); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", line, err, want)
		}
	}
}
