package decide

import (
	"context"
	"math"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// addExcess sets Excess in each exhausted limit of d, which is a peek of l, unless its owner has.
//
// A result's Remaining stops at 0, so a window is read again with the highest count. That
// is the same counter, and owners of every release can answer.
func (e *Engine) addExcess(ctx context.Context, l *lookup, d *policy.Decision) {
	for i := range d.Limits {
		r := &d.Limits[i]
		limit, defined := r.Definition()
		if _, known := r.Used(); !defined || !known || r.Remaining > 0 || r.ResetAfter == 0 || r.Excess > 0 {
			continue
		}
		switch limit.Algorithm {
		case limiter.TokenBucket, limiter.LeakyBucket:
			used := math.Round(float64(r.ResetAfter) / float64(limit.Period) * float64(limit.Count))
			r.Excess = max(int64(min(used, limiter.MaxCount))-r.Capacity, 0)
			continue
		case limiter.SlidingLog:
			limit.Count = limiter.MaxLogCount
		case limiter.Concurrency:
			limit.Count = limiter.MaxHolders
		default:
			limit.Count = limiter.MaxCount
		}
		p := e.partsFor(limiter.Peek, l, []limiter.Limit{limit})[0]
		if e.send(ctx, time.Time{}, p) == nil && p.results[0].Source.Whole() && !p.results[0].Cooling {
			r.Excess = max(limit.Count-p.results[0].Remaining-r.Capacity, 0)
		}
	}
}
