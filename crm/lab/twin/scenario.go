package twin

import (
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Scenario is a configuration, and what happens to the cluster that has it.
type Scenario struct {
	Name  string
	Text  string
	Nodes int // members
	// Remotes is the number of further machines, which are remote nodes: 0 or 1.
	Remotes int
	// Steps begin with the one that loads the configuration.
	Steps []Step
	// Differs names the kinds of differences that a control must show. It is empty in other scenarios.
	Differs []Kind

	statements string
	ordered    map[[2]string]string // see orderedPairs
	migrates   map[string]bool      // primitives with allow-migrate
}

// Step is one line of a scenario.
type Step struct {
	Line string
	Verb string
	// Args are the words after the verb; each command of "$" is one.
	Args []string
}

// Script is what a step of commands runs. Its output has each exit code, and from the second command on each command, too.
func (s Step) Script() string {
	var script strings.Builder
	for i, command := range s.Args {
		if i > 0 {
			fmt.Fprintf(&script, "printf '%%s\\n' '$ %s'\n", strings.ReplaceAll(command, "'", `'\''`))
		}
		fmt.Fprintf(&script, "%s\necho \"exit $?\"\n", command)
	}
	return script.String()
}

// ConfigurationFile is the name of the file, in the folder in which commands run, that the first step loads.
const ConfigurationFile = "configuration.xml"

var stepForm = regexp.MustCompile(
	`^(\$ .+|crash [\w:]+|fail [\w:]+ [a-z_]+ (\d+|hang)( n\d)?|(poweroff|cut|freeze|shutdown|boot) n\d|boot|fencing slow)$`)

// Parse reads a scenario.
func Parse(name, text string) (*Scenario, error) {
	s := &Scenario{Name: name, Text: text, Nodes: 3}
	for number, line := range strings.Split(text, "\n") {
		if err := s.parseLine(strings.TrimSpace(line)); err != nil {
			return nil, fmt.Errorf("scenario %s, line %d: %w", name, number+1, err)
		}
	}
	if len(s.Steps) == 0 {
		return nil, fmt.Errorf("scenario %s has no line \"steps\"", name)
	}
	config, err := s.configuration("")
	if err != nil {
		return nil, fmt.Errorf("scenario %s: %w", name, err)
	}
	s.ordered, s.migrates = orderedPairs(config), migrating(config)
	return s, nil
}

func (s *Scenario) parseLine(line string) error {
	verb, rest, _ := strings.Cut(line, " ")
	switch {
	case line == "" || line[0] == '#':
	case verb == "+" && len(s.Steps) > 1 && s.Steps[len(s.Steps)-1].Verb == "$":
		last := &s.Steps[len(s.Steps)-1]
		last.Args = append(last.Args, rest)
	case len(s.Steps) > 0:
		return s.parseStep(line)
	case line == "steps":
		return s.parseStep("$ cibadmin --replace --scope configuration --xml-file " + ConfigurationFile)
	case verb == "nodes":
		if rest != "2" && rest != "3" {
			return errors.New("a scenario has 2 or 3 nodes")
		}
		s.Nodes = int(rest[0] - '0')
	case line == "remote":
		s.Remotes = 1
	case verb == "differs":
		for _, kind := range strings.Fields(rest) {
			s.Differs = append(s.Differs, Kind(kind))
		}
	default:
		s.statements += line + "\n"
	}
	return nil
}

func (s *Scenario) parseStep(line string) error {
	if !stepForm.MatchString(line) {
		return fmt.Errorf("%q is no step", line)
	}
	verb, rest, _ := strings.Cut(line, " ")
	step := Step{Line: line, Verb: verb, Args: []string{rest}}
	if verb != "$" {
		step.Args = strings.Fields(rest)
	}
	namesNode := verb == "fail" && len(step.Args) == 4 ||
		len(step.Args) == 1 && slices.Contains([]string{"poweroff", "cut", "freeze", "shutdown", "boot"}, verb)
	if namesNode && !slices.Contains(s.nodeNames(), step.Args[len(step.Args)-1]) {
		return fmt.Errorf("%q names a machine that the scenario does not have", line)
	}
	s.Steps = append(s.Steps, step)
	return nil
}

func (s *Scenario) nodeNames() []string { return []string{"n1", "n2", "n3", "n4"}[:s.Nodes+s.Remotes] }

//go:embed scenarios/*.txt
var written embed.FS

// Names lists the scenarios that are written by hand.
func Names() []string {
	files, _ := fs.Glob(written, "scenarios/*.txt") // the pattern is well formed
	for i, file := range files {
		files[i] = strings.TrimSuffix(strings.TrimPrefix(file, "scenarios/"), ".txt")
	}
	return files
}

// maxSeeds bounds a range of seeds; so many would be played for weeks.
const maxSeeds = 100_000

var seedRange = regexp.MustCompile(`^(\d{1,9})(?:-(\d{1,9}))?$`)

// Select returns the scenarios that the words name: each is a name, a seed, seeds FIRST-LAST, or a file. No words name
// all that are written by hand.
func Select(words []string, readFile func(string) ([]byte, error)) ([]*Scenario, error) {
	if len(words) == 0 {
		words = Names()
	}
	var list []*Scenario
	add := func(name, text string) error {
		s, err := Parse(name, text)
		list = append(list, s)
		return err
	}
	for _, word := range words {
		seeds := seedRange.FindStringSubmatch(word)
		if seeds == nil {
			text, err := written.ReadFile("scenarios/" + word + ".txt")
			if err != nil {
				text, err = readFile(word)
			}
			if err != nil {
				return nil, fmt.Errorf("no scenario has the name %q: %w", word, err)
			}
			if err := add(word[strings.LastIndexByte(word, '/')+1:], string(text)); err != nil {
				return nil, err
			}
			continue
		}
		first, _ := strconv.ParseUint(seeds[1], 10, 64)
		last, err := strconv.ParseUint(seeds[2], 10, 64)
		if err != nil {
			last = first
		}
		if last < first || last-first >= maxSeeds {
			return nil, fmt.Errorf("%s is no range of 1 to %d seeds", word, maxSeeds)
		}
		for seed := first; seed <= last; seed++ {
			if err := add(fmt.Sprint("seed-", seed), Generate(seed)); err != nil {
				return nil, err
			}
		}
	}
	return list, nil
}
