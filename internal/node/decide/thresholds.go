package decide

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/murmurate/murmurate/internal/base/latecall"
	"github.com/murmurate/murmurate/internal/node/receipt"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// eventNamespace separates the IDs of events from subjects. No policy can have this name.
const eventNamespace = "\x00event"

// eventSource identifies the counters of one call, for the events of the thresholds that it
// crosses. Their owner ensures that only one call crosses each.
type eventSource struct {
	policy  *policy.Policy // with the limits of the call
	subject limiter.Subject
	client  receipt.Client // zero if the call causes no events
}

// publishChecked sends the events of the thresholds that the calls of c have crossed.
func (e *Engine) publishChecked(c *check) {
	for _, p := range c.counted {
		if p.err != nil || p.crossed() {
			e.publish(eventSource{p.applied.Plan.Policy(), p.call.Subject, e.eventClient(p)}, p.results, p.err)
		}
	}
}

// eventClient returns what events say about the key of p. It is zero if p has no thresholds.
func (e *Engine) eventClient(p *part) (c receipt.Client) {
	hasThresholds := func(l limiter.Limit) bool { return l.NotifyAt[0] != 0 }
	if !slices.ContainsFunc(p.applied.Plan.Policy().Limits, hasThresholds) {
		return c
	}
	if c.Fingerprint = p.fingerprint; e.options.Events.wantsKeys() {
		c.Key = strings.Clone(p.applied.Key) // it may point into the caller's buffer
	}
	return c
}

// publish sends an event for each threshold that the results report. If the call has failed with
// err, it uses those of the owner's late answer, once that arrives.
func (e *Engine) publish(s eventSource, results []limiter.Result, err error) {
	if s.client == (receipt.Client{}) {
		return
	}
	if err != nil {
		if late, ok := errors.AsType[*latecall.Error](err); ok {
			late.OnFinish(func() { e.publish(s, late.Results, nil) })
		}
		return
	}
	for i := range results {
		l, r := &s.policy.Limits[i], &results[i]
		for bit, percent := range l.NotifyAt {
			if r.Crossed&(1<<bit) != 0 {
				e.options.Events.publish(e.newEvent(s, l, r, int(percent)))
			}
		}
	}
}

// newEvent returns the event for one threshold of l. Every node derives the same ID, so that a
// receiver recognizes a crossing that is reported again after a failover.
func (e *Engine) newEvent(s eventSource, l *limiter.Limit, r *limiter.Result, percent int) policy.ThresholdEvent {
	event := policy.ThresholdEvent{
		Time: e.Now(), Policy: s.policy.Name, Limit: l.Name, Shadow: s.policy.Shadow,
		Threshold: percent, Used: r.Limit - r.Remaining + r.Excess, Count: r.Limit, Unit: l.UnitLabel(),
		Fingerprint: s.client.Fingerprint.String(), Key: s.client.Key,
	}
	if l.Unit == limiter.Money {
		event.Currency = l.UnitName
	}
	event.PeriodStart, event.PeriodEnd = periodOf(l, event.Time, r.ResetAfter)
	id := e.options.Identity.Subject(eventNamespace, fmt.Sprint(s.subject.Hi, s.subject.Lo, l.Tag(), percent, r.Limit, event.PeriodEnd.UnixMilli()))
	event.ID = fmt.Sprintf("evt_%016x%016x", id.Hi, id.Lo)
	return event
}

// periodOf returns the window of l that ends about left after now, or zero times for a lifetime
// limit. The owner measured left a moment ago, so the end is rounded to where a window can end.
func periodOf(l *limiter.Limit, now time.Time, left time.Duration) (start, end time.Time) {
	if l.Calendar == limiter.Lifetime {
		return start, end
	}
	windowEnd := func(t time.Time) time.Time { return t.Add(l.WindowEnd(limiter.At(t.UnixNano()))) }
	end = now.Add(cmp.Or(left, windowEnd(now).Sub(now))).UTC()
	switch l.Align {
	case limiter.AlignCalendar:
		end = end.Round(time.Minute) // not to the calendar, because the window may have an earlier anchor
		for next := end.Add(-2 * l.Period); next.Before(end); next = windowEnd(next) {
			start = next
		}
		return start, end
	case limiter.AlignFirst:
		end = end.Round(min(time.Second, l.Period/2))
	default:
		end = windowEnd(end.Add(-l.Period / 2))
	}
	return end.Add(-l.Period), end
}
