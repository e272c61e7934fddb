package sched

import (
	"sync"
	"time"
)

// This file makes long work give way, so that checks seldom wait for the processor.
//
// The Go scheduler lets a goroutine run for 10 ms, and has no priorities. On a node with one
// processor, that would be the latency of the checks during an export.

const (
	// slice is how long work goes on without giving way. That is about the time of a forwarded check.
	slice = 100 * time.Microsecond
	// A yield that takes slowYield shows that the process is short of CPU: a quota has paused it, or
	// long goroutines fill its processors. For the next shortageLasts, work rests instead.
	slowYield     = 10 * time.Millisecond
	shortageLasts = 10 * time.Second
	// A rest is restFactor times as long as the work before it, because a step can exceed the slice.
	restFactor = 10
	// maxRest applies if a step has mostly waited, as for a slow client.
	maxRest = 3 * time.Millisecond
)

// Pacer paces one goroutine. The zero value is ready for use.
type Pacer struct{ awakeSince time.Time }

// Pace is called between two small steps. It gives way if the work has used up its slice.
func (p *Pacer) Pace() {
	switch worked := time.Since(p.awakeSince); {
	case p.awakeSince.IsZero():
	case worked < slice:
		return
	case cpu.isShort():
		time.Sleep(min(restFactor*worked, maxRest))
	default:
		cpu.timeYield(YieldToAll)
	}
	p.awakeSince = time.Now()
}

// cpuWatch remembers that the process was short of CPU. Work must then rest instead of yielding. Under a
// quota, it would use up the time that checks need. In a busy application, each yield would take very long.
type cpuWatch struct {
	mu         sync.Mutex
	shortUntil time.Time
}

// cpu is shared by all pacers, because most last only for a moment.
var cpu cpuWatch

func (w *cpuWatch) isShort() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return time.Now().Before(w.shortUntil)
}

// timeYield calls yield, and records a shortage if that is slow.
func (w *cpuWatch) timeYield(yield func()) {
	began := time.Now()
	yield()
	if time.Since(began) < slowYield {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.shortUntil = time.Now().Add(shortageLasts)
}
