package policy

import (
	"slices"

	"github.com/murmurate/murmurate/limiter"
)

// This file records what middleware has charged one request, so that middleware on both an
// application and a route does not charge a counter twice.
//
// Each middleware gives its check a [ChargeRecord] with the charges of the enclosing ones. The node
// deducts those from the check, and adds what it has charged. Middleware in another process
// passes the record on as text. That text is not signed: whoever could forge it could as well
// leave out the check.

// ChargedCounter is what one check has charged to one counter.
type ChargedCounter struct {
	Policy string
	// Subject and Tag identify the counter.
	Subject limiter.Subject
	Tag     uint64
	// Units is what the check has charged.
	Units int64
	// Usage is what the counter held after the check, from all requests.
	Usage int64
	// Receipt is the check's receipt, or "".
	Receipt string
}

// ChargeRecord holds the charges of one request. The zero value is empty.
type ChargeRecord struct {
	// Enclosing are the charges of the enclosing middleware, outermost first.
	Enclosing []ChargedCounter
	// Own are those of this middleware's check, once that has admitted the request.
	Own []ChargedCounter
}

// ChargeKeeper is implemented by the Attributes of middleware.
type ChargeKeeper interface {
	// Charged returns the request's record, or nil if it keeps none.
	Charged() *ChargeRecord
}

// ChargeRecordOf returns the record that attributes keep, or nil.
func ChargeRecordOf(attributes any) *ChargeRecord {
	if keeper, ok := attributes.(ChargeKeeper); ok {
		return keeper.Charged()
	}
	return nil
}

// IsNested reports whether enclosing middleware has charged the request. r may be nil.
func (r *ChargeRecord) IsNested() bool { return r != nil && len(r.Enclosing) > 0 }

// All returns the charges to pass to the next middleware.
func (r *ChargeRecord) All() []ChargedCounter { return slices.Concat(r.Enclosing, r.Own) }

// ChargedTotal is what all enclosing middleware has charged to one counter.
type ChargedTotal struct {
	// Checked is set if any of them has used the counter, even at a cost of 0.
	Checked bool
	Units   int64
	// Usage is that of the latest check.
	Usage int64
	// Estimated is set if a receipt will be settled for the counter.
	Estimated bool
}

// Total adds up the enclosing charges of a counter.
func (r *ChargeRecord) Total(subject limiter.Subject, tag uint64) ChargedTotal {
	var total ChargedTotal
	for i := range r.Enclosing {
		if c := &r.Enclosing[i]; c.Subject == subject && c.Tag == tag {
			total.Checked = true
			total.Units += c.Units
			total.Usage = c.Usage
			total.Estimated = total.Estimated || c.Receipt != ""
		}
	}
	return total
}

// Refunded records that a receipt's charges for subject have been refunded.
func (r *ChargeRecord) Refunded(receipt string, subject limiter.Subject) {
	for i := range r.Enclosing {
		if c := &r.Enclosing[i]; c.Subject == subject && c.Receipt == receipt {
			c.Units = 0
			c.Receipt = ""
		}
	}
}

// HasPolicy reports whether enclosing middleware has charged the named policy, under any key.
func (r *ChargeRecord) HasPolicy(name string) bool {
	return slices.ContainsFunc(r.Enclosing, func(c ChargedCounter) bool { return c.Policy == name })
}

// Repeats reports whether this check has used a counter of the named policy that enclosing
// middleware has used too.
func (r *ChargeRecord) Repeats(policy string) bool {
	return slices.ContainsFunc(r.Own, func(c ChargedCounter) bool { return c.Policy == policy && r.Total(c.Subject, c.Tag).Checked })
}
