package daemon

import (
	"sync"
	"time"
)

// maxTTLCache bounds what a lately holds; with one more it forgets all.
const maxTTLCache = 4096

// ttlCache remembers values for a while. The zero value is ready; it may be used by several goroutines.
type ttlCache[K comparable, V any] struct {
	mu    sync.Mutex
	seen  map[K]expiring[V]
	until time.Time // when the last one is forgotten
}

type expiring[V any] struct {
	value V
	until time.Time
}

func (l *ttlCache[K, V]) get(key K, now time.Time) (value V, known bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if x := l.seen[key]; now.Before(x.until) {
		return x.value, true
	}
	return value, false
}

// put remembers a value unless the key has one, and reports whether it did.
func (l *ttlCache[K, V]) put(key K, value V, now time.Time, lasts time.Duration) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.Before(l.seen[key].until) {
		return false
	}
	if l.seen == nil || len(l.seen) >= maxTTLCache {
		l.seen = map[K]expiring[V]{}
	}
	l.seen[key] = expiring[V]{value, now.Add(lasts)}
	if now.Add(lasts).After(l.until) {
		l.until = now.Add(lasts)
	}
	return true
}

func (l *ttlCache[K, V]) empty(now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return !now.Before(l.until)
}
