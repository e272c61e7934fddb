package httpapi

import (
	"sync/atomic"

	"github.com/murmurate/murmurate/policy"
)

// setCache caches a value that is computed from a policy set. It is safe for concurrent use,
// and the zero value is empty.
type setCache[T any] struct {
	last atomic.Pointer[setCacheEntry[T]]
}

type setCacheEntry[T any] struct {
	set   *policy.Set
	value T
}

// get returns compute(set), and calls compute only if the set has changed.
func (c *setCache[T]) get(set *policy.Set, compute func(*policy.Set) T) T {
	entry := c.last.Load()
	if entry == nil || entry.set != set {
		entry = &setCacheEntry[T]{set, compute(set)}
		c.last.Store(entry)
	}
	return entry.value
}
