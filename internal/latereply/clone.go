package latereply

import (
	"slices"

	"github.com/murmurate/murmurate/internal/durable"
	"github.com/murmurate/murmurate/limiter"
)

// Clone copies a call whose memory is about to be reused.
func Clone(call *limiter.Call) *limiter.Call { return new(Buffer).Copy(call) }

// Buffer is the memory for the copy of a call. The zero value is ready for use.
type Buffer struct {
	call   limiter.Call
	stamp  durable.Stamp
	limits []limiter.Limit
}

// Copy returns a deep copy of call, which is valid until the next Copy. The copy of an Update has
// its own operations, so deciding it does not answer the original. A Program is shared.
func (b *Buffer) Copy(call *limiter.Call) *limiter.Call {
	charges := b.call.Charges[:0]
	charges = append(charges, call.Charges...)
	b.limits = slices.Grow(b.limits[:0], len(charges))
	for i, c := range charges {
		b.limits = append(b.limits, *c.Limit)
		charges[i].Limit = &b.limits[i]
		if e := c.Escalation; e != nil {
			charges[i].Escalation = &limiter.Escalation{Then: slices.Clone(e.Then), ForgetAfter: e.ForgetAfter}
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
