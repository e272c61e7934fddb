package driver

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster/internal/ownership"
	"github.com/murmurate/murmurate/ring"
)

const (
	// reconnectWait is how long a leaving node waits for its peers: about as long as they
	// take to find each other after a network split.
	reconnectWait = 4 * time.Second
	// stallWait is how long it waits for a handoff that makes no progress.
	stallWait = 15 * time.Second
)

var errNotHandedOff = errors.New("this node's counters were not handed off, because its peers do not answer; their replicas take over, as after a crash")

// Drain hands this node's partitions to the others and gives up its vote. It returns nil
// once they have them, or if no other node is left.
func (d *Driver) Drain(ctx context.Context) error {
	d.update(func() {
		if d.machine != nil && d.authority().Departure() == ownership.Staying {
			d.progressAt = d.now()
			d.post(ownership.Leave{})
		}
	})
	defer d.update(d.reportMoves)
	for {
		var outcome error
		poll, cancel := context.WithTimeout(ctx, 4*pollInterval)
		err := d.await(poll, func() (done bool) {
			done, outcome = d.drained()
			return done
		})
		cancel()
		if err == nil {
			return outcome
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
}

// drained reports whether to stop waiting for the handoff, and with what result.
func (d *Driver) drained() (bool, error) {
	if !d.active() {
		return true, nil
	}
	r, now := d.authority(), d.now()
	if r.Departure() != ownership.Draining || r.Config(ownership.Primary).Epoch == 0 {
		return true, nil
	}
	patience := stallWait
	if !r.leased(now) {
		patience = reconnectWait
	}
	someoneMayLive := slices.ContainsFunc(r.configs()[0].Members, func(m ownership.Member) bool {
		return m.ID != d.self.ID && m.Status != ownership.Left && !d.dead[m.ID]
	})
	switch {
	case !someoneMayLive:
		return true, nil
	case now < d.progressAt+patience:
		return false, nil
	case slices.ContainsFunc(d.allTables(), hasCounters):
		return true, errNotHandedOff
	}
	return true, nil
}

// leased reports whether the node has a lease in either scope.
func (r *routing) leased(now ownership.Time) bool {
	return r.HasLease(ownership.Primary, now) || r.HasLease(ownership.Provisional, now)
}

// Keeps reports whether this node has durable counters on its disk that may be on no other.
func (d *Driver) Keeps() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	for p := range ring.Partitions {
		h := &d.scopes[ownership.Primary].partitions[p]
		if d.o.Journal != nil && (h.copy.Role != ownership.None || h.stray != nil) && len(d.o.Journal.In(p)) > 0 {
			return true
		}
	}
	return false
}

// Repay gives a leaving node time to reconcile its pending usage: at most reconnectWait, and
// half of what ctx leaves. A node without a lease waits only for the sake of conserved limits.
func (d *Driver) Repay(ctx context.Context) {
	d.mu.Lock()
	owner := d.owner
	d.mu.Unlock()
	if owner == nil || owner.share == nil || d.o.Replicas == nil {
		return
	}
	within := reconnectWait
	if deadline, ok := ctx.Deadline(); ok {
		within = min(within, time.Until(deadline)/2)
	}
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	worthWaiting := func() bool {
		r := d.published.Load()
		for _, conserved := range owner.share.Pending {
			if conserved || r == nil || r.leased(d.now()) {
				return true
			}
		}
		return false
	}
	for worthWaiting() {
		select {
		case <-ctx.Done():
			d.log.Warn("leaving with pending usage: what this node admitted from its share is not charged to the owners")
			return
		case <-time.After(pollInterval):
		}
	}
}
