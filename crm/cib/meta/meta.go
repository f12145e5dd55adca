// Package meta edits the meta-attributes by which resources are operated. It is pure.
//
// A restart stops a resource by its target-role and has to put the earlier role back, also when whoever began it is
// killed. So it leaves a mark in the id of the attribute, from which the leader can complete it:
//
//	<nvpair id="web-meta_attributes-target-role.restart-300-Started" name="target-role" value="stopped"/>
//
// The mark has the seconds that the stop may take, and the earlier role if there was one. It is in the id because that
// needs no right beyond stopping, and because each tool and each release still sees an ordinary target-role. A set with a
// date rule would end by itself, but pcs and crm_resource would write a later stop into it, which would then end, too.
package meta

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/quorate/quorate/crm/cib"
)

const targetRole = "target-role"

// stoppedForRestart is the target-role that a restart sets. Roles are read without regard to case, and a stop writes
// "Stopped". So a resource that somebody has stopped meanwhile can be told apart, and stays stopped.
const stoppedForRestart = "stopped"

var (
	markPattern = regexp.MustCompile(`^(.+)\.restart-([0-9]{1,9})-([A-Za-z]*)$`)
	rolePattern = regexp.MustCompile(`^[A-Za-z]+$`)
)

// Set sets a meta-attribute of one resource.
func Set(c *cib.Configuration, r *cib.Resource, name, value string) {
	cib.SetOption(c, &r.Meta, cib.CanonicalMeta, r.ID+"-meta_attributes", name, value)
}

// Delete removes a meta-attribute of one resource. A set that becomes empty goes with it, unless something refers to it.
func Delete(c *cib.Configuration, r *cib.Resource, name string) {
	for i := len(r.Meta) - 1; i >= 0; i-- {
		if cib.DeleteOption(r.Meta[i:i+1], cib.CanonicalMeta, name) {
			dropIfEmpty(c, r, i)
		}
	}
}

func dropIfEmpty(c *cib.Configuration, r *cib.Resource, i int) {
	if set := &r.Meta[i]; len(set.Pairs)+len(set.Rules) == 0 && len(cib.References(c, set.ID)) == 0 {
		r.Meta = slices.Delete(r.Meta, i, i+1)
	}
	if len(r.Meta) == 0 {
		r.Meta = nil // so that it equals a resource that never had a set
	}
}

// rolePair returns the target-role of a resource that depends on no rule, and the number of its set. It is nil if there is none.
func rolePair(r *cib.Resource) (*cib.NVPair, int) {
	for i := range r.Meta {
		set := &r.Meta[i]
		at := slices.IndexFunc(set.Pairs, func(p cib.NVPair) bool { return p.Name == targetRole && p.IDRef == "" })
		if at >= 0 && len(set.Rules) == 0 {
			return &set.Pairs[at], i
		}
	}
	return nil, 0
}

// Restart is what the mark of a restart says.
type Restart struct {
	// Role is the target-role to put back. It is empty if the resource had none.
	Role string
	// Limit is how long the stop may take.
	Limit time.Duration
	// Overruled says that somebody has set another role since, so that only the mark is left to remove.
	Overruled bool
}

// RestartOf returns the mark of a restart, if the resource has one.
func RestartOf(r *cib.Resource) (mark Restart, ok bool) {
	p, _ := rolePair(r)
	if p == nil {
		return mark, false
	}
	parts := markPattern.FindStringSubmatch(p.ID)
	if parts == nil {
		return mark, false
	}
	seconds, _ := strconv.Atoi(parts[2]) // the pattern admits nine digits
	return Restart{Role: parts[3], Limit: time.Duration(seconds) * time.Second, Overruled: p.Value != stoppedForRestart}, true
}

// Restarting reports whether a resource is stopped for a restart.
func Restarting(r *cib.Resource) bool {
	mark, ok := RestartOf(r)
	return ok && !mark.Overruled
}

// StopForRestart sets the target-role of a restart, and returns the earlier one for Resume.
func StopForRestart(c *cib.Configuration, r *cib.Resource, limit time.Duration) (role string) {
	Unmark(r)
	if p, _ := rolePair(r); p != nil && rolePattern.MatchString(p.Value) {
		role = p.Value
	}
	Set(c, r, targetRole, stoppedForRestart)
	if p, _ := rolePair(r); p.ID != "" && len(cib.References(c, p.ID)) == 0 {
		const most = 999_999_999
		p.ID += fmt.Sprintf(".restart-%d-%s", min(max(limit, 0)/time.Second, most), role)
	}
	return role
}

// Resume puts back the role that StopForRestart returned. It changes nothing if somebody has set another one since.
func Resume(c *cib.Configuration, r *cib.Resource, role string) {
	if p, _ := rolePair(r); p == nil || p.Value != stoppedForRestart {
		return
	}
	Unmark(r)
	if role != "" {
		Set(c, r, targetRole, role)
		return
	}
	for p, i := rolePair(r); p != nil; p, i = rolePair(r) {
		if !cib.DeleteValue(r.Meta[i:i+1], targetRole) {
			return
		}
		dropIfEmpty(c, r, i)
	}
}

// Unmark removes the mark of a restart, and leaves the role as it is.
func Unmark(r *cib.Resource) {
	if p, _ := rolePair(r); p != nil {
		p.ID = markPattern.ReplaceAllString(p.ID, "$1")
	}
}
