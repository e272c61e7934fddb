package transport

import (
	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/limiter"
)

// callsPerPrefetch is how many calls are prefetched in one loop. Their cache misses overlap only
// if no lock is taken between them.
const callsPerPrefetch = 32

// lookahead scans a frameCalls ahead of the handler to prefetch counters. It does not validate
// the calls.
type lookahead struct {
	frame    codec.Reader
	prefetch func(limiter.Subject, uint64) // may be nil
}

// advance moves over the next n calls, and prefetches the first counter of each Take that has no
// receipt.
func (l *lookahead) advance(n int) {
	for ; n > 0 && l.prefetch != nil && len(l.frame.Rest) > 0; n-- {
		e, _ := nextEntry(&l.frame) // a malformed entry is empty and ends the frame
		d := codec.Reader{Rest: e.call}
		op := limiter.Op(d.Uint8() &^ (flagCooldowns | flagConserve | flagLoan))
		subject := limiter.Subject{Hi: d.Uint64(), Lo: d.Uint64()}
		_ = d.Uint8()
		tag := d.Uint64()
		if op == limiter.Take && !d.Bad {
			l.prefetch(subject, tag)
		}
	}
}
