package decide

import (
	"context"
	"math"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// addExcess sets Excess, the usage beyond the limit, in each exhausted limit of d for which the owner
// has not reported it. d is the decision of a peek at l.
//
// A result's Remaining stops at 0, so a window is read again with the highest count. That
// is the same counter.
func (e *Engine) addExcess(ctx context.Context, l *lookup, d *policy.Decision) {
	for i := range d.Limits {
		r := &d.Limits[i]
		limit, defined := r.Definition()
		_, known := r.Used()
		exhausted := r.Remaining <= 0 && r.ResetAfter != 0
		if !defined || !known || !exhausted || r.Excess > 0 {
			continue
		}

		switch {
		case limit.Algorithm.Properties().Bucket:
			// A bucket needs no second peek, because the time until it is full shows its usage.
			used := math.Round(float64(r.ResetAfter) / float64(limit.Period) * float64(limit.Count))
			r.Excess = max(int64(min(used, limiter.MaxCount))-r.Capacity, 0)
			continue
		case limit.Algorithm == limiter.Concurrency:
			limit.Count = limiter.MaxHolders
		default:
			limit.Count = limiter.MaxCount
		}

		p := e.partsFor(limiter.Peek, l, []limiter.Limit{limit})[0]
		err := e.send(ctx, time.Time{}, p)
		result := &p.results[0]
		if err == nil && result.Source.Whole() && !result.Cooling {
			used := result.Limit - result.Remaining
			r.Excess = max(used-r.Capacity, 0)
		}
	}
}
