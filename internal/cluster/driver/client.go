package driver

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/cluster/clustertime"
	"github.com/murmurate/murmurate/internal/cluster/clustertypes"
	"github.com/murmurate/murmurate/ring"
)

// A node in the client role takes no part in the ownership protocol. It asks the owners for their ring, to route its
// calls, and for their time, to date its receipts. A ring that is out of date costs only a redirect.

const (
	// askInterval is the time between a client's questions while it expects no change.
	askInterval = clustertime.ReadingLife / 2
	// settleInterval replaces it while the client's time differs from an owner's.
	settleInterval = 500 * time.Millisecond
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
func (f *ownerFollower) notePlacement() { clustertypes.Signal(f.placementChanged) }

// run asks the owners again and again, until Close. wait is nil unless the node has yielded. In that case
// run also ends, and reports true, when the node is to own keys again.
func (f *ownerFollower) run(wait *vacancy) (vacant bool) {
	retry := pollInterval
	for {
		wait.beginRound(f.now())
		r := f.askOwners(wait.noteAnswer)
		if wait.isOpen(f.now(), f.view.Load().Announced()) {
			return true
		}
		f.rings.assign(r)

		// The configuration usually follows a change of the placement within moments.
		pause := askInterval
		if r == nil || !slices.Equal(r.Members(), f.view.Load().Announced()) {
			pause = retry
			retry = min(2*retry, syncInterval)
		} else if f.timesDisagree() {
			pause = settleInterval
		}
		select {
		case <-f.ctx.Done():
			return false
		case <-f.placementChanged:
			retry = pollInterval
		case <-time.After(pause):
		}
	}
}

func (f *ownerFollower) timesDisagree() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.clockSync.machine.Disagrees()
}

// askOwners asks reachable owners in random order, and returns the first ring that it gets, or nil.
// It shows each answer to note.
func (f *ownerFollower) askOwners(note func(name string, a *answer)) *ring.Ring {
	v := f.view.Load()
	asked := 0
	for name, peer := range v.Sessions {
		if asked == maxAsked {
			break
		}
		if !peer.Reachable() {
			continue
		}

		asked++
		a, ok := f.askOwner(name, peer)
		if !ok {
			continue
		}
		note(name, &a)
		names := a.Owners
		if len(names) == 0 || a.Time.Established == 0 {
			continue
		}
		if r := ringOf(names, v.Ring, f.view.Load().Placement); r != nil {
			return r
		}
		return f.rings.build(names)
	}
	return nil
}

// askOwner returns an owner's answer, and adopts its time and cluster if that owner is established.
func (f *ownerFollower) askOwner(name string, peer clustertypes.Peer) (a answer, ok bool) {
	var question header
	f.parent.update(func() { question.Time = new(f.clockSync.stamp()) })
	sent := f.now()
	a, ok = f.query(peer, &question)
	if !ok || a.Time.Established == 0 {
		return a, ok
	}
	f.parent.update(func() {
		f.clockSync.noteAnswer(name, sent, a.Time)
		f.clockSync.syncClient(f.view.Load())
		if len(a.Owners) > 0 {
			f.o.Enter(a.Cluster, false) // a client has no counts
		}
	})
	return a, true
}
