package journal

import (
	"cmp"
	"encoding/binary"
	"slices"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// A process cannot tell whether its clock was right when it started. So a
// window that another process opened is not deleted when it seems to have
// ended: it moves to the history bucket, where a later start finds it if the
// clock is then inside that window again. Retention is measured in running
// time, which no clock step changes.
//
// A history key is the counter's key and the window's end (big-endian). The
// value is the counter's value, the uptime at which it was written
// (little-endian), and a byte that is 1 for a future window.
const (
	historyBucket Bucket = "history"
	// uptimeKey holds the hours for which nodes have run with a non-empty history.
	uptimeKey    = "uptime"
	historyHours = 7 * 24
)

// retired is a window in the history.
type retired struct {
	counter
	uptime uint64
	// future marks a window that was in use before the clock went back into an
	// earlier one. Its count has been added to that earlier window.
	future bool
}

func (r *counter) historyKey() string {
	return string(binary.BigEndian.AppendUint64([]byte(counterKey(r.id)), uint64(r.end)))
}

func decodeRetired(key string, value []byte) (r retired, ok bool) {
	if len(key) != counterKeyBytes+8 || len(value) != counterValueBytes+9 {
		return r, false
	}
	r.counter, ok = decodeCounter(key[:counterKeyBytes], value[:counterValueBytes])
	r.uptime, r.future = binary.LittleEndian.Uint64(value[counterValueBytes:]), value[len(value)-1] == 1
	return r, ok
}

// retire adds the history record of r to the changes in to.
func (c *Counters) retire(to changes, r counter, future bool) {
	value := append(binary.LittleEndian.AppendUint64(r.value(), c.uptime), 0)
	if future {
		value[len(value)-1] = 1
	}
	to.add(changes{historyBucket: {r.historyKey(): value}})
}

// retireEnded is retire for a mark whose window has ended. A window that this
// process saw from its first charge to its end needs no record.
func (c *Counters) retireEnded(to changes, id limiter.CounterID, m *mark) {
	if m.inherited && m.counted > 0 {
		c.retire(to, counter{id, m.end, m.counted}, false)
	}
}

// loadHistory brings back the retired windows that are open at now, and adds
// the records that say so to edits.
func (c *Counters) loadHistory(history map[string][]byte, now int64, edits changes) {
	open := make(map[limiter.CounterID][]counter)
	for key, value := range history {
		switch r, ok := decodeRetired(key, value); {
		case !ok || r.end <= now:
		case r.future:
			c.future[r.id] = append(c.future[r.id], r.counter)
		default:
			open[r.id] = append(open[r.id], r.counter)
		}
	}
	for id, windows := range open {
		if m := c.marks.of(id); m != nil {
			windows = slices.DeleteFunc(windows, func(r counter) bool { return r.end == m.end })
			windows = append(windows, counter{id, m.end, m.durable})
			c.marks.drop(id)
		}
		slices.SortFunc(windows, func(a, b counter) int { return cmp.Compare(a.end, b.end) })
		current := windows[0]
		for _, later := range windows[1:] {
			current.mark += min(later.mark, limiter.MaxCount)
			c.future[id] = append(c.future[id], later)
			c.retire(edits, later, true)
		}
		c.inherit(current)
		c.marks.of(id).restored = true
		edits.add(changes{
			counterBucket: {counterKey(id): current.value()},
			historyBucket: {current.historyKey(): nil},
		})
	}
	c.wentBack = len(c.future)+len(open) > 0
	if len(open) > 0 {
		c.log.Warn("the clock is earlier than in a previous run; restored quota periods that had ended by that run's clock",
			"counters", len(open), "now", time.Unix(0, now).UTC())
	}
}

// Resume offers open the windows of a counter that were used while the clock was
// further ahead and that end after now, in Unix ns. The first one that open
// accepts becomes the counter's window. open must not call the Counters.
func (c *Counters) Resume(id limiter.CounterID, now int64, open func(limiter.Window) bool) {
	if !c.wentBack {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	i := slices.IndexFunc(c.future[id], func(r counter) bool {
		return now < r.end && open(limiter.Window{Used: r.mark, End: r.end})
	})
	if i < 0 {
		return
	}
	r := c.future[id][i]
	c.future[id] = slices.Delete(c.future[id], i, i+1)
	w := limiter.Window{Used: r.mark, End: r.end}
	m := c.markOf(id, w)
	m.counted, m.inherited = max(m.counted, w.Used), true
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
	m, w := c.marks.of(id), table.Window(id)
	if own, ok := c.handedOff[id]; ok && w.Used > 0 {
		delete(c.handedOff, id)
		if c.now() < own.End && own.End < w.End {
			m = c.markOf(id, own)
			m.counted, m.inherited, m.restored = own.Used, true, true
			c.lower(id, m, m.counted)
		}
	}
	if m == nil || !m.restored || m.end <= c.now() || w.End <= m.end {
		return
	}
	if !slices.ContainsFunc(c.future[id], func(r counter) bool { return r.end == w.End }) {
		later, edits := counter{id, w.End, w.Used}, make(changes)
		c.future[id] = append(c.future[id], later)
		c.retire(edits, later, true)
		c.records.journal.backlog.add(edits)
		m.counted += min(w.Used, limiter.MaxCount)
		c.lower(id, m, m.counted)
	}
	table.Rewind(id, limiter.Window{Used: m.counted, End: m.end})
}

// ageHistory counts one hour of running time and deletes the records that have
// been kept long enough.
func (c *Counters) ageHistory(now int64) {
	history := c.records.journal.Bucket(historyBucket)
	all, err := history.All()
	if err != nil {
		c.log.Warn("cannot read ended quota periods to delete them", "error", err)
		return
	}
	if delete(all, uptimeKey); len(all) == 0 {
		return
	}
	c.mu.Lock()
	c.uptime++
	uptime := c.uptime
	c.mu.Unlock()
	edits := map[string][]byte{uptimeKey: binary.BigEndian.AppendUint64(nil, uptime)}
	for key, value := range all {
		if r, ok := decodeRetired(key, value); ok && r.uptime+historyHours < uptime && r.end <= now {
			edits[key] = nil
		}
	}
	history.PutSoon(edits)
}
