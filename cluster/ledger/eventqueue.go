package ledger

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// An event's entry is part of the record of the call that crossed the threshold. It stays until the
// owner learns that the event was delivered.

const (
	// eventLife is how long an event waits for a node that can deliver it.
	eventLife = int64(7 * 24 * time.Hour)
	// The pause until an undelivered event is due again doubles from minEventPause to maxEventPause.
	minEventPause = int64(time.Second)
	maxEventPause = int64(30 * time.Second)
	// Beyond these numbers of entries, only the node that received the call has the event.
	maxEvents          = 100_000
	maxPartitionEvents = 10_000
)

// eventQueue indexes the events of all books that are not set aside.
type eventQueue struct {
	byPartition map[int]map[Key]eventSchedule
	count       int
}

// eventSchedule says when an event is due. The zero value means at once.
type eventSchedule struct {
	// takenAt is the Instant.Mono at which it was last due.
	takenAt, pause int64
}

// update follows a change that has added 1, 0 or -1 entries.
func (q *eventQueue) update(p int, key Key, added int) {
	q.count += added
	if added < 0 {
		delete(q.byPartition[p], key)
		if len(q.byPartition[p]) == 0 {
			delete(q.byPartition, p)
		}
		return
	}
	if q.byPartition == nil {
		q.byPartition = make(map[int]map[Key]eventSchedule)
	}
	if q.byPartition[p] == nil {
		q.byPartition[p] = make(map[Key]eventSchedule)
	}
	q.byPartition[p][key] = eventSchedule{}
}

// recordEvents adds the thresholds that the call has crossed to its record.
func (d *draft) recordEvents() {
	if d.stamp.Label == "" {
		return
	}
	op := d.call.Op
	reconciled := d.isReconciled() && (op.Properties().Charges || op == limiter.Settle)
	for i, c := range d.durableCharges {
		result := d.results[i]
		if reconciled && d.hasRoomForEvents() {
			result = d.reportReconciled(c)
		}
		if result.Crossed == 0 || !d.hasRoomForEvents() {
			continue
		}
		info, hasInfo := periodInfoOf(d.live(c.ID(d.call.Subject)))
		onCalendar := hasInfo && info.End != never && c.Limit.Align == limiter.AlignCalendar
		for _, e := range EventsOf(d.call.Subject, c, &result, d.stamp.Label, d.now.Wall) {
			// After a change of the billing day, only the counter knows its period.
			if onCalendar && (e.PeriodStart != info.Start || e.PeriodEnd != info.End) {
				e.PeriodStart = info.Start
				e.PeriodEnd = info.End
				d.results[i].Irregular = true
			}
			d.set(e.Key(), e.value())
		}
	}
}

func (d *draft) hasRoomForEvents() bool {
	q := &d.m.events
	return q.count < maxEvents && len(q.byPartition[d.h.partition]) < maxPartitionEvents
}

// reportReconciled returns a result with the thresholds that a share's usage has crossed. The table
// leaves those to the key's next call, which may never come, so this makes one that settles no units.
func (d *draft) reportReconciled(c *limiter.Charge) limiter.Result {
	call := limiter.Call{
		Op: limiter.Settle, Subject: d.call.Subject, Receipt: limiter.ReceiptID{Lo: 1},
		Charges: []limiter.Charge{{Limit: c.Limit, Tag: c.Tag, Origin: c.Origin, Group: c.Group}},
	}
	key := c.ID(call.Subject)
	results := make([]limiter.Result, 1)
	changes := []limiter.DurableChange{{DurableCounter: counterOf(d.h.counter(key))}}
	if err := d.m.options.Table.DoPinned(d.now, &call, results, limiter.AnonymousAttempt, changes); err != nil {
		return limiter.Result{} // a handoff has begun
	}
	d.setCounter(c, changes[0], nil)
	return results[0]
}

// EventPartitions returns the partitions of which the node has events, as their owner or not.
func (m *Machine) EventPartitions() []int { return slices.Sorted(maps.Keys(m.events.byPartition)) }

// TakeDueEvents returns the undelivered events of a partition that are due, if this node owns it.
// They may be sent once stored has finished without an error. Each is due again after a pause.
func (m *Machine) TakeDueEvents(now limiter.Instant, p int) (due []Event, stored *Pending) {
	d, err := m.begin(now, p)
	if err != nil {
		return nil, nil
	}
	schedules := m.events.byPartition[p]
	for key, s := range schedules {
		isPaused := s.pause > 0 && now.Mono-s.takenAt < s.pause
		// An event must not be sent while its call can be rolled back, because the threshold would not be crossed.
		if isPaused || !d.live(key).Exists() || d.mayRollBack(key) {
			continue
		}
		pause := max(2*s.pause, minEventPause)
		schedules[key] = eventSchedule{takenAt: now.Mono, pause: min(pause, maxEventPause)}
		due = append(due, eventOf(key, d.get(key)))
	}
	if len(due) == 0 {
		return nil, nil
	}
	slices.SortFunc(due, func(a, b Event) int { return cmp.Or(cmp.Compare(a.At, b.At), cmp.Compare(a.Percent, b.Percent)) })

	// A call that failed and could not be rolled back no longer waits, but may not be stored either.
	d.publish()
	return due, d.await()
}

// mayRollBack reports whether the call that made an entry is still waiting for its record.
func (d *draft) mayRollBack(key Key) bool {
	return slices.ContainsFunc(d.m.waiting[d.h.partition], func(c *Pending) bool {
		return slices.ContainsFunc(c.replaced, func(e Entry) bool { return e.Key == key })
	})
}

// ConfirmEvent records e.Done if this node owns the event, and deletes an event that is all done. Nothing
// waits for that record: if it is lost, the event is only repeated. It prevents no rollback.
func (m *Machine) ConfirmEvent(now limiter.Instant, e Event) {
	key := e.Key()
	d, err := m.begin(now, m.partitionOf(key.Subject))
	if err != nil || !d.get(key).Exists() {
		return
	}
	stored := eventOf(key, d.get(key))
	stored.Done |= e.Done
	if stored.Done == AllDone {
		d.set(key, Value{})
	} else {
		d.set(key, stored.value())
	}
	d.publish()
}
