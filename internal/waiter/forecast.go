package waiter

import (
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// forecast tells how soon the callers in a queue that have the same limits can be served at the earliest.
//
// It turns callers away, so unlike the [outlook] it must never be late. It rests on the answers to checks, and not on
// a newcomer's own peek. A peek can be answered before or after the head is charged, so it would count the head twice or not at all.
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
	f.uncount(&t.demand)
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
			t.refusal = deadlineErr(time.Until(turn))
			t.wake()
			return
		}
	}
	f.count(&t.demand)
}

func (f *forecast) count(d *demand) {
	if !d.counted {
		f.units += d.units
		d.counted = true
	}
}

func (f *forecast) uncount(d *demand) {
	if d.counted {
		f.units -= d.units
		d.counted = false
	}
}

// updateForecastLocked takes in the answer d to t's check, which was made at asked.
func (t *ticket) updateForecastLocked(d *policy.Decision, asked time.Time) {
	if t.demand.units == 0 || !d.Source.Whole() || len(d.Limits) == 0 {
		return
	}
	f, limits := t.forecastLocked(), t.demand.limits
	isFirst := f.limits == nil
	f.limits = append(f.limits[:0], d.Limits...)
	f.asked = asked

	// The owner may have charged the other checks in flight before this one.
	for _, other := range t.queue.checking {
		if other.demand.limits == limits {
			f.uncount(&other.demand)
		}
	}
	if d.Allowed {
		t.leaveForecastLocked() // the answer includes its cost
	} else if !isFirst {
		f.count(&t.demand)
	}

	// Those who came before the first answer have not been judged.
	for e := t.queue.line.Front(); isFirst && e != nil; {
		waiting := e.Value.(*ticket)
		e = e.Next() // before waiting can be removed
		if waiting.demand.units > 0 && waiting.demand.limits == limits && waiting.sent.IsZero() {
			waiting.countOrTurnAwayLocked(f)
		}
	}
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
	switch algorithm := l.Algorithm.Properties(); {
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
