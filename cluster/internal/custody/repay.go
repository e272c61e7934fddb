package custody

import (
	"context"
	"time"
)

// Stable reports whether it is a good time to pay: a cut that heals here often begins there.
func (o *Owner) Stable() bool {
	return o.custody == nil || o.custody.guard == nil || o.clock.Now().Mono >= o.custody.guard.unsettled.Load()
}

// debtFarewell is how long a node that is to leave waits to pay what it owes: about as long as
// members take to find each other after a cut.
const debtFarewell = 4 * time.Second

// debtPoll is how often that node checks whether it still has pending usage.
const debtPoll = 25 * time.Millisecond

// Repay gives a node that is to leave the time to pay what it has spent as shares, 4 s at most,
// and half of what ctx leaves. One that is cut off from most members waits only for the sake of
// limits that all sides together must not exceed. What it owes after that is forgiven.
func (c *Custody) Repay(ctx context.Context) {
	if c.guard == nil {
		return
	}
	within := debtFarewell
	if deadline, ok := ctx.Deadline(); ok {
		within = min(within, time.Until(deadline)/2)
	}
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	for c.guard.indebted() {
		select {
		case <-ctx.Done():
			c.log.Warn("leaving with debts: what this node has admitted while others were out of reach is not charged")
			return
		case <-time.After(debtPoll):
		}
	}
}

// indebted reports whether this node owes something that is worth the wait.
func (g *guard) indebted() bool {
	s := g.side.Load()
	for _, conserve := range g.Debts {
		if conserve || s != nil && 2*len(s.members) > s.all {
			return true
		}
	}
	return false
}
