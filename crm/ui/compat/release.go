package compat

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/quorate/quorate/crm/status"
)

// release is a release of Pacemaker that the tools can answer as.
type release struct {
	version, api string
	// newer has patterns for the attributes of the XML output that its API schema does not have.
	newer []string
	// oldWords says that results and maintenance are worded as before Pacemaker 2.1.6.
	oldWords bool
	// transientPatterns says that crm_attribute changes only transient attributes by a pattern.
	transientPatterns bool
}

// Patterns for attributes of the XML output, by the version of the API schema that first has them. Their group is what
// stands before the attribute in its element.
const (
	sinceAPI228 = `(<(?:resource|group|clone|bundle) [^>]*?) maintenance="\w+"`
	sinceAPI241 = `(<(?:resource|resource_history) [^>]*?) removed="\w+"`
	sinceAPI242 = `(<cluster_options) fencing-enabled="\w+" fencing-timeout-ms="-?\d+"`
)

// releases are what releaseVariable chooses from, by the name in it.
var releases = map[string]release{
	"":    {version: status.PacemakerVersion, api: status.APIVersion},
	"3.0": {version: "3.0.0", api: "2.38", newer: []string{sinceAPI241, sinceAPI242}},
	"2.1": {version: "2.1.5", api: "2.25", newer: []string{sinceAPI228, sinceAPI241, sinceAPI242}, oldWords: true, transientPatterns: true},
}

// The release is named by a variable, or else by a file beside quorated.toml: pcs gives its tools an empty environment,
// and quorated.toml is not for everybody to read.
const (
	releaseVariable = "QUORATE_PACEMAKER_VERSION"
	releaseFile     = "pacemaker-version"
)

// chosenRelease returns the release that the tools answer as.
func chosenRelease() (release, error) {
	name, source := os.Getenv(releaseVariable), releaseVariable
	if name == "" {
		source = filepath.Join("/etc/quorate", releaseFile)
		if root := os.Getenv("QUORATE_ROOT"); root != "" {
			source = filepath.Join(root, "etc", releaseFile)
		}
		data, err := os.ReadFile(source)
		if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrPermission) {
			return releases[""], err
		}
		name = strings.TrimSpace(string(data))
	}
	r, known := releases[name]
	if !known {
		return releases[""], fmt.Errorf("%s says %.40q, which is neither 2.1 nor 3.0", source, name)
	}
	return r, nil
}

// release returns the release that the tools answer as. A wrong setting is reported and not followed: an agent's call
// must not fail for it.
func (f *frame) release() release {
	r, err := chosenRelease()
	if err != nil {
		fmt.Fprintf(f.io.Err, "%s: %v; answering as Pacemaker %s\n", f.name, err, r.version)
	}
	return r
}

// xml returns the XML output of a tool in the form of the release.
func (r release) xml(text string) string {
	if r.newer == nil {
		return text
	}
	text = strings.Replace(text, `api-version="`+status.APIVersion+`"`, `api-version="`+r.api+`"`, 1)
	for _, pattern := range r.newer {
		text = regexp.MustCompile(pattern).ReplaceAllString(text, "$1")
	}
	return text
}
