package transport

import "github.com/murmurate/murmurate/limiter"

// lookahead goes through a frameCalls ahead of whoever decides them. It judges nothing.
type lookahead struct {
	frame    decoder
	prefetch func(limiter.Subject, uint64) // may be nil
}

// advance tells of the first counter of the next n calls, as far as those are takes
// without a receipt.
func (l *lookahead) advance(n int) {
	for ; n > 0 && l.prefetch != nil && len(l.frame.rest) > 0; n-- {
		e, _ := nextEntry(&l.frame) // a bad one is empty, and the last
		d := decoder{rest: e.call}
		op := limiter.Op(d.uint8() &^ (flagCooldowns | flagConserve | flagLoan))
		subject, _, tag := limiter.Subject{Hi: d.uint64(), Lo: d.uint64()}, d.uint8(), d.uint64()
		if op == limiter.Take && !d.bad {
			l.prefetch(subject, tag)
		}
	}
}
