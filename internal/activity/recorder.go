package activity

import (
	"sync"
	"time"
)

// Backlog is how long a node keeps its own records for members that have not fetched them.
const Backlog = 10 * time.Minute

// Recorder keeps this node's own records. It has its own lock, so that answering a member never
// waits for a report. It is safe for concurrent use.
type Recorder struct {
	mu      sync.Mutex
	table   *Table
	totals  map[Key]uint64 // at the end of the last tick
	health  Health
	lineage Lineage
}

// NewRecorder returns a Recorder whose records begin with the tick first.
func NewRecorder(first Tick) *Recorder {
	r := &Recorder{table: NewTable(Ticks(Backlog))}
	r.table.Advance(first)
	return r
}

// Record closes the ticks before end. If the process was paused for some, the first gets the counts.
func (r *Recorder) Record(end Tick, totals map[Key]uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	first := r.table.end
	if end <= first {
		return
	}
	for key, n := range totals {
		// A total that has fallen was started again, so all of it is new.
		if before := r.totals[key]; n >= before {
			n -= before
		}
		r.table.Add(key, first, n)
	}
	r.totals = totals
	for at := max(first, end-r.table.length); at < end; at++ {
		r.table.Add(Recorded, at, 1)
	}
}

// End returns the first tick that is not closed.
func (r *Recorder) End() Tick {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.table.end
}

// SetHealth replaces the health that updates carry, and adds the recent rate of checks.
func (r *Recorder) SetHealth(h Health) {
	r.mu.Lock()
	defer r.mu.Unlock()
	t := r.table
	first := t.end - 2 // the rate is that of the last two ticks
	var checks uint64
	for _, outcome := range Outcomes {
		checks += t.Sum(t.Columns[Key{Kind: Checks, Name: outcome}], first, t.end)
	}
	if n := t.Sum(t.Columns[Recorded], first, t.end); n > 0 {
		h.ChecksPerSecond = float64(checks) / (float64(n) * TickLength.Seconds())
	}
	r.health = h
}

// SetLineage replaces the lineage that updates carry.
func (r *Recorder) SetLineage(l Lineage) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lineage = l
}

// Update returns the records from first on.
func (r *Recorder) Update(first Tick) Update {
	r.mu.Lock()
	defer r.mu.Unlock()
	return Update{Records: r.table.Since(first), Health: r.health, Lineage: r.lineage}
}
