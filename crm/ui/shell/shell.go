package shell

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"golang.org/x/term"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/api/client"
	remoteclient "github.com/quorate/quorate/crm/api/client/remote"
	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/base/bounded"
	"github.com/quorate/quorate/crm/base/plain"
	"github.com/quorate/quorate/crm/base/version"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibcrm"
)

// Exit codes of crm.
const (
	exitOK    = 0
	exitError = 1
	exitUsage = 2
)

// Config is what a Shell needs from outside. Zero fields have working defaults but for the streams.
type Config struct {
	In       io.Reader
	Out, Err io.Writer
	// Getenv reads the environment; nil = os.Getenv.
	Getenv func(string) string
	// Terminal says that In and Out are a terminal: prompts, history and completion.
	Terminal bool
	// Client is the way to the daemon; nil = as switches and environment say.
	Client *client.Client
}

// Shell is one run of the crm command.
type Shell struct {
	cfg  Config
	in   *bufio.Reader
	out  io.Writer
	err  io.Writer
	opts globalOptions

	levels    []*level // from the root to the present one
	backend   editor.Backend
	shadow    string    // the shadow in use; "" = none
	window    window    // of time and events that the level history shows
	word      string    // at the cursor, while it is completed
	filledIn  string    // the filled-in template that the level template means; "" = none
	temporary string    // a shadow that ends with this run; "" = none
	work      *workArea // of the configure level; nil = not opened

	interactive bool // a person types: questions make sense
	line        int  // of the input, in batch mode
	file        string
	failed      bool     // a command of the batch failed
	statusOnly  bool     // what the node shows the user lacks most of the configuration
	saidStale   bool     // that there is no leader with quorum
	single      bool     // the command line has the only command of this run
	missing     bool     // the batch deleted what is not there
	comments    []string // lines before the present one: they stick to the object that it defines
	done        bool     // quit was typed
	editor      *lineEditor
	agents      *admin.Agents // nil = not asked yet
}

// globalOptions are the switches before the command.
type globalOptions struct {
	force   bool
	wait    bool
	no      bool // answer no to questions
	yes     bool
	file    string
	message string
	socket  string
	host    string
	display string
	output  string
	editor  string
	shadow  string
}

// Run carries out the crm command with the given arguments (without the program's name) and returns its exit
// code: 0, 1 when a command failed, 2 when it could not be understood.
func Run(ctx context.Context, cfg Config, args []string) int {
	if cfg.Getenv == nil {
		cfg.Getenv = os.Getenv
	}
	s := &Shell{cfg: cfg, out: cfg.Out, err: cfg.Err, levels: []*level{root()}}
	rest, code, stop := s.flags(args)
	if stop {
		return code
	}
	if s.opts.host == "" && s.opts.socket == "" {
		s.opts.host = s.cfg.Getenv(remoteclient.HostVariable)
	}
	if err := s.useAtStart(); err != nil {
		s.fail(err)
		return exitError
	}
	defer s.dropTemporary()
	if len(rest) > 0 {
		code := s.oneShot(ctx, rest)
		if code != exitOK {
			s.sayDashes(args)
		}
		return code
	}
	in := cfg.In
	if s.opts.file != "" && s.opts.file != "-" {
		f, err := os.Open(s.opts.file)
		if err != nil {
			s.fail(err)
			return exitError
		}
		defer f.Close()
		in, s.file = f, s.opts.file
		s.cfg.Terminal = false
	}
	return s.session(ctx, in)
}

// sayDashes names options that were copied from a page which shows "--" as one long dash.
func (s *Shell) sayDashes(args []string) {
	for _, a := range args {
		if name := strings.TrimLeft(a, "\u2010\u2011\u2012\u2013\u2014\u2212"); name != a && name != "" && !strings.ContainsRune(name, ' ') {
			fmt.Fprintf(s.err, "Hint: %q begins with a dash of a word processor: type --%s\n", a, name)
		}
	}
}

const usage = `usage: crm [-f FILE] [-F] [-w] [-n] [-y] [-m TEXT] [-c SHADOW] [--socket PATH] [--host HOST[:PORT]] [LEVEL ...] [COMMAND [ARGUMENTS]]

  -f, --file FILE   read commands from FILE ("-": standard input)
  -F, --force       continue where a check refuses
  -w, --wait        after a change, wait until the cluster has done what follows from it
  -n, --no          answer "no" to questions        -y, --yes   answer "yes"
  -m TEXT           why: goes into the record of the change
  -c, --cib NAME    work on a shadow copy ("crm cib new NAME" makes one)
  --output json     answer for a program, where the command can
  --socket PATH     API socket of the node (default: QUORATE_SOCKET, or run/api.sock below QUORATE_ROOT)
  --host HOST[:PORT]  a node of another cluster or machine, with the certificate that "crm access issue" made there
                    (in QUORATE_ACCESS, or ~/.config/quorate/access.pem); default: QUORATE_HOST
  --version         print the version

Without a command crm reads commands from the terminal or standard input. "crm help" lists levels and commands.
`

// flags takes the switches in front of the command. stop says that nothing else is to be done.
func (s *Shell) flags(args []string) (rest []string, code int, stop bool) {
	value := func(i *int) (string, bool) {
		if *i+1 >= len(args) {
			fmt.Fprintf(s.err, "ERROR: %s needs a value\n%s", args[*i], usage)
			return "", false
		}
		*i++
		return args[*i], true
	}
	for i := 0; i < len(args); i++ {
		a := args[i]
		name, inline, hasInline := strings.Cut(a, "=")
		get := func() (string, bool) {
			if hasInline && strings.HasPrefix(a, "--") {
				return inline, true
			}
			return value(&i)
		}
		var ok = true
		switch {
		case a == "--":
			return args[i+1:], 0, false
		case !strings.HasPrefix(a, "-") || a == "-":
			return args[i:], 0, false
		case a == "-F" || a == "--force":
			s.opts.force = true
		case a == "-w" || a == "--wait":
			s.opts.wait = true
		case a == "-n" || a == "--no":
			s.opts.no = true
		case a == "-y" || a == "--yes":
			s.opts.yes = true
		case a == "-d" || a == "--debug" || a == "-R" || a == "--regression-tests":
		case a == "-h" || a == "--help":
			fmt.Fprint(s.out, usage)
			return nil, exitOK, true
		case a == "--compgen":
			s.compgen(context.Background())
			return nil, exitOK, true
		case a == "--version":
			// Scripts compare the second word with the versions of crmsh, whose language this is.
			fmt.Fprintf(s.out, "crm 4.4.1 (Quorate %s)\n", version.Version)
			return nil, exitOK, true
		case a == "-f" || name == "--file":
			s.opts.file, ok = get()
		case a == "-m" || name == "--message":
			s.opts.message, ok = get()
		case name == "--output":
			s.opts.output, ok = get()
		case name == "--socket":
			s.opts.socket, ok = get()
		case name == "--host":
			s.opts.host, ok = get()
		case a == "-D" || name == "--display":
			s.opts.display, ok = get()
		case a == "-c" || name == "--cib":
			s.opts.shadow, ok = get()
		default:
			fmt.Fprintf(s.err, "ERROR: %q is no switch of crm\n%s", a, usage)
			return nil, exitUsage, true
		}
		if !ok {
			return nil, exitUsage, true
		}
	}
	return nil, 0, false
}

// fail reports an error that was not reported yet.
func (s *Shell) fail(err error) {
	if !s.printError(err) {
		fmt.Fprintf(s.err, "Hint: crm help %s\n", causeOf(err))
	}
}

// printError prints an error, or each of a list, and reports whether a hint has named a code.
func (s *Shell) printError(err error) (named bool) {
	var many *errorList
	if errors.As(err, &many) {
		for _, e := range many.errs {
			named = s.printError(e) || named
		}
		var h *hinted
		if errors.As(err, &h) && h.err == error(many) && h.hint != "" {
			_, _ = fmt.Fprint(s.err, plain.Text(h.line()))
			return true
		}
		return named || len(many.errs) == 0 // an empty list is an exit code, with nothing to explain
	}
	where := ""
	if s.line > 0 && s.file != "" {
		where = fmt.Sprintf("%s:%d: ", s.file, s.line)
	}
	_, _ = fmt.Fprintf(plain.Writer{To: s.err}, "ERROR: %s%s\n", where, err.Error())
	var h *hinted
	if errors.As(err, &h) && h.hint != "" {
		_, _ = fmt.Fprint(s.err, plain.Text(h.line()))
		return true
	}
	return false
}

func (s *Shell) warn(format string, args ...any) {
	_, _ = io.WriteString(s.err, plain.Sprintf("WARNING: "+format+"\n", args...))
}

func (s *Shell) info(format string, args ...any) {
	s.printf("INFO: "+format+"\n", args...)
}

// printf prints for people. Whatever users have written among it cannot act on the terminal, nor begin a line.
// An argument with several lines needs a line of the format to itself.
func (s *Shell) printf(format string, args ...any) {
	_, _ = io.WriteString(s.out, plain.Sprintf(format, args...))
}

// exact is where values and documents go that programs read: they get them as they are.
func (s *Shell) exact() io.Writer {
	if f, ok := s.out.(*os.File); ok && term.IsTerminal(int(f.Fd())) {
		return plain.Writer{To: s.out}
	}
	return s.out
}

// printExact prints one such value as a line.
func (s *Shell) printExact(value string) { _, _ = fmt.Fprintln(s.exact(), value) }

// errorList is several errors, each worth a line.
type errorList struct{ errs []error }

func (e *errorList) Error() string {
	list := make([]string, len(e.errs))
	for i, x := range e.errs {
		list[i] = x.Error()
	}
	return strings.Join(list, "; ")
}

// listErrors joins those that are not nil, so that each is shown with its own hint; nil = there is none.
func listErrors(errs []error) error {
	if errs = slices.DeleteFunc(errs, func(err error) bool { return err == nil }); len(errs) > 0 {
		return &errorList{errs}
	}
	return nil
}

// Unwrap returns the errors.
func (e *errorList) Unwrap() []error { return e.errs }

// hinted is an error with what to do next.
type hinted struct {
	err  error
	hint string
	code string // of its cause, in errorCodes
}

func (h *hinted) Error() string { return h.err.Error() }
func (h *hinted) Unwrap() error { return h.err }

func hint(err error, format string, args ...any) error {
	return &hinted{err, fmt.Sprintf(format, args...), codeOfHint()[format]}
}

// coded is hint for a text that comes from elsewhere.
func coded(code string, err error, text string) error { return &hinted{err, text, code} }

// usageError says that a command was called wrongly.
type usageError struct {
	cmd  *row
	text string
}

func (e *usageError) Error() string {
	return fmt.Sprintf("%s: %s; usage: %s", e.cmd.name, e.text, strings.TrimSpace(e.cmd.name+" "+e.cmd.usage()))
}

// session reads commands until the end of the input.
func (s *Shell) session(ctx context.Context, in io.Reader) int {
	s.in = bufio.NewReaderSize(in, 1<<16)
	if s.cfg.Terminal {
		return s.converse(ctx)
	}
	if err := s.decodeInput(); err != nil {
		s.fail(err)
		return exitError
	}
	for !s.done {
		text, more, err := s.readStatement()
		if err != nil {
			s.fail(err)
			return exitError
		}
		if strings.TrimSpace(text) == "" {
			s.comments = nil
		} else {
			if err := s.execute(ctx, text); err != nil {
				s.fail(err)
				var missing *cibcrm.MissingError
				switch {
				case errors.As(err, &missing):
					s.missing = true
				case s.opts.force:
					s.failed = true
				default:
					if s.work != nil && s.work.changed() {
						fmt.Fprintln(s.err, "Nothing of the uncommitted changes was stored.")
					}
					s.reportUnread()
					return exitError
				}
			}
		}
		if !more {
			break
		}
	}
	if err := s.leave(ctx); err != nil {
		s.fail(err)
		s.failed = true
	}
	if s.failed || s.missing {
		return exitError
	}
	return exitOK
}

// reportUnread says which lines of a script come after the one that failed. It looks at what was read ahead only: whoever
// writes the input may be waiting for the answer.
func (s *Shell) reportUnread() {
	ahead, _ := s.in.Peek(s.in.Buffered()) // so many there are
	first, last := 0, 0
	for i, l := range strings.Split(string(ahead), "\n") {
		if l = strings.TrimSpace(l); l != "" && !strings.HasPrefix(l, "#") {
			if last = s.line + 1 + i; first == 0 {
				first = last
			}
		}
	}
	switch {
	case first == 0:
	case first == last:
		fmt.Fprintf(s.err, "Line %d was not run, because line %d failed. \"crm -F\" continues after errors.\n", first, s.line)
	default:
		fmt.Fprintf(s.err, "Lines %d to %d were not run, because line %d failed. \"crm -F\" continues after errors.\n", first, last, s.line)
	}
}

// decodeInput makes a script that an editor of Windows saved readable.
func (s *Shell) decodeInput() error {
	head, _ := s.in.Peek(2) // shorter at the end of the input
	switch {
	case len(head) == 2 && (head[0] == 0xff && head[1] == 0xfe || head[0] == 0xfe && head[1] == 0xff || head[1] == 0 || head[0] == 0):
		data, err := bounded.ReadAll(s.in, maxInput)
		if err != nil {
			return fmt.Errorf("read commands: %w", err)
		}
		if data, err = cib.DecodeText(data); err != nil {
			return err
		}
		s.in = bufio.NewReaderSize(bytes.NewReader(data), 1<<16)
	case len(head) == 2 && head[0] == 0xef:
		if mark, _ := s.in.Peek(3); len(mark) == 3 && mark[1] == 0xbb && mark[2] == 0xbf {
			_, err := s.in.Discard(3)
			return err
		}
	}
	return nil
}

// maxStatement bounds one statement of the input.
const maxStatement = 8 << 20

// readStatement reads one line with its continuation lines. more is false at the end of the input.
func (s *Shell) readStatement() (text string, more bool, err error) {
	var b strings.Builder
	for {
		l, err := s.in.ReadString('\n')
		if err != nil && err != io.EOF {
			return "", false, fmt.Errorf("read commands: %w", err)
		}
		end := err == io.EOF
		if l != "" {
			s.line++
		}
		l = strings.TrimRight(l, "\r\n")
		if b.Len()+len(l) > maxStatement {
			return "", false, failf("too-large", "line %d: one statement has more than %d bytes", s.line, maxStatement)
		}
		t := strings.TrimRight(l, " \t")
		if strings.HasSuffix(t, `\`) && !strings.HasSuffix(t, `\\`) && !end && !strings.HasPrefix(strings.TrimSpace(l), "#") {
			b.WriteString(t[:len(t)-1] + " ")
			continue
		}
		b.WriteString(l)
		return b.String(), !end, nil
	}
}

// execute carries out one line.
func (s *Shell) execute(ctx context.Context, text string) error {
	text = strings.TrimSpace(text)
	if comment, ok := strings.CutPrefix(text, "#"); ok {
		s.comments = append(s.comments, comment)
		return nil
	}
	if text == "" {
		return nil
	}
	defer func() { s.comments = nil }()
	words, err := splitWords(text)
	if err != nil {
		return err
	}
	return s.dispatch(ctx, words, text)
}

// dispatch runs words at the present level; levels in front of a command are entered for that command alone,
// levels without a command for good.
func (s *Shell) dispatch(ctx context.Context, words []string, text string) error {
	before := slices.Clone(s.levels)
	for i := 0; i < len(words); i++ {
		l := s.levels[len(s.levels)-1]
		c, err := l.find(words[i])
		if err != nil {
			s.levels = before
			return err
		}
		if c.level != nil {
			// A level may be a command too: "status" shows, "status help" is the topic.
			if c.run == nil || i+1 < len(words) && c.level().has(words[i+1]) {
				s.levels = append(slices.Clone(s.levels), c.level())
				continue
			}
		}
		rest := words[i+1:]
		if n := len(rest); n > 0 && (n == 1 && isHelp(rest[0]) || rest[n-1] == "--help") {
			s.printHelp(l, c)
			s.levels = before
			return nil
		}
		if i > 0 {
			text = "" // words of levels stand in front
		}
		err = s.run(l, &call{ctx: ctx, cmd: c, args: rest, text: text})
		if len(s.levels) > 0 && !c.moves {
			// The work area of a level that was visited for one command is closed with it.
			visited := s.levels[len(s.levels)-1]
			if err == nil && visited.leave != nil && visited != before[len(before)-1] {
				err = visited.leave(ctx, s)
			}
			s.levels = before
		}
		return err
	}
	return nil
}

// oneShot carries out the command of the command line.
func (s *Shell) oneShot(ctx context.Context, words []string) int {
	for i := 0; i < len(words); i++ {
		l := s.levels[len(s.levels)-1]
		c, err := l.find(words[i])
		if err != nil {
			s.fail(err)
			return exitError
		}
		if c.level != nil && (c.run == nil || i+1 < len(words) && c.level().has(words[i+1])) {
			s.levels = append(s.levels, c.level())
			if i == len(words)-1 {
				return s.session(ctx, s.cfg.In)
			}
			continue
		}
		s.single = true
		shadow := s.shadow
		var missing *cibcrm.MissingError
		if err := s.dispatch(ctx, words[i:], ""); err != nil {
			s.fail(err)
			if !errors.As(err, &missing) {
				return exitError
			}
		}
		if err := s.leave(ctx); err != nil {
			s.fail(err)
			return exitError
		}
		if missing != nil { // what was there is deleted
			return exitError
		}
		switch {
		case !s.cfg.Terminal: // a script knows that the next crm knows nothing of this one
		case s.shadow != shadow && s.shadow != "":
			s.warn("the next crm works on the cluster again; \"crm -c %s\" works on the shadow", s.shadow)
		case c.session && i+1 < len(words) && words[i+1] != "clear":
			s.warn("the setting ends with this command; \"crm %s\" begins a session, in which it lasts", l.name)
		}
		break
	}
	return exitOK
}

// leave closes the levels at the end of a run that is not interactive: what was changed is committed.
func (s *Shell) leave(ctx context.Context) error {
	if s.work == nil || !s.work.changed() {
		return nil
	}
	if s.failed {
		return failf("not-stored", "a command failed before: nothing of the changes was stored")
	}
	return s.commit(ctx, s.opts.message, s.opts.force)
}
