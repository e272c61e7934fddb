package driver

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/cluster/base"
	"github.com/murmurate/murmurate/ring"
)

// A node in the client role runs no ownership machine. It asks the owners for their ring, to route its
// calls, and for their time, to date its receipts. A ring that is out of date costs only a redirect.

const (
	// askInterval is the time between a client's questions while it expects no change.
	askInterval = readingLife / 2
	// maxAsked bounds the owners that it asks in a row for a ring.
	maxAsked = 3
)

// ownerFollower keeps the ring and the clock of a node in the client role up to date.
type ownerFollower struct {
	*env
	clockSync *clockSync
	rings     *rings

	// placementChanged has room for one signal to run.
	placementChanged chan struct{}
}

// notePlacement makes the follower ask the owners at once.
func (f *ownerFollower) notePlacement() { base.Signal(f.placementChanged) }

// run asks the owners again and again, until Close.
func (f *ownerFollower) run() {
	retry := pollInterval
	for {
		r := f.askOwners()
		f.rings.assign(r)

		// The configuration usually follows a change of the placement within moments.
		pause := askInterval
		if r == nil || !slices.Equal(r.Members(), f.view.Load().Announced()) {
			pause = retry
			retry = min(2*retry, syncInterval)
		}
		select {
		case <-f.ctx.Done():
			return
		case <-f.placementChanged:
			retry = pollInterval
		case <-time.After(pause):
		}
	}
}

// askOwners asks reachable owners in random order, and returns the first ring that it gets, or nil.
func (f *ownerFollower) askOwners() *ring.Ring {
	v := f.view.Load()
	asked := 0
	for _, peer := range v.Sessions {
		if asked == maxAsked {
			break
		}
		if !peer.Reachable() {
			continue
		}

		asked++
		names := f.askOwner(peer)
		if len(names) == 0 {
			continue
		}
		if r := ringOf(names, v.Ring, f.view.Load().Placement); r != nil {
			return r
		}
		return f.rings.build(names)
	}
	return nil
}

// askOwner adopts an owner's time and cluster if that owner is established, and returns the members of its ring.
func (f *ownerFollower) askOwner(peer base.Peer) []string {
	sent := f.now()
	a, ok := query(f.ctx, peer, new(header))
	if !ok || a.Time.Established == 0 {
		return nil
	}
	f.parent.update(func() {
		var owner reading
		f.clockSync.noteTime(&owner, sent, &a.Time)
		f.clockSync.followOwner(&owner)
		if len(a.Owners) > 0 {
			f.o.Enter(a.Cluster, false) // a client has no counts
		}
	})
	return a.Owners
}
