package transport

import (
	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/limiter"
)

// lookahead goes through a frameCalls ahead of whoever decides them. It judges nothing.
type lookahead struct {
	frame    codec.Reader
	prefetch func(limiter.Subject, uint64) // may be nil
}

// advance tells of the first counter of the next n calls, as far as those are takes
// without a receipt.
func (l *lookahead) advance(n int) {
	for ; n > 0 && l.prefetch != nil && len(l.frame.Rest) > 0; n-- {
		e, _ := nextEntry(&l.frame) // a bad one is empty, and the last
		d := codec.Reader{Rest: e.call}
		op := limiter.Op(d.Uint8() &^ (flagCooldowns | flagConserve | flagLoan))
		subject, _, tag := limiter.Subject{Hi: d.Uint64(), Lo: d.Uint64()}, d.Uint8(), d.Uint64()
		if op == limiter.Take && !d.Bad {
			l.prefetch(subject, tag)
		}
	}
}
