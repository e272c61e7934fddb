package cluster

import (
	"slices"

	"github.com/murmurate/murmurate/limiter"
)

// Signal sends on ch, which has a buffer of one, unless it is full.
func Signal(ch chan struct{}) {
	select {
	case ch <- struct{}{}:
	default:
	}
}

// Denied reports whether r is a denial.
func Denied(r limiter.Result) bool { return !r.Allowed }

// Charged reports whether a call with these results has taken units or slots.
func Charged(call *limiter.Call, results []limiter.Result) bool {
	return call.Op.Properties().Charges && !results[0].Repeated && !slices.ContainsFunc(results, Denied)
}

// Durable reports whether the ledger decides call: it uses the counter of a durable limit, or is an adjustment.
func Durable(call *limiter.Call) bool {
	for i := range call.Charges {
		if c := &call.Charges[i]; c.Limit.Durable && !c.CooldownOnly {
			return true
		}
	}
	return call.Op == limiter.Adjust
}
