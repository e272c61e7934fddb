package ledger

import (
	"errors"
	"time"

	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/limiter"
)

// Event says that a call has crossed one threshold of a limit.
type Event struct {
	Subject limiter.Subject
	// Tag is that of the limit.
	Tag                  uint64
	Percent, Used, Count int64
	// At is the time of the crossing, in Unix ns.
	At int64
	// PeriodStart and PeriodEnd are in Unix ns, and are 0 for a lifetime limit.
	PeriodStart, PeriodEnd int64
	// Label is that of the call's stamp.
	Label string
	// Done has a bit for each kind of receiver that has the event.
	Done int64
}

// AllDone is the Done of an event that no receiver needs any more.
const AllDone = 0xff

// EventsOf returns an event for each threshold that r reports. r is the result of c at the time now.
func EventsOf(subject limiter.Subject, c *limiter.Charge, r *limiter.Result, label string, now int64) (events []Event) {
	for bit, percent := range c.Limit.NotifyAt {
		if r.Crossed&(1<<bit) == 0 {
			continue
		}
		e := Event{
			Subject: subject, Tag: c.Tag, At: now, Label: label,
			Percent: int64(percent), Used: r.Limit - r.Remaining + r.Excess, Count: r.Limit,
		}
		if c.Limit.Calendar != limiter.Lifetime {
			start, end := periodOf(c.Limit, time.Unix(0, now), r.ResetAfter)
			e.PeriodStart = start.UnixNano()
			e.PeriodEnd = end.UnixNano()
		}
		events = append(events, e)
	}
	return events
}

// periodOf returns the window of l that ends about left after now. The owner may have measured left
// a moment ago, so the end is rounded to where a window can end.
func periodOf(l *limiter.Limit, now time.Time, left time.Duration) (start, end time.Time) {
	windowEnd := func(t time.Time) time.Time { return t.Add(l.WindowEnd(limiter.At(t.UnixNano()))) }
	if left == 0 {
		left = windowEnd(now).Sub(now)
	}
	end = now.Add(left).UTC()
	switch l.Align {
	case limiter.AlignCalendar:
		step := time.Minute
		if limiter.IsCycle(l.Anchor) {
			step = time.Second
		}
		end = end.Round(step) // not to the calendar, because the window may have an earlier anchor
		period := NewUsagePeriod(anchoredAt(l, end), end.UnixNano())
		return time.Unix(0, period.Start).UTC(), end
	case limiter.AlignFirst:
		end = end.Round(min(time.Second, l.Period/2))
	default:
		end = windowEnd(end.Add(-l.Period / 2))
	}
	return end.Add(-l.Period), end
}

// anchoredAt returns l with a billing day on which a window ends at end, if there is one. It differs from
// that of l if it has changed since the window opened.
func anchoredAt(l *limiter.Limit, end time.Time) *limiter.Limit {
	const lastDay = 31
	if endsPeriodAt(l, end) {
		return l
	}
	anchored := *l
	for day := 1; day <= lastDay; day++ {
		anchored.Anchor = day
		if endsPeriodAt(&anchored, end) {
			return &anchored
		}
	}
	return l
}

func endsPeriodAt(l *limiter.Limit, at time.Time) bool {
	return periodEnd(l, at.UnixNano()-1) == at.UnixNano()
}

// value returns the event's entry. That has the usage in Units, and the rest in Extra.
func (e *Event) value() Value {
	extra := appendFields(nil, e.Tag, uint64(e.Percent), uint64(e.Count))
	extra = appendFields(extra, uint64(e.At), uint64(e.PeriodStart), uint64(e.PeriodEnd), uint64(e.Done), uint64(len(e.Label)))
	return Value{End: e.At + eventLife, Units: e.Used, Extra: string(extra) + e.Label}
}

func eventOf(key Key, v Value) Event {
	f := fields{v.Extra}
	e := Event{Subject: key.Subject, Used: v.Units}
	e.Tag = f.next()
	for _, field := range []*int64{&e.Percent, &e.Count, &e.At, &e.PeriodStart, &e.PeriodEnd, &e.Done} {
		*field = int64(f.next())
	}
	e.Label = f.text()
	return e
}

// EncodeEvents returns events in the form in which nodes exchange them.
func EncodeEvents(events []Event) (encoded []byte) {
	for _, e := range events {
		encoded = appendEntry(encoded, e.Key(), e.value())
	}
	return encoded
}

// DecodeEvents decodes the result of [EncodeEvents].
func DecodeEvents(encoded []byte) (events []Event, err error) {
	r := codec.Reader{Rest: encoded}
	for len(r.Rest) > 0 {
		entry := readEntry(&r)
		if r.Bad || entry.kind() != kindEvent {
			return nil, errors.New("malformed threshold events")
		}
		events = append(events, eventOf(entry.Key, entry.Value))
	}
	return events, nil
}
