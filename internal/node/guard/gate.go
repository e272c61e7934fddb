package guard

import (
	"sync/atomic"
	"time"
)

// Gate holds back the durable checks of a node that has got its durable limits before any owner has answered
// it. Such a node can reach an owner a moment before it has compared its policies, and would admit spent
// keys meanwhile. A nil Gate is open.
type Gate struct {
	guard *Guard
	// decided is nil while the gate is open. Its channel is closed when the comparison has a result.
	// Guard.mu guards changes.
	decided atomic.Pointer[chan struct{}]
}

// Gate returns the gate of the node's durable checks.
func (g *Guard) Gate() *Gate { return &g.gate }

// IsShut reports whether checks must call Await.
func (g *Gate) IsShut() bool { return g != nil && g.decided.Load() != nil }

// Await reports whether a durable check that an owner has decided may be answered.
func (g *Gate) Await() bool {
	decided := g.decided.Load()
	if decided == nil || len(g.guard.options.Calls.Owners()) == 0 {
		return true // without other owners, the node has decided it as a cluster of one
	}
	g.guard.Wake()
	select {
	case <-*decided:
	case <-time.After(patience):
	}
	return !g.IsShut()
}

func (g *Gate) shutLocked() { g.decided.CompareAndSwap(nil, new(make(chan struct{}))) }

func (g *Gate) openLocked() {
	if decided := g.decided.Swap(nil); decided != nil {
		close(*decided)
	}
}

// refuseLocked ends the waits, and leaves the gate shut.
func (g *Gate) refuseLocked() {
	if decided := g.decided.Swap(new(make(chan struct{}))); decided != nil {
		close(*decided)
	}
}
