package ledger

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/internal/base/uptime"
	"github.com/murmurate/murmurate/limiter"
)

// A process cannot tell whether its clock was right when it started. So when a period that it found
// on its disk seems to end, the count stays on that disk as a past Period, outside the book.
//
// If a later start is inside that period again, the count returns. Where the counter was only swept,
// any node puts it back. Where it has moved on to a later period, only the owner moves it back, in a
// record, because only an owner is sure to have the cluster's time. The later period then stays in the
// book as a future Period, until the clock reaches it.

const (
	// joinTime is how long after its start a node expects that a cluster may still correct its clock.
	joinTime = int64(time.Hour)
	// noticeTime is the running time in which an operator can notice a wrong start, and lose no closed period.
	noticeTime = 24 * time.Hour
)

// history is what a Machine knows about the clocks of earlier runs.
type history struct {
	started limiter.Instant
	// uptime is the running time until started.
	uptime uptime.Log
	// runningSince is the Wall of started, corrected by the steps of the clock since then.
	runningSince int64
	// now is the Instant.Wall of a recent step.
	now int64
	// awaitsLease is set from a start with stored entries until the node has its cluster's time.
	awaitsLease bool
	// inherited has the ends of the periods that the disk had at the start, sorted.
	inherited []int64
	// loaded collects the entries of periods until Loaded.
	loaded map[Key]Value
	// undecided lists the partitions whose holding had reopened periods at the start.
	undecided []int
	// wentBack counts the counters whose past periods are among those.
	wentBack int
	// future has the keys of each counter's future periods, except in books that are set aside.
	future map[Key][]Key
}

func (h *history) load(e Entry) {
	if h.loaded == nil {
		h.loaded = make(map[Key]Value)
	}
	if e.Units > 0 {
		h.loaded[e.Key] = e.Value
	} else {
		delete(h.loaded, e.Key)
	}
}

// indexFuture follows the change of a period's entry in a book.
func (h *history) indexFuture(key Key, old, value Value) {
	end := max(old.End, value.End) // one of the two may be absent
	counter := counterOfPeriod(key, end)
	keys := slices.DeleteFunc(h.future[counter], func(other Key) bool { return other == key })
	if value.Exists() {
		keys = append(keys, key)
	}
	if len(keys) == 0 {
		delete(h.future, counter)
		return
	}
	if h.future == nil {
		h.future = make(map[Key][]Key)
	}
	h.future[counter] = keys
}

// loadHistory gives the stored periods that are open to their holdings.
func (m *Machine) loadHistory(now limiter.Instant) {
	m.history.started = now
	m.history.uptime = m.options.Uptime.Add(0, now.Wall)
	m.history.runningSince = now.Wall
	m.history.now = now.Wall
	for key, value := range m.history.loaded {
		if value.End > now.Wall {
			m.loadPeriod(Entry{key, value})
		}
	}
	m.history.loaded = nil
	for p, h := range m.holdings {
		if h == nil {
			continue
		}
		for key, value := range h.entries.all {
			if isCounter(key) {
				m.history.inherit(value.End)
			}
		}
		if h.reopened != nil {
			m.undoSweeps(h)
			m.history.undecided = append(m.history.undecided, p)
		}
		m.history.awaitsLease = !m.options.Alone
	}
	slices.Sort(m.history.inherited)
	distinct := slices.Compact(m.history.inherited)
	m.history.inherited = slices.Clone(distinct) // frees the memory of the duplicates
}

func (h *history) inherit(end int64) {
	// Most counters share a few ends.
	const recent = 8
	firstRecent := max(len(h.inherited)-recent, 0)
	if !slices.Contains(h.inherited[firstRecent:], end) {
		h.inherited = append(h.inherited, end)
	}
}

func (m *Machine) loadPeriod(e Entry) {
	h := m.holdingOf(e.Key)
	m.history.inherit(e.End)
	if e.kind().isAside() {
		m.setInMemory(h.asideBook(), withoutAside(e.Key), e.Value)
		return
	}
	counter, period, _ := e.Period()
	past := h.reopened[counter]
	if period.Future {
		m.setInMemory(&h.storedBook, e.Key, e.Value)
	} else {
		past = append(past, period)
	}
	if h.reopened == nil {
		h.reopened = make(map[Key][]Period)
	}
	h.reopened[counter] = past // even if there are none, because the owner must consider the future ones
}

// undoSweeps puts back the counters that were swept in a period that is open again. A sweep is no
// record, so the book's version stays. If it is the present clock that is wrong, they only expire again.
func (m *Machine) undoSweeps(h *holding) {
	for counter, past := range h.reopened {
		if len(past) == 0 {
			continue
		}
		m.history.wentBack++
		if h.entries.get(counter).End <= m.history.now {
			latest := slices.MaxFunc(past, byEnd)
			m.set(&h.storedBook, counter, markValue(latest.Window))

			// That has removed the period from the list, but a peer may still bring a later one.
			h.reopened[counter] = past

			// The node may have handed off the book that had this count.
			m.noteImport(&h.storedBook, h.entries.get(counter).End)
		}
		if earliest := slices.MinFunc(past, byEnd); earliest.End < h.entries.get(counter).End {
			h.endedUntil = max(h.endedUntil, earliest.End)
		}
	}
}

// storePast writes a past period, or its deletion.
func (m *Machine) storePast(counter Key, p Period) {
	e := p.Entry(counter)
	m.disk.next.put(e.Key, e.Value)
}

// periodChanged follows the change of a counter's End in a book, including its creation and removal.
func (m *Machine) periodChanged(b *storedBook, counter Key, old, value Value) {
	if old.Units > 0 && old.End <= m.history.now {
		b.endedUntil = max(b.endedUntil, old.End)
		_, inherited := slices.BinarySearch(m.history.inherited, old.End)
		endedWhileDown := old.End <= m.history.started.Wall // it may have come from a peer's disk
		if inherited || endedWhileDown {
			m.storePast(counter, Period{old.window(), Retirement{Clock: m.history.now}})
		}
	}

	// Once the book has a past period again, its stored count must not return after a refund or a reset.
	h := m.holdings[b.partition]
	past := h.reopened[counter]
	if i := slices.IndexFunc(past, func(p Period) bool { return p.End == value.End }); i >= 0 {
		m.storePast(counter, past[i].deletion())
		h.reopened[counter] = slices.Concat(past[:i], past[i+1:])
	}
}

// markDamagedByClock marks the books as damaged that lack counts because the clock was ahead. A merge
// then keeps the counts of the other book, even if that has fewer records.
func (m *Machine) markDamagedByClock(now limiter.Instant, h *holding) {
	for b := range h.books {
		if now.Wall < b.endedUntil {
			b.endedUntil = 0
			b.version.damaged = true
			m.saveVersion(b)
		}
	}
}

// keepReopenedCounters undoes the part of a merge that would replace a counter with a past period that this node
// has too. That would drop the calls of the later period, which choosePeriods is about to add.
func (h *holding) keepReopenedCounters(merged *Book) *Book {
	if h.reopened == nil {
		return merged
	}
	result := &Book{version: merged.version, entries: merged.entries.clone()}
	for counter, past := range h.reopened {
		own := h.entries.get(counter)
		end := merged.entries.get(counter).End
		goesBack := end < own.End && slices.ContainsFunc(past, func(p Period) bool { return p.End == end })
		peerHasChosen := merged.entries.get(periodKey(counter, own.End)).Exists()
		if goesBack && !peerHasChosen {
			result.put(counter, own)
		}
	}
	return result
}

// followClock does the periodic work of the history. It reports whether now may be used to remove entries.
func (m *Machine) followClock(now limiter.Instant) (trusted bool) {
	h := &m.history
	h.now = now.Wall
	m.followSteps(now)
	if h.awaitsLease && !m.hasLease(now) {
		return false // this node's clock may be ahead, and would make live entries look expired
	}
	h.awaitsLease = false
	h.undecided = slices.DeleteFunc(h.undecided, func(p int) bool {
		m.choosePeriods(now, m.holdings[p])
		return m.holdings[p].reopened == nil
	})
	return true
}

// followSteps keeps the waits for running time right when the node takes another time from its cluster.
func (m *Machine) followSteps(now limiter.Instant) {
	ran := now.Mono - m.history.started.Mono
	before := m.history.runningSince
	m.history.runningSince = now.Wall - ran
	if before-m.history.runningSince < sweepPause {
		return
	}

	// The sweeps were scheduled by a clock that was ahead, perhaps by years.
	for _, h := range m.holdings {
		if h == nil {
			continue
		}
		for b := range h.books {
			m.sweepBy(b, atOnce)
		}
	}
}

// certainAt returns when to believe that a deadline has passed, if the data is from before this start.
// That is the deadline itself, unless a recent downtime, which a wrong clock may have made up, has brought it closer.
func (h *history) certainAt(deadline int64) int64 {
	wait := h.uptime.Wait(deadline, noticeTime)
	if wait == 0 {
		return deadline
	}
	return max(deadline, h.runningSince+int64(wait))
}

// hasLease reports whether the node has an ownership lease, and with it the time of its cluster.
func (m *Machine) hasLease(now limiter.Instant) bool {
	return m.authority != nil && m.authority.HasLease(ownership.Primary, ownership.Time(now.Mono))
}

// sweptAt returns when to remove a counter that has ended, and leaves no closed period.
func (m *Machine) sweptAt(end int64) int64 {
	h := &m.history
	if m.options.Alone || end > h.started.Wall {
		return end
	}

	// A node can hold an ownership lease on its own before it meets the others, who may yet set its clock back.
	// If it never runs for joinTime, its runs add up.
	joinedBy := max(end, h.runningSince+joinTime)
	return min(joinedBy, h.certainAt(end))
}

// choosePeriods moves the counters with reopened periods into the right one, if this node owns them.
func (m *Machine) choosePeriods(now limiter.Instant, h *holding) {
	if h.reopened == nil {
		return
	}
	d, err := m.begin(now, h.partition)
	if err != nil {
		return
	}
	reopened := h.reopened
	h.reopened = nil
	h.endedUntil = min(h.endedUntil, now.Wall)
	for counter, past := range reopened {
		d.choosePeriod(counter, past)
	}
	if len(d.changed) > 0 {
		m.forbidRollback(h.partition)
		d.publish()
	}
}

func (d *draft) choosePeriod(counter Key, past []Period) {
	stored := d.get(counter).window()
	open := d.m.futurePeriods(d.now, d.h, counter)
	for _, p := range past {
		switch {
		case p.End <= d.now.Wall: // it was this node's clock that was behind
		case p.End < stored.End:
			open = append(open, p)
		case !d.get(periodKey(counter, p.End)).Exists():
			d.m.storePast(counter, p.deletion()) // the counter is not beyond this period, so the book's count stands
		}
	}
	current, changes := resolvePeriods(stored, open, d.now.Wall)
	if current != stored {
		d.movePeriod(counter, current, changes...)
	}
}

// movePeriod makes current the period of a counter, and applies changes to its other periods.
func (d *draft) movePeriod(counter Key, current limiter.Window, changes ...Period) {
	old := d.get(counter)
	d.closePeriod(Entry{counter, old}, current.End)
	moved := Value{End: current.End, Units: current.Used, Extra: old.Extra}
	moved = moved.withFields(0, scopeOf(old)) // the reported thresholds were of another period
	d.setAndPin(counter, moved)
	for _, p := range changes {
		e := p.Entry(counter)
		if p.Future {
			d.set(e.Key, e.Value)
		} else {
			d.set(e.Key, Value{})
			d.m.storePast(counter, p)
		}
	}
}

// futurePeriods returns those of a counter that have not ended, the earliest first.
func (m *Machine) futurePeriods(now limiter.Instant, h *holding, counter Key) (periods []Period) {
	for _, key := range m.history.future[counter] {
		_, p, _ := Entry{key, h.entries.get(key)}.Period()
		if p.End > now.Wall {
			periods = append(periods, p)
		}
	}
	slices.SortFunc(periods, byEnd)
	return periods
}

// preparePeriods precedes the decision of a call. A counter that is about to open a period which it
// has used before, while a clock was wrong, resumes that. These changes are records of their own.
func (m *Machine) preparePeriods(now limiter.Instant, call *limiter.Call) {
	m.history.now = now.Wall
	if len(m.history.undecided) == 0 && len(m.history.future) == 0 {
		return
	}
	h := m.holding(m.partitionOf(call.Subject))
	m.choosePeriods(now, h)
	for _, c := range call.Charges {
		if !IsDurable(c) {
			continue
		}
		counter := c.ID(call.Subject)
		future := m.futurePeriods(now, h, counter)
		hasBegun := len(future) > 0 && future[0].End <= periodEnd(c.Limit, now.Wall)
		if !hasBegun || h.entries.get(counter).End > now.Wall {
			continue
		}
		d, err := m.begin(now, h.partition)
		if err != nil {
			return
		}
		d.movePeriod(counter, future[0].Window, future[0].deletion())
		m.forbidRollback(h.partition)
		d.publish()
	}
}

// Reopened returns the number of counters that had a past period at the start which was open again.
func (m *Machine) Reopened() int { return m.history.wentBack }
