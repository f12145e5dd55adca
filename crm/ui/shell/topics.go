package shell

import (
	"strings"

	reasons "github.com/quorate/quorate/crm/policy/explain"
)

// topics are help texts that belong to no single command.
var topics = map[string]string{
	"what-if": "crm explain and crm simulate answer for a cluster that is not there yet:\n\n  --if CHANGE, which may be given several times; CHANGE is one of\n\n" + indented(reasons.Forms) + `
Example: crm explain web --if 'node alpha lost' --if 'property no-quorum-policy=ignore'
`,
	"rules": `Rules make a location, a parameter or a default depend on a node's attributes or on the time:

  rule [$role=ROLE] [SCORE:] CONDITION [and|or CONDITION ...]

CONDITION is one of
  defined ATTRIBUTE, not_defined ATTRIBUTE
  ATTRIBUTE [string:|number:|version:]lt|gt|lte|gte|eq|ne VALUE        (#uname is the node's name)
  date lt DATE, date gt DATE, date in start=DATE end=DATE, date spec hours=9-16 weekdays=1-5

Example: location l1 web rule 100: #uname eq alpha and defined pingd
`,
	"sets": `Orders, colocations and tickets take sets of resources:

  a b c            one after the other
  ( a b )          side by side, none depends on another
  [ a b ]          side by side, and one of them is enough
  a:start b:stop   a set for each action or role

Example: order o1 Mandatory: disk ( web mail )
`,
	"scores": `A score is a number, inf (INFINITY, must) or -inf (must not). Larger is preferred; -inf wins over everything.
`,
	"lifetime": `A lifetime ends a move or ban by itself. It is an ISO 8601 duration: PT30M, PT8H, P1D.

Example: crm resource move web beta PT1H
`,
}

func indented(text string) string {
	return "  " + strings.ReplaceAll(strings.TrimSuffix(text, "\n"), "\n", "\n  ") + "\n"
}
