package replication

import (
	"context"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
)

// A node that would have the only copy of the ordinary counters gets a mirror: a member without a disk that
// keeps a second one. If all such nodes have yielded, it invites one of them when that asks for the ring.

const (
	// inviteWait is how long an invited client has to become a candidate, before another is invited.
	inviteWait = 2 * time.Second
	// releaseWait bounds the wait for a mirror to take the last changes.
	releaseWait = 2 * time.Second
)

// inviteLocked reports whether the client that is asking may be invited. Only one is at a time.
func (ps *peers) inviteLocked() bool {
	if ps.now() < ps.invitedUntil {
		return false
	}
	ps.invitedUntil = ps.now() + inviteWait
	return true
}

// HasMirror reports whether this node's cluster has a mirror.
func (d *Driver) HasMirror() bool {
	r := d.published.Load()
	return r != nil && r.Config(ownership.Primary).Mirror() != nil
}

// IsGuest reports whether the named member is a guest, which owns no keys and has no durable count.
func (d *Driver) IsGuest(name string) bool {
	r := d.published.Load()
	isIt := func(m ownership.Member) bool { return m.Guest && m.Name == name }
	return r != nil && slices.ContainsFunc(r.Config(ownership.Primary).Members, isIt)
}

// releaseMirror is the last step of a node that stops with a mirror beside it. It stops deciding, so that the
// mirror misses no call in case this node never returns. If the time runs out, the mirror stays a member, as after a crash.
func (d *Driver) releaseMirror(ctx context.Context) {
	var mirror *ownership.Member
	d.update(func() {
		if d.activeLocked() && d.authorityLocked().Departure() == ownership.LastNode {
			mirror = d.authorityLocked().Config(ownership.Primary).Mirror()
		}
		if mirror != nil {
			d.escrow.resignLocked()
		}
	})
	if mirror == nil {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, releaseWait)
	defer cancel()
	isReleased := func() (bool, error) {
		return d.machine == nil || d.authorityLocked().Config(ownership.Primary).Mirror() == nil, nil
	}

	// The mirror ignores changes that arrive after it has been released.
	d.update(func() { d.replicator.flushLocked(ownership.Primary) })
	_ = d.awaitOutcome(ctx, func() (bool, error) {
		if s := d.streams.outgoing[mirror.ID]; s == nil || len(s.queue) == 0 {
			return true, nil
		}
		return isReleased()
	})

	d.update(func() { d.postLocked(ownership.ReleaseMirror{}) })
	_ = d.awaitOutcome(ctx, isReleased)
}
