package compat

import (
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/quorate/quorate/crm/base/version"
)

// frame is the frame of a tool: it prints errors in the manner of the tools and knows --help and --version.
type frame struct {
	name string
	what string // one line
	io   IO
}

func (f *frame) fail(code int, format string, a ...any) int {
	fmt.Fprintf(f.io.Err, f.name+": "+format+"\n", a...)
	return code
}

// failed reports an error of the work itself and returns its exit code.
func (f *frame) failed(err error) int {
	for _, line := range f.messages(err) {
		fmt.Fprintln(f.io.Err, line)
	}
	return exitCode(err)
}

// messages returns what the tool says of an error; nothing if everything was said already.
func (f *frame) messages(err error) (lines []string) {
	var stock *stockError
	switch {
	case err == nil || err.Error() == "":
		return nil
	case !errors.As(err, &stock):
		return []string{f.name + ": " + err.Error()}
	case stock.cause != nil && (f.io.verbose || !stock.saysEnough()):
		lines = append(lines, f.name+": "+stock.cause.Error())
	}
	if stock.bare {
		return append(lines, stock.text)
	}
	return append(lines, f.name+": "+stock.text)
}

// showVersion prints the version in one line, of which agents take the second word.
func (f *frame) showVersion() int {
	fmt.Fprintf(f.io.Out, "Pacemaker %s (Quorate %s)\n", f.release().version, version.Version)
	return exitOK
}

// parse reads the options; done says that the tool has ended with the code.
func (f *frame) parse(args []string, options []option) (rest []string, code int, done bool) {
	var help, ver bool
	for _, o := range []option{
		{short: 'V', long: "verbose", help: "say more about the cause of an error", set: flag(&f.io.verbose)},
		{short: 'h', long: "help", help: "show this help", set: flag(&help)},
		{long: "help-all", help: "the same as --help", set: flag(&help)},
		{short: '?', help: "the same as --help", set: flag(&help)},
		{short: '$', long: "version", help: "show the version", set: flag(&ver)},
	} {
		// The tool's own meaning of an option comes first.
		if findShort(o.short, options) != nil {
			o.short = 0
		}
		if o.long == "" || !slices.ContainsFunc(options, func(own option) bool { return own.long == o.long }) {
			options = append(options, o)
		}
	}
	var empty error
	rest, err := parse(args, refuseEmpty(f.name, options, &empty))
	switch {
	case empty != nil:
		return nil, f.failed(empty), true
	case err != nil:
		return nil, f.fail(exitUsage, "%v; see %s --help", err, f.name), true
	case help:
		fmt.Fprint(f.io.Out, f.name+": "+f.what+"\n\nUsage: "+f.name+" [OPTION...]\n\n"+usage(options))
		return nil, exitOK, true
	case ver:
		return nil, f.showVersion(), true
	}
	return rest, 0, false
}

// withVariable sets an environment variable, or unsets it for "", until restore is called.
func withVariable(name, value string) (restore func()) {
	set := func(value string, present bool) {
		if present {
			_ = os.Setenv(name, value) // it fails only for a NUL, which no argument has
		} else {
			_ = os.Unsetenv(name)
		}
	}
	old, had := os.LookupEnv(name)
	set(value, value != "")
	return func() { set(old, had) }
}
