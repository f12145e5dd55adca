// Package meta edits the target-role of a resource for a restart. It is pure.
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
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/options"
)

const targetRole = "target-role"

// stoppedForRestart is the target-role that a restart sets. Roles are read without regard to case, and a stop writes
// "Stopped". So a resource that somebody has stopped meanwhile can be told apart, and stays stopped.
const stoppedForRestart = "stopped"

var (
	markPattern = regexp.MustCompile(`^(.+)\.restart-([0-9]{1,9})-([A-Za-z]*)$`)
	rolePattern = regexp.MustCompile(`^[A-Za-z]+$`)
)

func dropIfEmpty(c *cib.Configuration, r *cib.Resource, i int) {
	if set := &r.Meta[i]; len(set.Pairs)+len(set.Rules) == 0 && len(cib.References(c, set.ID)) == 0 {
		r.Meta = slices.Delete(r.Meta, i, i+1)
	}
	if len(r.Meta) == 0 {
		r.Meta = nil // so that it equals a resource that never had a set
	}
}

// markedPair returns the target-role of a resource that has the mark of a restart. It is nil if there is none.
func markedPair(r *cib.Resource) *cib.NVPair {
	for _, set := range r.Meta {
		if at := slices.IndexFunc(set.Pairs, isMarked); at >= 0 {
			return &set.Pairs[at]
		}
	}
	return nil
}

func isMarked(p cib.NVPair) bool { return p.Name == targetRole && markPattern.MatchString(p.ID) }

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
	p := markedPair(r)
	if p == nil {
		return mark, false
	}
	parts := markPattern.FindStringSubmatch(p.ID)
	seconds, _ := strconv.Atoi(parts[2]) // the pattern admits nine digits
	return Restart{Role: parts[3], Limit: time.Duration(seconds) * time.Second, Overruled: p.Value != stoppedForRestart}, true
}

// Restarting reports whether a resource is stopped for a restart.
func Restarting(r *cib.Resource) bool {
	mark, ok := RestartOf(r)
	return ok && !mark.Overruled
}

// StopForRestart sets the target-role of a restart, and returns the earlier one for Resume. It changes the value that
// counts, also in a set with a rule, since Resume puts it back.
func StopForRestart(doc *cib.Document, now time.Time, r *cib.Resource, limit time.Duration) (role string, err error) {
	Unmark(r)
	place := options.Place{Kind: options.Meta, ID: r.ID}
	p := options.Winner(doc, now, place, targetRole)
	if p == nil {
		if err := options.Set(doc, now, place, targetRole, stoppedForRestart); err != nil {
			return "", err
		}
		if p = options.Winner(doc, now, place, targetRole); p == nil {
			return "", fmt.Errorf("the target-role of %s is shared with another resource", r.ID)
		}
	} else if rolePattern.MatchString(p.Value) {
		role = p.Value
	}
	const most = 999_999_999
	p.Value = stoppedForRestart
	p.ID = fmt.Sprintf("%s.restart-%d-%s", cmp.Or(p.ID, r.ID+"-"+targetRole), min(max(limit, 0)/time.Second, most), role)
	return role, nil
}

// Resume puts back the role that StopForRestart returned. It changes nothing if somebody has set another one since.
func Resume(c *cib.Configuration, r *cib.Resource, role string) {
	if !Restarting(r) {
		return
	}
	for i := range slices.Backward(r.Meta) {
		set := &r.Meta[i]
		// The marked pair is not the only one if a client of an earlier release has stopped the resource.
		at := slices.IndexFunc(set.Pairs, func(p cib.NVPair) bool {
			return p.Name == targetRole && p.Value == stoppedForRestart && (isMarked(p) || len(set.Rules) == 0)
		})
		switch {
		case at < 0:
		case role != "":
			set.Pairs[at].Value = role
		default:
			set.Pairs = slices.Delete(set.Pairs, at, at+1)
			dropIfEmpty(c, r, i)
		}
	}
	Unmark(r)
}

// Unmark removes the mark of a restart, and leaves the role as it is.
func Unmark(r *cib.Resource) {
	if p := markedPair(r); p != nil {
		p.ID = markPattern.ReplaceAllString(p.ID, "$1")
	}
}
