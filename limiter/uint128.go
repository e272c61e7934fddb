package limiter

import (
	"math"
	"math/bits"
	"time"
)

// wide is an unsigned integer of 128 bits: what a product of a count and a
// time needs. Its operations never overflow for the numbers of [terms].
type uint128 struct{ hi, lo uint64 }

// product is a x b.
func mul128(a, b uint64) uint128 {
	hi, lo := bits.Mul64(a, b)
	return uint128{hi, lo}
}

// plus is x + y.
func (x uint128) add(y uint128) uint128 {
	lo, carry := bits.Add64(x.lo, y.lo, 0)
	hi, _ := bits.Add64(x.hi, y.hi, carry)
	return uint128{hi, lo}
}

// minus is x - y, or 0 if y is larger.
func (x uint128) sub(y uint128) uint128 {
	lo, borrow := bits.Sub64(x.lo, y.lo, 0)
	hi, borrow := bits.Sub64(x.hi, y.hi, borrow)
	if borrow != 0 {
		return uint128{}
	}
	return uint128{hi, lo}
}

// exceeds reports whether x > y.
func (x uint128) exceeds(y uint128) bool {
	return x.hi > y.hi || x.hi == y.hi && x.lo > y.lo
}

// atMost is the smaller of x and y.
func (x uint128) atMost(y uint128) uint128 {
	if x.exceeds(y) {
		return y
	}
	return x
}

// zero reports whether x is 0.
func (x uint128) isZero() bool { return x.hi|x.lo == 0 }

// quoRem is x / d and what is left, both within 64 bits. A quotient that is
// wider saturates.
func (x uint128) quoRem(d uint64) (quotient, rest uint64) {
	if x.hi >= d {
		return math.MaxUint64, 0
	}
	return bits.Div64(x.hi, x.lo, d)
}

// durationUp is x / d nanoseconds, rounded up. What an int64 cannot hold is
// the longest duration, and so is x / 0 unless x is 0.
func (x uint128) durationUp(d uint64) time.Duration {
	if x.isZero() {
		return 0
	}
	quotient, rest := x.quoRem(d)
	if rest > 0 {
		quotient++ // cannot wrap: a rest means that d > 1
	}
	return time.Duration(min(quotient, math.MaxInt64))
}
