package replication

import (
	"context"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/limiter"
)

// authorityLocked returns the result of all steps so far, and publishes it first if necessary.
func (d *Driver) authorityLocked() *routing {
	d.publishIfStaleLocked()
	return d.published.Load()
}

func (d *Driver) publishIfStaleLocked() {
	if d.stale {
		d.publishLocked()
	}
}

// publishLocked makes the machine's current authority visible to the ledger and to checks, and wakes the
// callers of await.
func (d *Driver) publishLocked() {
	d.stale = false
	next := d.holdings.routingLocked(d.machine.Authority())
	previous := d.published.Load()
	d.noteClusterLocked(previous, next)
	d.holdings.noteLastChangesLocked(previous, next)
	d.turbulence.note(d.now(), previous, next)

	// The ledger checks each durable call again, so it must know the authority before the calls do.
	d.o.Ledger.Step(func(m *ledger.Machine, now limiter.Instant) { m.Follow(now, next.Authority) })

	d.published.Store(next)
	d.exactUntil.Store(int64(next.ExactUntil()))

	if previous == nil {
		d.reconfiguredLocked(next)
	} else if !next.sameConfigs(previous) {
		d.noteUnlistedLocked(previous, next)
		d.reporter.reportConfigLocked(previous, next, d.timing.EvictAfter)
		d.reconfiguredLocked(next)
	}

	d.reporter.reportLeaseLocked(next)
	close(d.changed)
	d.changed = make(chan struct{})
}

// reconfiguredLocked handles a new configuration in either scope.
func (d *Driver) reconfiguredLocked(r *routing) {
	d.holdings.updateTrackingLocked(r)
	d.peers.forgetUnknownLocked(r)
	d.probes.scheduleLocked()
	d.streams.forgetUnneededLocked(r, func(id ownership.ID) bool { return d.peers.knowsLocked(r, id) })
	d.noteTimeoutLocked()
	cluster.Signal(d.chores)
}

// noteTimeoutLocked recomputes the result of [Driver.Timeout]. It is at least the lease for a cluster
// of this size. A longer lease in the configuration means fewer heartbeats, so it raises the timeout,
// but not beyond the time that calls wait for a silent peer.
func (d *Driver) noteTimeoutLocked() {
	owners := 1
	if v := d.view.Load(); v != nil {
		owners += len(v.Sessions)
	}
	timeout := d.timing.Lease(owners)
	if r := d.published.Load(); r != nil {
		patience := time.Duration(d.turbulence.wait.Load())
		timeout = max(timeout, min(r.Config(ownership.Primary).Lease, patience))
	}
	d.timeout.Store(int64(timeout))
}

// await waits until done reports true. It calls done under the lock, at once and after each publication.
func (d *Driver) await(ctx context.Context, done func() bool) error {
	for {
		d.mu.Lock()
		finished := done()
		changed := d.changed
		d.mu.Unlock()
		if finished {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
