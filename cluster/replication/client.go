package replication

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/clock"
	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/ring"
)

// A node in the client role takes no part in the ownership protocol. It asks the owners for their ring, to route its
// calls, and for their time, to date its receipts. A ring that is out of date costs only a redirect.

const (
	// askInterval is the time between a client's questions while it expects no change.
	askInterval = clock.ReadingLife / 2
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
	// awaitsDisks is set while the node follows owners with durable counts. Checks read it without the lock.
	awaitsDisks atomic.Bool
	// resumedBy says why the node has last stopped being a client.
	resumedBy resumption
}

// notePlacement makes the follower ask the owners at once.
func (f *ownerFollower) notePlacement() { cluster.Signal(f.placementChanged) }

// noteYieldLocked is called when the node takes the client role, before run.
func (f *ownerFollower) noteYieldLocked() {
	f.resumedBy = notResumed
	f.awaitsDisks.Store(true)
}

// noteResumptionLocked is called when the node leaves the client role.
func (f *ownerFollower) noteResumptionLocked(why resumption) {
	f.resumedBy = why
	f.awaitsDisks.Store(false)
}

// run asks the owners again and again, until Close. If the node has yielded, run also ends when the node is
// to be a member again, and says why.
func (f *ownerFollower) run(wait *vacancy) resumption {
	retry := pollInterval
	for {
		wait.beginRound(f.now())
		r := f.askOwners(wait)
		switch {
		case wait.invited:
			return invited
		case !wait.isOpen(f.now(), f.view.Load().Announced()):
		case wait.yielded:
			return waitedOut
		default:
			wait.end() // a node that started as a client stays one, and follows any owner now
		}

		// Without an answer, the ring of the placement stands in. But that may list a stranger.
		f.awaitsDisks.Store(wait.isWaiting())
		if r != nil || !wait.isWaiting() {
			f.rings.assign(r)
		}

		// The configuration usually follows a change of the placement within moments, and so does an invitation.
		mayBeInvited := wait.yielded && retry < syncInterval
		pause := askInterval
		if r == nil || mayBeInvited || !slices.Equal(r.Members(), f.view.Load().Announced()) {
			pause = retry
			retry = min(2*retry, syncInterval)
		} else if f.timesDisagree() {
			pause = settleInterval
		}
		select {
		case <-f.ctx.Done():
			return notResumed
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
func (f *ownerFollower) askOwners(wait *vacancy) *ring.Ring {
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
		a, ok := f.askOwner(name, peer, wait)
		if !ok {
			continue
		}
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
// It reports false if there is no answer, or if the node must not follow that owner.
func (f *ownerFollower) askOwner(name string, peer cluster.Peer, wait *vacancy) (a answer, ok bool) {
	question := header{Yielded: wait.yielded}
	f.parent.update(func() { question.Time = new(f.clockSync.stamp()) })
	sent := f.now()
	a, ok = f.query(peer, &question)
	if !ok || !wait.noteAnswer(name, &a) {
		return a, false
	}
	if a.Time.Established == 0 {
		return a, true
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

// answerClientLocked completes the answer to the question of the named client.
func (d *Driver) answerClientLocked(name string, question *header, a *answer) {
	d.clockSync.noteClient(name, question.Time)
	a.Owners = d.rings.currentOwnersLocked()
	a.Vacant = d.machine.Vacant()
	a.Cluster = clusterID(d.authorityLocked().Config(ownership.Primary).Chain)
	a.WaitedOut = d.follower.resumedBy == waitedOut
	a.Invites = question.Yielded && d.machine.WantsMirror() && d.peers.inviteLocked()
}
