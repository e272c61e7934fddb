package journal

import (
	"encoding/binary"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/cluster/ledger"
	"github.com/murmurate/murmurate/limiter"
)

// A process cannot tell whether its clock was right when it started. So a
// window that another process opened is not deleted when it seems to have
// ended: it moves to the history bucket, where a later start finds it if the
// clock is then inside that window again. Retention is measured in running
// time, which no clock step changes.
//
// ledger.ChoosePeriod decides which window a counter then has.
//
// A history key is the counter's key and the window's end (big-endian). The
// value is the counter's value followed by a little-endian historyFields.
const (
	historyBucket Bucket = "history"
	// uptimeKey holds the hours for which nodes have run with a non-empty history.
	uptimeKey    = "uptime"
	historyHours = 7 * 24
)

// retired is a window in the history.
type retired struct {
	counter
	historyFields
}

type historyFields struct {
	// Uptime is the value of uptimeKey when the record was written.
	Uptime uint64
	ledger.Retirement
}

// retiredOf returns the record of a counter's period.
func retiredOf(id limiter.CounterID, p ledger.Period, uptime uint64) retired {
	return retired{counter{id, p.End, p.Used}, historyFields{uptime, p.Retirement}}
}

func (r *retired) period() ledger.Period {
	return ledger.Period{Window: r.window(), Retirement: r.Retirement}
}

// historyValue returns nil, which deletes the record, if the mark is 0.
func (r *retired) historyValue() []byte {
	if r.mark == 0 {
		return nil
	}
	value, _ := binary.Append(r.value(), binary.LittleEndian, r.historyFields) // they have a fixed size
	return value
}

func (r *counter) historyKey() string {
	return string(binary.BigEndian.AppendUint64([]byte(counterKey(r.id)), uint64(r.end)))
}

func (r *counter) window() limiter.Window { return limiter.Window{Used: r.mark, End: r.end} }

func decodeRetired(key string, value []byte) (r retired, ok bool) {
	if len(key) != counterKeyBytes+8 || len(value) < counterValueBytes {
		return r, false
	}
	r.counter, ok = decodeCounter([]byte(key[:counterKeyBytes]), value[:counterValueBytes])
	_, err := binary.Decode(value[counterValueBytes:], binary.LittleEndian, &r.historyFields)
	return r, ok && err == nil
}

// retire adds a history record of the window r to the changes in to, so that the window can be
// restored if the clock turns out to be wrong.
func (c *Counters) retire(to changes, r counter, how ledger.Retirement) {
	if r.id.IsCallRecord() {
		return // it has no period
	}
	record := retired{r, historyFields{c.records.journal.uptime.Load(), how}}
	to.add(changes{historyBucket: {r.historyKey(): record.historyValue()}})
}

// retireEnded adds a history record of m's ended window to the changes in to. A window that this
// process saw from its first charge to its end needs no record.
func (c *Counters) retireEnded(to changes, id limiter.CounterID, m *mark) {
	if m.inherited && m.counted > 0 {
		c.retire(to, counter{id, m.end, m.counted}, ledger.Retirement{Clock: c.now()})
	}
}

// loadHistory retires the stored windows that have ended, brings back the retired
// ones that are open at now, and adds the records that say so to edits.
func (c *Counters) loadHistory(history map[string][]byte, ended map[limiter.CounterID]counter, now int64, edits changes) {
	for id, r := range ended {
		edits.add(changes{counterBucket: {counterKey(id): nil}})
		c.retire(edits, r, ledger.Retirement{Clock: now})
	}
	open := make(map[limiter.CounterID][]ledger.Period)
	for key, value := range history {
		r, ok := decodeRetired(key, value)
		if ok && r.end > now && !ledger.IsPrivate(r.id) {
			open[r.id] = append(open[r.id], r.period())
		}
	}
	restored := 0
	for id, periods := range open {
		stored := ended[id]
		if m := c.marks.get(id); m != nil {
			stored = counter{id, m.end, m.durable}
		}
		c.choosePeriod(id, stored.window(), periods, now, edits)
		if slices.ContainsFunc(periods, func(p ledger.Period) bool { return !p.Future }) {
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

// choosePeriod applies [ledger.ChoosePeriod] to a counter.
func (c *Counters) choosePeriod(id limiter.CounterID, stored limiter.Window, open []ledger.Period, now int64, edits changes) {
	current, changed := ledger.ChoosePeriod(stored, open, now)
	if current != stored {
		c.reinstate(counter{id, current.End, current.Used}, edits)
	}
	others := make(map[int64]ledger.Period)
	for _, p := range open {
		others[p.End] = p
	}
	for _, p := range changed {
		others[p.End] = p
		c.retire(edits, counter{id, p.End, p.Used}, p.Retirement)
	}
	for _, end := range slices.Sorted(maps.Keys(others)) {
		if p := others[end]; p.Future {
			c.future[id] = append(c.future[id], counter{id, p.End, p.Used})
		}
	}
}

// reinstate moves a window from the history to the counters.
func (c *Counters) reinstate(r counter, edits changes) {
	c.inherit(r)
	c.dropVersion(r.id)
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
			c.reinstate(r, edits)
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
	m := c.markOf(id, w)
	m.counted = max(m.counted, w.Used)
	m.inherited = true
	c.lower(id, m, m.counted)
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
	if own, ok := c.handedOff[id]; ok && w.Used > 0 {
		delete(c.handedOff, id)
		if c.now() < own.End && own.End < w.End {
			m = c.markOf(id, own)
			m.counted = own.Used
			m.inherited = true
			m.restored = true
			c.lower(id, m, m.counted)
		}
	}
	if m == nil || !m.restored || m.end <= c.now() || w.End <= m.end {
		return
	}
	if !slices.ContainsFunc(c.future[id], func(r counter) bool { return r.end == w.End }) {
		later := counter{id, w.End, w.Used}
		edits := make(changes)
		c.future[id] = append(c.future[id], later)
		c.retire(edits, later, ledger.Retirement{Future: true, Clock: w.End})
		c.records.journal.backlog.add(edits)
		m.counted += min(w.Used, limiter.MaxCount)
		c.lower(id, m, m.counted)
	}
	table.Rewind(id, limiter.Window{Used: m.counted, End: m.end})
}

// ageHistory is called once an hour.
func (c *Counters) ageHistory(now int64) {
	c.mu.Lock()
	c.lapsed = nil
	c.mu.Unlock()
	c.records.journal.ageHistory(now, c.log)
}

// loadUptime takes in the value of uptimeKey.
func (j *Journal) loadUptime(hours []byte) {
	if len(hours) == 8 {
		j.uptime.Store(binary.BigEndian.Uint64(hours))
	}
}

// ageHistory counts one hour of running time and deletes the records that have
// been kept long enough.
func (j *Journal) ageHistory(now int64, log *slog.Logger) {
	history := j.Bucket(historyBucket)
	all, err := history.All()
	if err != nil {
		log.Warn("cannot read ended quota periods to delete them", "error", err)
		return
	}
	delete(all, uptimeKey)
	if len(all) == 0 {
		return
	}
	uptime := j.uptime.Add(1)
	edits := map[string][]byte{uptimeKey: binary.BigEndian.AppendUint64(nil, uptime)}
	for key, value := range all {
		if r, ok := decodeRetired(key, value); ok && r.Uptime+historyHours < uptime && r.end <= now {
			edits[key] = nil
		}
	}
	history.PutSoon(edits)
}
