package dashboard

import (
	"sync"
	"time"

	"github.com/murmurate/murmurate/internal/monitor/metrics"
)

// backlog is how long a node keeps its own records for members that have not fetched them.
const backlog = 10 * time.Minute

// recorder keeps this node's own records. It has its own lock, so that answering a member never
// waits for a report. It is safe for concurrent use.
type recorder struct {
	mu      sync.Mutex
	table   *table
	totals  map[metrics.Key]uint64 // at the end of the last tick
	health  health
	lineage lineage
}

func newRecorder(first tick) *recorder {
	r := &recorder{table: newTable(ticks(backlog))}
	r.table.advance(first)
	return r
}

// record closes the ticks before end. If the process was paused for some, the first gets the counts.
func (r *recorder) record(end tick, totals map[metrics.Key]uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	first := r.table.end
	if end <= first {
		return
	}
	for key, n := range totals {
		if before := r.totals[key]; n >= before {
			n -= before
		}
		r.table.add(key, first, n)
	}
	r.totals = totals
	for at := max(first, end-r.table.length); at < end; at++ {
		r.table.add(recorded, at, 1)
	}
}

// end returns the first tick that is not closed.
func (r *recorder) end() tick {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.table.end
}

// setHealth replaces the health that updates carry, and adds the recent rate of checks.
func (r *recorder) setHealth(h health) {
	r.mu.Lock()
	defer r.mu.Unlock()
	t := r.table
	var checks uint64
	for _, outcome := range outcomes {
		checks += t.sum(t.columns[metrics.Key{Kind: metrics.Checks, Name: outcome}], t.end-2, t.end)
	}
	if n := t.sum(t.columns[recorded], t.end-2, t.end); n > 0 {
		h.ChecksPerSecond = float64(checks) / (float64(n) * tickLength.Seconds())
	}
	r.health = h
}

func (r *recorder) setLineage(l lineage) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lineage = l
}

// update returns the records from first on.
func (r *recorder) update(first tick) update {
	r.mu.Lock()
	defer r.mu.Unlock()
	return update{Records: r.table.since(first), Health: r.health, Lineage: r.lineage}
}
