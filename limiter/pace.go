package limiter

import "math/bits"

// pace is a 16-bit summary of the limit that last charged a bucket: its count, rounded down
// to ten significant bits, and the overdrawn flag. Higher counts have higher values. Zero
// means that the count is unknown, as in a state from an earlier release.
//
// The count is stored like a floating-point number: six bits of exponent above nine bits of
// fraction, with an implied leading one. A count below 1,024 is its own pace, and a larger one
// is rounded down by less than 0.2%.
type pace uint16

const (
	// overdrawn is set if the bucket may owe more than its own limit holds, as after a settlement.
	// Without it, a debt beyond the capacity means that the limit was lowered.
	overdrawn pace = 1 << 15

	paceFraction = 9 // bits below the leading one
)

// paceOf compresses a limit's count to the 16-bit form that a bucket stores, rounding down.
func paceOf(count uint64) pace {
	shift := max(bits.Len64(count)-1-paceFraction, 0)

	// The leading one of count>>shift carries into the exponent, which becomes shift+1.
	return pace(shift<<paceFraction) + pace(count>>shift)
}

// rate returns p without the overdrawn flag.
func (p pace) rate() pace { return p &^ overdrawn }

// count is the inverse of paceOf. It returns the lowest count that compresses to p.
func (p pace) count() uint64 {
	shift := max(int(p.rate()>>paceFraction)-1, 0)
	return uint64(p.rate()-pace(shift<<paceFraction)) << shift
}

// withPace returns t with its count replaced by p, the rounded count that a bucket has stored.
// It keeps t's exact count if that rounds to p, or if p is unknown.
func (t params) withPace(p pace) params {
	if p.rate() != 0 && p.rate() != paceOf(t.count) {
		t.count = p.count()
	}
	return t
}

// withPaceIfFaster is like withPace, but never lowers the count.
func (t params) withPaceIfFaster(p pace) params {
	return t.withPace(max(p.rate(), paceOf(t.count)))
}
