package waiter

import (
	"context"
	"hash/maphash"
	"math"
	"time"

	"github.com/murmurate/murmurate/internal/limits/properties/algos"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// limitsID identifies the limits of a request. The callers in one queue can have different ones, through their tiers.
type limitsID uint64

// demand is what one caller needs. The zero value is that of a caller who is neither counted nor turned away.
type demand struct {
	limits limitsID
	// units is the least that the caller costs in a limit that counts requests.
	units int64
	// deadline is zero if the caller has none.
	deadline time.Time
	// counted is set once units is part of its forecast's sum.
	counted bool
}

// maxUnits bounds the units of one caller, so that their sum cannot overflow.
const maxUnits = 1 << 32

// demandOf returns the demand of a request with the given policies.
func demandOf(ctx context.Context, r *policy.Request, applied []policy.Applied) (d demand) {
	if r.Peek || r.ID != "" { // a repeated ID is admitted without a charge
		return demand{}
	}
	var limits maphash.Hash
	limits.SetSeed(hashSeed)
	units := int64(math.MaxInt64)
	for i := range applied {
		for _, c := range applied[i].Charges(make([]limiter.Charge, 0, 8)) {
			maphash.WriteComparable(&limits, [...]int64{int64(c.Tag), c.Limit.Count, c.Limit.Burst})
			if c.Limit.Unit == limiter.Requests && c.Limit.Algorithm != limiter.Concurrency {
				units = min(units, c.Cost)
			}
		}
	}
	if units > maxUnits { // also if no limit counts requests
		return demand{}
	}
	deadline, _ := ctx.Deadline()
	return demand{limits: limitsID(limits.Sum64()), units: units, deadline: deadline}
}

// forecast tells how soon the callers in a queue that have the same limits can be served at the earliest.
//
// It rests on the answers to the head, and not on a newcomer's own peek. A peek can be answered before or
// after the head is charged, so it would count the head twice or not at all.
type forecast struct {
	// limits is the latest answer, to a call that was made at asked. It is nil before the first.
	limits []policy.LimitResult
	asked  time.Time
	// units is the sum of the counted demands, none of which that answer includes.
	units int64
	// tickets counts the demands that belong to the forecast, whether they are counted or not.
	tickets int
}

func (t *ticket) forecastLocked() *forecast { return t.queue.forecasts[t.demand.limits] }

func (t *ticket) joinForecastLocked() {
	if t.demand.units == 0 {
		return
	}
	f := t.forecastLocked()
	if f == nil {
		if t.queue.forecasts == nil {
			t.queue.forecasts = make(map[limitsID]*forecast)
		}
		f = new(forecast)
		t.queue.forecasts[t.demand.limits] = f
	}
	f.tickets++
	if f.limits != nil {
		t.countOrTurnAwayLocked(f)
	}
}

func (t *ticket) leaveForecastLocked() {
	if t.demand.units == 0 {
		return
	}
	f := t.forecastLocked()
	if t.demand.counted {
		f.units -= t.demand.units
	}
	f.tickets--
	if f.tickets == 0 {
		delete(t.queue.forecasts, t.demand.limits)
	}
	t.demand = demand{}
}

// countOrTurnAwayLocked adds t to f, unless those before it leave it no turn before its deadline.
// The head is never turned away, because it gets a fresh answer of its own.
func (t *ticket) countOrTurnAwayLocked(f *forecast) {
	if !t.demand.deadline.IsZero() && !t.isHeadLocked() {
		turn := f.asked.Add(f.wait(f.units + t.demand.units))
		if turn.After(t.demand.deadline) {
			t.stepOutLocked()
			t.called <- deadlineErr(time.Until(turn))
			return
		}
	}
	f.units += t.demand.units
	t.demand.counted = true
}

// noteAnswer updates the forecast with the answer d to t's check, which was made at asked.
func (t *ticket) noteAnswer(d *policy.Decision, asked time.Time) {
	t.queues.mu.Lock()
	defer t.queues.mu.Unlock()
	if t.demand.units == 0 || !d.Source.Whole() || len(d.Limits) == 0 {
		return
	}
	f, limits := t.forecastLocked(), t.demand.limits
	isFirst := f.limits == nil
	f.limits = append(f.limits[:0], d.Limits...)
	f.asked = asked
	if d.Allowed {
		t.leaveForecastLocked() // the answer includes its cost
	}

	// Those who came before the first answer have not been judged.
	for e := t.queue.line.Front(); isFirst && e != nil; {
		waiting := e.Value.(*ticket)
		e = e.Next() // before waiting can be removed
		if waiting.demand.units > 0 && waiting.demand.limits == limits {
			waiting.countOrTurnAwayLocked(f)
		}
	}
}

// fitsForecast reports whether the head's latest answer is that of one limit, which can hold t's cost and is not paused.
func (t *ticket) fitsForecast() bool {
	t.queues.mu.Lock()
	defer t.queues.mu.Unlock()
	if !t.demand.counted {
		return false
	}
	limits := t.forecastLocked().limits
	return len(limits) == 1 && t.demand.units <= limits[0].Capacity && !limits[0].Cooling
}

// wait returns the least time after f.asked in which the limits can admit that many more units.
func (f *forecast) wait(units int64) (longest time.Duration) {
	for i := range f.limits {
		longest = max(longest, leastWait(&f.limits[i], units))
	}
	return longest
}

// leastWait is forecast.wait for one limit. It returns 0 if the result does not tell.
func leastWait(l *policy.LimitResult, units int64) time.Duration {
	mayNotDeny := l.Shadow || l.Soft || l.Details != nil // it may spill to another limit
	if mayNotDeny || l.Unit != limiter.Requests || l.Limit <= 0 || l.Cooling || l.ResetAfter < 0 {
		return 0
	}

	lacking := units - l.Remaining
	switch algorithm := algos.Of(l.Algorithm); {
	case algorithm.Queues:
		return l.ResetAfter + refillTime(l, units-1) // the last unit starts when all before it have drained
	case lacking <= 0:
		return 0
	case algorithm.Bucket:
		return l.NextUnit + refillTime(l, lacking-1)
	case l.Algorithm == limiter.SlidingLog:
		// Each unit is free again a period after its use. Of the units in use now, the answer tells only
		// when the first and the last are freed.
		periods, position := (units-1)/l.Limit, (units-1)%l.Limit+1
		wait := refillTime(l, periods*l.Limit)
		if position == l.Limit && position > l.Remaining {
			return wait + l.ResetAfter
		}
		if position > l.Remaining {
			return wait + l.NextUnit
		}
		return wait
	case l.Algorithm == limiter.FixedWindow && l.Window <= time.Hour: // days and months differ in length
		laterWindows := (lacking - 1) / l.Limit
		return l.ResetAfter + refillTime(l, laterWindows*l.Limit)
	}
	return 0
}
