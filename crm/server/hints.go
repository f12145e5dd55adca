package server

import (
	"cmp"
	"strings"

	"github.com/quorate/quorate/crm/api"
)

// routeHints say what a program does after an error, by its code.
var routeHints = map[string]string{
	api.CodeDenied:   "GET " + api.PathAccess2 + " lists what you may do",
	api.CodeState:    "fix what the message names; GET " + api.PathVerdict + " shows the state",
	api.CodeNoQuorum: "GET " + api.PathCluster + " says what the cluster waits for",
	api.CodeUnknown:  "look whether the change took effect before you repeat it",
}

// hintForPrograms is the hint of an error in version 2, whose callers may have no crm. Version 1 is read by crm itself.
func hintForPrograms(e api.Error) string {
	if e.Hint == "" || strings.Contains(e.Hint, `"crm `) {
		return cmp.Or(routeHints[e.Code], e.Hint)
	}
	return e.Hint
}
