package policy

import (
	"sync/atomic"
)

// SetCache caches a value that is computed from a policy set. It is safe for concurrent use,
// and the zero value is empty.
type SetCache[T any] struct {
	last atomic.Pointer[cacheEntry[T]]
}

type cacheEntry[T any] struct {
	set   *Set
	value T
}

// Get returns compute(set), and calls compute only if the set has changed.
func (c *SetCache[T]) Get(set *Set, compute func(*Set) T) T {
	entry := c.last.Load()
	if entry == nil || entry.set != set {
		entry = &cacheEntry[T]{set, compute(set)}
		c.last.Store(entry)
	}
	return entry.value
}
