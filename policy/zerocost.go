package policy

import (
	"context"
)

// This file has the rule for a check of 0 units: it reports whether a check of one unit would pass, and
// charges nothing. Its decision has no cost and no delay.
//
// A Request cannot say that by itself, because a Cost of 0 means the policy's cost.

// DecideUnits has decide answer r at a cost of units, which may be 0.
func DecideUnits(ctx context.Context, decide func(context.Context, Request) (Decision, error), r Request, units int64) (Decision, error) {
	if units != 0 {
		r.Cost = units
		return decide(ctx, r)
	}
	PrepareZeroCost(&r)
	d, err := decide(ctx, r)
	FinishZeroCost(&d)
	return d, err
}

// PrepareZeroCost makes r a check of 0 units. Pass its decision to [FinishZeroCost].
func PrepareZeroCost(r *Request) {
	r.Peek = true
	r.Cost = 1
}

// FinishZeroCost completes the decision of a check of 0 units.
func FinishZeroCost(d *Decision) {
	d.Cost = 0
	d.Delay = 0
}
