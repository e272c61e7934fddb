package metrics

import (
	"sync/atomic"
	"unsafe"
)

const (
	stripeBits = 4
	stripes    = 1 << stripeBits
)

// striped holds several copies of a set of counters, so that goroutines seldom write to the
// same cache line. A copy is allocated on its first use.
type striped[T any] [stripes]atomic.Pointer[T]

// stripeIndex hashes the address of the caller's stack, which tells goroutines apart
// for the price of a multiplication. Any result is correct.
func stripeIndex() uint64 {
	var onStack byte
	const minStackBits, fibonacci = 11, 0x9e3779b97f4a7c15
	page := uint64(uintptr(unsafe.Pointer(&onStack))) >> minStackBits //nolint:gosec // the address is only hashed
	return page * fibonacci >> (64 - stripeBits)
}

// local returns the copy for the calling goroutine. Others may use it at the same time.
func (s *striped[T]) local() *T {
	stripe := &s[stripeIndex()]
	if stripe.Load() == nil {
		stripe.CompareAndSwap(nil, new(T))
	}
	return stripe.Load()
}

// all yields the copies that are in use.
func (s *striped[T]) all(yield func(*T) bool) {
	for i := range s {
		if counters := s[i].Load(); counters != nil && !yield(counters) {
			return
		}
	}
}

// counter is a single striped counter.
type counter struct{ lines striped[cacheLine] }

type cacheLine struct {
	n atomic.Uint64
	_ [56]byte
}

func (c *counter) inc() { c.lines.local().n.Add(1) }

func (c *counter) total() (n uint64) {
	for line := range c.lines.all {
		n += line.n.Load()
	}
	return n
}
