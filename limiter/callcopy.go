package limiter

import (
	"slices"
)

// CloneCall copies a call whose memory is about to be reused.
func CloneCall(call *Call) *Call { return new(CallBuffer).Copy(call) }

// CallBuffer is the memory for the copy of a call. The zero value is ready for use.
type CallBuffer struct {
	call   Call
	stamp  Stamp
	limits []Limit
}

// Copy returns a deep copy of call, which is valid until the next Copy. The copy of an Update has
// its own operations, so deciding it does not answer the original. A Program is shared.
func (b *CallBuffer) Copy(call *Call) *Call {
	charges := b.call.Charges[:0]
	charges = append(charges, call.Charges...)
	b.limits = slices.Grow(b.limits[:0], len(charges))
	for i, c := range charges {
		b.limits = append(b.limits, *c.Limit)
		charges[i].Limit = &b.limits[i]
		if e := c.Escalation; e != nil {
			charges[i].Escalation = &Escalation{Then: slices.Clone(e.Then), ForgetAfter: e.ForgetAfter}
		}
	}
	b.call = *call
	b.call.Charges = charges
	b.call.Counter = slices.Clone(call.Counter)
	if call.Stamp != nil {
		b.stamp = *call.Stamp
		b.stamp.Estimates = slices.Clone(call.Stamp.Estimates)
		b.call.Stamp = &b.stamp
	}
	return &b.call
}
