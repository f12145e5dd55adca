// Package due says of what in the replicated state the audit log of a node must have a record. It is pure.
package due

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/audit"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

func byJoining(a, b command.Member) int { return cmp.Compare(a.Joined, b.Joined) }

// Of lists the revisions that clients have made through a node, the fencings that it has carried out by a device, and
// the confirmations that a node is down. What has ended before since is left out.
func Of(s *command.State, node string, since time.Time) (list []audit.Due) {
	for i, c := range s.Changes {
		byClient := strings.HasPrefix(c.Actor, "uid:") || strings.HasPrefix(c.Actor, "certificate:")
		bootstrap := i == 0 && len(s.Members) > 0 && c.Index == slices.MinFunc(s.Members, byJoining).Joined
		if c.Origin == node && byClient && !bootstrap {
			list = append(list, audit.Due{What: fmt.Sprintf("revision %d by %s", c.Index, c.Who()), Index: c.Index, Time: time.UnixMilli(c.Time), Actor: c.Actor,
				Own: slices.Equal(c.Objects, []string{cib.ObjectKey(cib.KindNode, node)})})
		}
	}
	for i := range s.Fencing {
		f := &s.Fencing[i]
		x := audit.Due{Index: f.Index, Time: time.UnixMilli(f.Ended)}
		switch {
		case !f.OK:
			continue // it may have ended before any device was asked
		case f.By == "" && f.Actor != "":
			x.What, x.Actor, x.Anywhere = fmt.Sprintf("the confirmation by %s that %s is down", f.Actor, f.Target), f.Actor, true
		case f.By == node && f.Device != "" && f.Device != "watchdog": // to wait for a watchdog runs nothing
			x.What, x.Target, x.Began = fmt.Sprintf("the fencing of %s by %s", f.Target, f.Device), f.Target, time.UnixMilli(f.Started)
		default:
			continue
		}
		list = append(list, x)
	}
	return slices.DeleteFunc(list, func(x audit.Due) bool { return x.Time.Before(since) })
}

// Lacking lists what the answers of the members show to have no record, with the node that should have it. What any of
// them may have recorded is lacking only if all have answered, and all that were members then still are.
func Lacking(s *command.State, answers []audit.Answer) (out []string) {
	members, lacks := 0, map[uint64]int{}
	for i := range s.Members {
		if !s.Members[i].Removed {
			members++
		}
	}
	for _, a := range answers {
		if a.Keeper != "" || a.Report == nil {
			continue
		}
		for _, x := range a.Report.Missing {
			if !x.Anywhere {
				out = append(out, a.Node+" has no record of "+x.String())
				continue
			}
			lacks[x.Index]++
			gone := slices.ContainsFunc(s.Members, func(m command.Member) bool { return m.Removed && m.Joined < x.Index })
			if lacks[x.Index] == members && !gone {
				out = append(out, "no node has a record of "+x.String())
			}
		}
	}
	return out
}
