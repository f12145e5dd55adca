package daemon

import (
	"fmt"
	"maps"
	"os"
	"os/user"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/agents/subprocess"
)

var variableName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)

// reservedVariables begin the names by which the cluster tells an agent what to do, and how to reach the daemon.
var reservedVariables = []string{"OCF_", "CRM_", "QUORATE_", "HA_SBIN_DIR", "PCMK_service"}

// validateEnvironment checks [environment] of quorated.toml.
func validateEnvironment(variables map[string]string) error {
	for _, name := range slices.Sorted(maps.Keys(variables)) {
		switch {
		case !variableName.MatchString(name):
			return fmt.Errorf("%q is no name of a variable: use letters, digits and _", name)
		case slices.ContainsFunc(reservedVariables, func(prefix string) bool { return strings.HasPrefix(name, prefix) }):
			return fmt.Errorf("%s is set by the cluster, and cannot be set here", name)
		case strings.ContainsRune(variables[name], 0):
			return fmt.Errorf("the value of %s has a NUL character", name)
		}
	}
	return nil
}

// homeOf is the home folder of a user, in which cloud agents look for credentials. nil stands for the daemon's own.
func homeOf(cred *subprocess.Credential) string {
	uid := os.Geteuid()
	if cred != nil {
		uid = int(cred.UID)
	}
	if u, err := user.LookupId(strconv.Itoa(uid)); err == nil {
		return u.HomeDir
	}
	return ""
}
