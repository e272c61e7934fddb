package replication

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
)

const (
	// reconnectWait is how long a leaving node waits for its peers: about as long as they
	// take to find each other after a network split.
	reconnectWait = 4 * time.Second
	// stallWait is how long it waits for a handoff that makes no progress.
	stallWait = 15 * time.Second
	// outcomeInterval is how often it checks those timeouts if nothing else happens.
	outcomeInterval = 4 * pollInterval
	// maxLoggedPartitions bounds the list of partitions in a log message.
	maxLoggedPartitions = 16
)

var (
	errNotHandedOff = errors.New("this node's counters were not handed off, because its peers do not answer; their replicas take over, as after a crash")
	errStillVoter   = errors.New("the other members have not agreed to remove this node")
)

// Drain hands this node's partitions to the others and gives up its vote. It returns nil
// once they have them, or if no other node is left.
func (d *Driver) Drain(ctx context.Context) error {
	d.update(func() {
		if d.machine != nil && d.authorityLocked().Departure() == ownership.Staying {
			d.progressAt = d.now()
			d.postLocked(ownership.Leave{})
		}
	})
	defer d.update(d.reporter.reportMovesLocked)
	return d.awaitOutcome(ctx, d.drainedLocked)
}

// awaitOutcome waits until check, which runs under the lock, reports true, and returns its error.
func (d *Driver) awaitOutcome(ctx context.Context, check func() (bool, error)) error {
	for {
		var outcome error
		poll, cancel := context.WithTimeout(ctx, outcomeInterval)
		err := d.await(poll, func() (done bool) {
			done, outcome = check()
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

// neededLocked reports whether a node that was told to leave still has counters or a vote that
// another member may need.
func (d *Driver) neededLocked() bool {
	if !d.activeLocked() {
		return false
	}
	r := d.authorityLocked()
	return r.Departure() == ownership.Draining && r.inCluster() && d.peers.othersMayRunLocked(r.configs()[0])
}

// lastOnItsSideLocked reports whether this node is the last of a provisional group, while the cluster may
// still run on the other side of a network split. If the node exits now, the group's counts are lost.
func (d *Driver) lastOnItsSideLocked() bool {
	if !d.activeLocked() {
		return false
	}
	r := d.authorityLocked()
	provisional := r.Config(ownership.Provisional) != nil
	return provisional && r.Departure() == ownership.LastNode && d.peers.othersMayRunLocked(r.Config(ownership.Primary))
}

// drainedLocked reports whether to stop waiting for the handoff, and with what result.
func (d *Driver) drainedLocked() (bool, error) {
	if !d.neededLocked() && !d.lastOnItsSideLocked() && !d.awaitsNewcomerLocked() {
		return true, nil
	}

	now := d.now()
	mayReconnect := now < d.progressAt+reconnectWait
	mayProgress := now < d.progressAt+stallWait && !d.cutOffLocked()
	if mayReconnect || mayProgress {
		return false, nil
	}

	// Giving up is an error only if the node had something to hand off.
	durable, _ := d.holdings.ledgerSize()
	if durable > 0 || slices.ContainsFunc(d.holdings.allTablesLocked(), hasCounters) {
		return true, errNotHandedOff
	}
	return true, nil
}

// cutOffLocked reports whether the node has reached no quorum for reconnectWait.
func (d *Driver) cutOffLocked() bool { return d.now()-reconnectWait >= d.authorityLocked().CutOffAt() }

// Resign gives up this node's vote if Drain has not, so that the others keep their majority
// when it exits. They treat it as down. Resign returns once they have agreed on that.
func (d *Driver) Resign(ctx context.Context) error {
	d.releaseMirror(ctx)

	began := d.now()
	patience := reconnectWait
	if deadline, ok := ctx.Deadline(); ok {
		// Leave most of the time for saving the counters that could not be handed off.
		patience = min(patience, time.Until(deadline)/4)
	}

	d.update(func() {
		if d.neededLocked() {
			d.holdings.reportUnfinishedLocked()
			d.escrow.resignLocked()
		}
	})

	err := d.awaitOutcome(ctx, func() (bool, error) {
		if !d.neededLocked() {
			return true, nil
		}

		cutOffThroughout := d.authorityLocked().CutOffAt() <= began && d.now() >= began+patience
		if d.cutOffLocked() || cutOffThroughout {
			return true, nil // a majority elsewhere removes this node by itself
		}
		return d.now() >= began+stallWait, errStillVoter
	})
	if err != nil {
		d.log.Warn("exiting before the other members have removed this node's vote; if they have lost their majority, restart this node or evict it with --force")
	}
	return err
}

// reportUnfinishedLocked logs what the node has not handed off.
func (hs *holdings) reportUnfinishedLocked() {
	var owned []int
	var replicas, strays, counters int
	for p := range hs.scale.Partitions {
		h := &hs.scopes[ownership.Primary].partitions[p]
		switch {
		case h.copy.Role == ownership.Owner:
			owned = append(owned, p)
		case h.copy.Role == ownership.Replica:
			replicas++
		case h.stray != nil:
			strays++
		}
	}

	for _, t := range hs.allTablesLocked() {
		counters += t.Len()
	}
	if len(owned)+replicas+strays == 0 {
		return
	}

	hs.log.Warn("the handoff is incomplete; keys with no copy on a remaining member refuse quotas and `on_cut: conserve` limits "+
		"until this node returns or is evicted; if it ran out of time, raise node.shutdown_timeout",
		"counters", counters,
		"owned_partitions", len(owned),
		"standby_partitions", replicas,
		"unmerged_partitions", strays,
		"first_owned", owned[:min(len(owned), maxLoggedPartitions)])
}

// Keeps reports whether this node has durable counters on its disk that may be on no other,
// or has resigned, so that the others wait for its counters.
func (d *Driver) Keeps() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if r := d.published.Load(); r != nil && r.Departure() == ownership.Resigned {
		return true
	}

	for p := range d.scale.Partitions {
		h := &d.holdings.scopes[ownership.Primary].partitions[p]
		hasHeader := h.copy.Role != ownership.None || h.stray != nil
		if d.disk.store != nil && hasHeader && d.holdings.hasEntries(p) {
			return true
		}
	}
	return false
}

// Repay gives a leaving node time to reconcile its pending usage: at most reconnectWait, and
// half of what ctx leaves. A node without a lease waits only for the sake of conserved limits.
func (d *Driver) Repay(ctx context.Context) {
	d.mu.Lock()
	share := d.escrow.share
	d.mu.Unlock()
	if share == nil || d.o.Replicas == nil {
		return
	}

	within := reconnectWait
	if deadline, ok := ctx.Deadline(); ok {
		within = min(within, time.Until(deadline)/2)
	}

	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	shouldRetry := func() bool {
		r := d.published.Load()
		for _, conserved := range share.Pending {
			if conserved || r == nil || r.leased(d.now()) {
				return true
			}
		}
		return false
	}

	for shouldRetry() {
		select {
		case <-ctx.Done():
			if d.disk.store == nil { // a data directory keeps the usage for the next start
				d.log.Warn("leaving with pending usage: what this node admitted from its share is not charged to the owners")
			}
			return
		case <-time.After(pollInterval):
		}
	}
}
