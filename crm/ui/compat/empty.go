package compat

import (
	"slices"
	"strings"
	"unicode/utf8"
)

// This file refuses an empty value for an option that says what a command is about. It comes from a variable that is not set,
// and to take it for "not given" would mean all parameters, all resources, or another node. It also refuses names and values that XML cannot hold.

// namingArguments are the kinds of values that name something, as the help calls them.
var namingArguments = []string{"NODE", "NAME", "ID", "XPATH", "REGEX", "TICKET", "DEVICE", "TARGET"}

// emptyCode is the exit code for an empty value of an option of a tool, or exitOK if it may be empty.
func emptyCode(tool string, o *option) int {
	switch {
	case !o.value || strings.HasPrefix(o.help, "accepted") || o.long == "set-name":
		return exitOK
	case tool == "attrd_updater" && o.long == "node":
		return exitOK // it stands for the local node
	case slices.Contains(namingArguments, o.arg):
		return exitNoSuch
	case o.long == "lifetime" && o.arg == "DURATION":
		return exitUsage
	}
	return exitOK
}

// refuseEmpty returns the options with setters that leave the error for the first such value in refusal.
func refuseEmpty(tool string, options []option, refusal *error) []option {
	options = slices.Clone(options)
	for i, o := range options {
		code := emptyCode(tool, &o)
		if code == exitOK && o.arg != "VALUE" {
			continue
		}
		options[i].set = func(value string) error {
			switch {
			case *refusal != nil:
			case value == "" && code != exitOK:
				*refusal = coded(code, "the %s of option '--%s' is empty", o.arg, o.long)
			case !utf8.ValidString(value):
				*refusal = coded(exitError, "the %s %.60q is not UTF-8", strings.ToLower(o.arg), value)
			}
			return o.set(value)
		}
	}
	return options
}
