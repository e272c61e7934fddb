package limiter

import (
	"math"
	"math/bits"
	"time"
)

// uint128 is an unsigned 128-bit integer, wide enough for a count times a duration. Its
// operations cannot overflow for values within the bounds of [params].
type uint128 struct{ hi, lo uint64 }

// mul128 returns a * b.
func mul128(a, b uint64) uint128 {
	hi, lo := bits.Mul64(a, b)
	return uint128{hi, lo}
}

// add returns x + y.
func (x uint128) add(y uint128) uint128 {
	lo, carry := bits.Add64(x.lo, y.lo, 0)
	hi, _ := bits.Add64(x.hi, y.hi, carry)
	return uint128{hi, lo}
}

// sub returns x - y, or 0 if y is larger.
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
	return x.hi > y.hi || (x.hi == y.hi && x.lo > y.lo)
}

// atMost returns the smaller of x and y.
func (x uint128) atMost(y uint128) uint128 {
	if x.exceeds(y) {
		return y
	}
	return x
}

// isZero reports whether x is 0.
func (x uint128) isZero() bool { return x.hi|x.lo == 0 }

// quoRem returns the quotient and remainder of x / d. The quotient saturates at 64 bits.
func (x uint128) quoRem(d uint64) (quotient, rest uint64) {
	if x.hi >= d {
		return math.MaxUint64, 0
	}
	return bits.Div64(x.hi, x.lo, d)
}

// durationUp returns x / d nanoseconds, rounded up. It returns the longest duration on
// overflow, or if d is 0 and x is not.
func (x uint128) durationUp(d uint64) time.Duration {
	if x.isZero() {
		return 0
	}
	quotient, rest := x.quoRem(d)
	quotient = min(quotient, math.MaxInt64) // so that rounding up cannot wrap
	if rest > 0 {
		quotient++
	}
	return time.Duration(min(quotient, math.MaxInt64))
}
