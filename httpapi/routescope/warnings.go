package routescope

import (
	"sync"
	"sync/atomic"
	"time"
)

const (
	// repeatAfter is the shortest time between two equal warnings.
	repeatAfter = time.Hour
	// lookEvery is the shortest time between two looks at the node's cluster.
	lookEvery = time.Second
)

// Warnings paces the warnings of a scope, so that a hundred routes log a problem once. Requests
// use it without taking a lock.
type Warnings struct {
	messages sync.Map // from a message to its *pace
	look     pace
}

// Due reports whether to log a message now. Messages must come from a fixed set.
func (w *Warnings) Due(message string) bool {
	p, known := w.messages.Load(message)
	if !known {
		p, _ = w.messages.LoadOrStore(message, new(pace))
	}
	return p.(*pace).due(repeatAfter)
}

// LookDue reports whether to call [Scope.WhyAlone] now, which is too slow for every request.
func (w *Warnings) LookDue() bool { return w.look.due(lookEvery) }

// pace allows one event per interval.
type pace struct{ last atomic.Pointer[time.Time] }

func (p *pace) due(interval time.Duration) bool {
	last := p.last.Load()
	if last != nil && time.Since(*last) < interval {
		return false
	}
	return p.last.CompareAndSwap(last, new(time.Now()))
}
