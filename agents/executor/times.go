package executor

import (
	"fmt"
	"hash/fnv"
	"math"
	"time"

	"github.com/quorate/quorate/membership/identity"
)

func hash(k monitorKey) uint64 {
	h := fnv.New64a()
	fmt.Fprintf(h, "%s\x00%s\x00%d", k.resource, k.operation, k.interval)
	return h.Sum64()
}

// firstDue chooses the second run of a monitor, from which on the runs are an interval apart. It comes half to
// one interval after the first, spread by name, since many monitors start together when a cluster starts.
func (c *Core) firstDue(now identity.Instant, m *monitor, j *job) identity.Instant {
	base := j.started
	if m.aligned {
		base = max(j.queued, j.after)
		base = later(base, m.key.interval)
	} else {
		half := m.key.interval / 2
		base = later(base, half+time.Duration(1+hash(m.key)%uint64(max(1, m.key.interval-half))))
	}
	return nextOnGrid(base, m.key.interval, now)
}

// nextOnGrid returns the first of base, base+interval, ... which is after now, or base itself.
func nextOnGrid(base identity.Instant, interval time.Duration, now identity.Instant) identity.Instant {
	if base > now {
		return base
	}
	missed := (int64(now) - int64(base)) / int64(interval)
	return later(base, time.Duration(missed+1)*interval)
}

func later(t identity.Instant, d time.Duration) identity.Instant {
	if int64(t) > math.MaxInt64-1-int64(d) {
		return never - 1
	}
	return t + identity.Instant(d)
}
