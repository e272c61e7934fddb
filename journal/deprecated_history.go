package journal

import (
	"bytes"
	"maps"
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/cluster/ledger"
	"github.com/murmurate/murmurate/journal/internal/wal"
	"github.com/murmurate/murmurate/limiter"
)

// retire adds a history record of the window r to edits, so that the window can be
// restored if the clock turns out to be wrong.
func (c *Counters) retire(edits changes, r counter, how ledger.Retirement) {
	if r.id.IsCallRecord() {
		return // it has no period
	}
	fields := historyFields{Uptime: c.records.journal.uptime.Load(), Retirement: how}
	record := retired{counter: r, historyFields: fields}
	edits.add(changes{historyBucket: {r.historyKey(): record.historyValue()}})
}

// retireEndedLocked adds a history record of m's ended window to edits. A window that this
// process saw from its first charge to its end needs no record.
func (c *Counters) retireEndedLocked(edits changes, id limiter.CounterID, m *mark) {
	if m.inherited && m.counted > 0 {
		c.retire(edits, counter{id: id, end: m.end, mark: m.counted}, ledger.Retirement{Clock: c.now()})
	}
}

// readOpenHistory returns the records of the history whose windows end after now.
func (c *Counters) readOpenHistory(now int64) (map[string][]byte, error) {
	j := c.records.journal
	open := make(map[string][]byte)
	hasData := false
	buckets := []string{string(counterBucket), string(historyBucket), string(runningBucket)}
	err := j.log.ReplayAll(buckets, func(r wal.Record) {
		if Bucket(r.Bucket) == runningBucket {
			if string(r.Key) == runningKey {
				c.running.load(r.Value)
			}
			return
		}
		hasData = true
		if Bucket(r.Bucket) != historyBucket {
			return
		}
		if string(r.Key) == uptimeKey {
			j.loadUptime(r.Value)
		}
		if end, ok := endOfPeriod(r.Key); ok && end > now {
			open[string(r.Key)] = bytes.Clone(r.Value) // a deletion stays nil, which decodeRetired rejects
		}
	})
	c.running.start(hasData)
	return open, err
}

// loadHistoryLocked retires the stored windows that have ended, brings back the retired
// ones that are open at now, and adds the records that say so to edits.
func (c *Counters) loadHistoryLocked(history map[string][]byte, ended map[limiter.CounterID]counter, now int64, edits changes) {
	for id, r := range ended {
		edits.add(changes{counterBucket: {counterKey(id): nil}})
		c.retire(edits, r, ledger.Retirement{Clock: now})
	}

	open := make(map[limiter.CounterID][]ledger.Period)
	for key, value := range history {
		r, ok := decodeRetired(key, value)
		if ok && !ledger.IsPrivate(r.id) {
			open[r.id] = append(open[r.id], r.period())
		}
	}

	restored := 0
	for id, periods := range open {
		stored := ended[id]
		if m := c.marks.get(id); m != nil {
			stored = counter{id: id, end: m.end, mark: m.durable}
		}
		c.choosePeriodLocked(id, stored.window(), periods, now, edits)
		retiredTooEarly := func(p ledger.Period) bool { return !p.Future }
		if slices.ContainsFunc(periods, retiredTooEarly) {
			c.marks.get(id).restored = true
			restored++
		}
	}

	c.wentBack = len(c.future)+restored > 0
	if restored > 0 {
		c.log.Warn("the clock is earlier than in a previous run; restored quota periods that had ended by that run's clock",
			"counters", restored, "now", time.Unix(0, now).UTC())
	}
}

// choosePeriodLocked applies [ledger.ChoosePeriod] to a counter.
func (c *Counters) choosePeriodLocked(id limiter.CounterID, stored limiter.Window, open []ledger.Period, now int64, edits changes) {
	current, changed := ledger.ChoosePeriod(stored, open, now)
	if current != stored {
		c.reinstateLocked(counter{id: id, end: current.End, mark: current.Used}, edits)
	}

	// Resume needs the periods that stay in the history because the clock has not reached them yet.
	others := make(map[int64]ledger.Period)
	for _, p := range open {
		others[p.End] = p
	}
	for _, p := range changed {
		others[p.End] = p
		c.retire(edits, counter{id: id, end: p.End, mark: p.Used}, p.Retirement)
	}
	for _, end := range slices.Sorted(maps.Keys(others)) {
		if p := others[end]; p.Future {
			c.future[id] = append(c.future[id], counter{id: id, end: p.End, mark: p.Used})
		}
	}
}

// reinstateLocked moves a window from the history to the counters.
func (c *Counters) reinstateLocked(r counter, edits changes) {
	c.inheritLocked(r)
	c.dropVersionLocked(r.id)
	edits.add(changes{
		counterBucket: {counterKey(r.id): r.value()},
		historyBucket: {r.historyKey(): nil},
	})
}

// Reopen brings back the stored windows that seemed to have ended at the start, and are
// open now that the clock has been set back. It skips counters that were used since.
func (c *Counters) Reopen() {
	c.mu.Lock()
	defer c.mu.Unlock()

	now := c.now()
	edits := make(changes)
	for id, r := range c.lapsed {
		if r.end > now && c.marks.get(id) == nil {
			c.reinstateLocked(r, edits)
			delete(c.lapsed, id)
		}
	}
	c.records.journal.backlog.add(edits)
}

// WentBack reports whether the clock was ahead in an earlier run. If not, [Counters.Resume] and
// [Counters.Rewind] do nothing.
func (c *Counters) WentBack() bool { return c.wentBack }

// Resume calls open with each of the counter's windows that was used while the clock was ahead
// and that ends after now, in Unix ns. The first window for which open returns true becomes the
// counter's window. open must not call methods of c.
func (c *Counters) Resume(id limiter.CounterID, now int64, open func(limiter.Window) bool) {
	if !c.wentBack {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()

	i := slices.IndexFunc(c.future[id], func(r counter) bool {
		return now < r.end && open(r.window())
	})
	if i < 0 {
		return
	}
	r := c.future[id][i]
	c.future[id] = slices.Delete(c.future[id], i, i+1)

	w := r.window()
	m := c.markOfLocked(id, w)
	m.counted = max(m.counted, w.Used)
	m.inherited = true
	c.lowerLocked(id, m, m.counted)

	c.records.journal.backlog.add(changes{
		counterBucket: {counterKey(id): r.value()},
		historyBucket: {r.historyKey(): nil},
	})
}

// Rewind protects a window that was restored from the history. Peers may bring
// back the later window that this node opened while its clock was ahead, and in
// a merge the later window wins. If that has happened in table, Rewind puts the
// restored window back, with the later one's count added.
func (c *Counters) Rewind(id limiter.CounterID, table *limiter.Table) {
	if !c.wentBack {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()

	m := c.marks.get(id)
	w := table.Window(id)

	// The counter was handed off and has come back. If it now has a later window although the
	// restored one is still open, the restored one becomes its mark again.
	if own, ok := c.handedOff[id]; ok && w.Used > 0 {
		delete(c.handedOff, id)
		if c.now() < own.End && own.End < w.End {
			m = c.markOfLocked(id, own)
			m.counted = own.Used
			m.inherited = true
			m.restored = true
			c.lowerLocked(id, m, m.counted)
		}
	}

	restoredIsOpen := m != nil && m.restored && c.now() < m.end
	if !restoredIsOpen || w.End <= m.end {
		return
	}

	// The later window can arrive more than once, but its count must be added only once.
	alreadyAdded := slices.ContainsFunc(c.future[id], func(r counter) bool { return r.end == w.End })
	if !alreadyAdded {
		later := counter{id: id, end: w.End, mark: w.Used}
		edits := make(changes)
		c.future[id] = append(c.future[id], later)
		c.retire(edits, later, ledger.Retirement{Future: true, Clock: w.End})
		c.records.journal.backlog.add(edits)
		m.counted += min(w.Used, limiter.MaxCount)
		c.lowerLocked(id, m, m.counted)
	}
	table.Rewind(id, limiter.Window{Used: m.counted, End: m.end})
}

// forgetLapsed frees the windows that Reopen could bring back. The history still has them.
func (c *Counters) forgetLapsed() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lapsed = nil
}
