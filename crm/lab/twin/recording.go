package twin

import (
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strings"
)

// Recording is what the outside saw of one stack in one scenario: an outcome for each step that was played.
type Recording []Outcome

// Outcome is what happened from the beginning of a step until the cluster was at rest.
type Outcome struct {
	Step string `json:"step"`
	// Output is that of the step's command, with its exit code.
	Output string `json:"output,omitempty"`
	Calls  []Call `json:"calls,omitempty"`
	// Monitors are the recurring ones that run at rest.
	Monitors []string `json:"monitors,omitempty"`
	// Services are those that are active by the agents' own files, with node and role.
	Services []string `json:"services,omitempty"`
	// Status is what crm_mon says at rest, one fact a line.
	Status  []string `json:"status,omitempty"`
	Quorate bool     `json:"quorate"`
	// Restless says why the cluster did not come to rest. No step follows then.
	Restless string `json:"restless,omitempty"`
}

// Call is one run of an agent.
type Call struct {
	// Node is where the agent ran, or the target of a fence agent.
	Node     string `json:"node"`
	Resource string `json:"resource"`
	// Operation tells probes, monitors of each interval and notifications of each type apart.
	Operation string `json:"operation"`
	// Result is the exit code, "hang", or empty if the agent was ended before it had one.
	Result string `json:"result"`
	// Begin and End are places in the log that all machines append to.
	Begin int `json:"begin"`
	End   int `json:"end"`
	// Environment has the input of a fence agent too, under names that begin with "input ".
	Environment map[string]string `json:"environment"`
	// Tools has the tools that the agent called, with their output and exit codes.
	Tools string `json:"tools,omitempty"`
}

func (c *Call) String() string { return c.Operation + " of " + c.Resource + " on " + c.Node }

func (c *Call) fences() bool {
	return c.Resource == fenceAgentName && (c.Operation == "reboot" || c.Operation == "off")
}

// followsFencing reports whether the call is one of those with which Quorate completes a reboot after "off".
func (c *Call) followsFencing() bool {
	return c.Resource == fenceAgentName && (c.Operation == "status" || c.Operation == "on")
}

// routine reports whether the call is a recurring monitor that found nothing wrong. Whether such a one runs between two
// operations is a matter of chance on both stacks.
func (c *Call) routine() bool {
	return strings.HasPrefix(c.Operation, "monitor-") && (c.Result == "0" || c.Result == "8" || c.Result == "")
}

// Ticks counts the runs of each recurring monitor in lines of the agents' log, and the lines that say something else.
func Ticks(log string) (ticks map[string]int, others int) {
	ticks = map[string]int{}
	for line := range strings.Lines(log) {
		if monitor, found := strings.CutPrefix(strings.TrimSpace(line), "tick "); found {
			ticks[monitor]++
		} else {
			others++
		}
	}
	return ticks, others
}

// WithoutProbes returns the lines of the agents' log that are not about a probe.
func WithoutProbes(log string) string {
	isProbe := func(line string) bool { return strings.HasSuffix(line, " probe\n") }
	return strings.Join(slices.DeleteFunc(slices.Collect(strings.Lines(log)), isProbe), "")
}

// ReadCalls returns the calls in lines of the agents' log. The folder has their environments; base, the folder of the
// lab, is written as BASE in them.
func ReadCalls(log string, folder fs.FS, base string) ([]Call, error) {
	var calls []Call
	byID := map[string]int{}
	read := func(name string) string {
		data, _ := fs.ReadFile(folder, name) // most calls have no input and call no tool
		return Neutral(string(data), base)
	}
	lines := strings.Split(log, "\n")
	for place, line := range lines {
		switch words := strings.Fields(line); {
		case len(words) == 0 || words[0] == "tick":
		case len(words) == 5 && words[0] == "begin":
			call := Call{Node: words[2], Resource: words[3], Operation: words[4], Begin: place, End: len(lines),
				Environment: map[string]string{}, Tools: read(words[1] + ".tools")}
			addVariables(call.Environment, "", strings.Split(read(words[1]+".env"), "\x00"))
			if len(call.Environment) == 0 {
				return nil, fmt.Errorf("%s left no environment", &call)
			}
			addVariables(call.Environment, "input ", strings.Split(read(words[1]+".input"), "\n"))
			byID[words[1]] = len(calls)
			calls = append(calls, call)
		case len(words) >= 3 && words[0] == "end":
			if i, found := byID[words[1]]; found {
				calls[i].End, calls[i].Result = place, words[2]
			}
		default:
			return nil, fmt.Errorf("the agents' log has the line %q", line)
		}
	}
	return calls, nil
}

func addVariables(to map[string]string, prefix string, assignments []string) {
	for _, assignment := range assignments {
		if name, value, found := strings.Cut(assignment, "="); found {
			to[prefix+name] = value
		}
	}
}

var clockTime = regexp.MustCompile(`\w{3} \w{3} [ \d]\d \d\d:\d\d:\d\d \d{4}|\d{4}-\d\d-\d\d \d\d:\d\d:\d\d(\.\d+)?( ?Z| [+-]\d\d:\d\d)?`)

// Neutral replaces what differs between any two runs: the folder of the lab, and times.
func Neutral(text, base string) string {
	return clockTime.ReplaceAllString(strings.ReplaceAll(text, base, "BASE"), "TIME")
}
