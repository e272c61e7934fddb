package replication

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/ownership"
)

// When a process ends, the system closes its connections, whereas a firewall can only reset them.
// But the system also resets a connection that has unread data. So the driver keeps an idle session
// to each diskless peer, only to see how it ends. A proxy in front of the peer port ends in the same way,
// so a member that still answers gossip has not exited.

// exitCheckInterval is the least time between two checks of the idle sessions. They need no timer,
// because heartbeats wake the driver often enough.
const exitCheckInterval = 20 * time.Millisecond

// After openAtOnce idle sessions, a node with a lease opens one every openInterval. When a large fleet
// starts, their handshakes would otherwise delay those that the cluster needs.
const (
	openAtOnce   = 10
	openInterval = time.Second
)

// exitWatch detects that diskless peers have exited.
type exitWatch struct {
	*env
	peers      *peers
	turbulence *turbulence

	sessions  map[ownership.ID]*idleSession
	checkedAt ownership.Time
	// paidUntil advances by openInterval with each session that is opened.
	paidUntil ownership.Time
}

// idleSession is the idle session to the member with a name and an address.
type idleSession struct {
	cluster.Peer
	name, address string
	// confirming is set while gossip is asked about the member.
	confirming bool
}

// openIdleSessionsLocked opens the idle sessions that the links lack.
func (e *exitWatch) openIdleSessionsLocked() {
	leased := e.turbulence.leased.Load()
	calm := leased && !e.turbulence.recentlyChanged()
	for _, l := range e.peers.inTurn {
		id := l.process.ID
		if e.peers.byID[id] != l || !l.process.Diskless() || e.sessions[id] != nil {
			continue
		}
		if !leased && len(e.sessions) >= openAtOnce {
			return
		}

		// The members that were here first may be about to exit together, as in a blue-green
		// deployment. So once the cluster is calm, their sessions are exempt from the rate limit.
		urgent := calm && e.isSeniorLocked(id)
		if !urgent && !e.takeTokenLocked() {
			continue
		}
		if idle := l.peer.Idle(); idle != nil {
			e.sessions[id] = &idleSession{Peer: idle, name: l.name, address: l.address}
		}
	}
}

// isSeniorLocked reports whether a node became a member before this one.
func (e *exitWatch) isSeniorLocked(id ownership.ID) bool {
	r := e.published.Load()
	other := r.member(id)
	self := r.member(e.self.ID)
	return other != nil && self != nil && other.Since < self.Since
}

// takeTokenLocked reports whether the rate limit allows another idle session, and counts the session if so.
func (e *exitWatch) takeTokenLocked() bool {
	paidUntil := max(e.paidUntil, e.checkedAt) + openInterval
	if paidUntil > e.checkedAt+openAtOnce*openInterval {
		return false
	}
	e.paidUntil = paidUntil
	return true
}

// checkLocked reads the idle sessions, and closes those of nodes that are no longer known.
func (e *exitWatch) checkLocked() {
	if e.now() < e.checkedAt+exitCheckInterval {
		return
	}

	e.checkedAt = e.now()
	e.openIdleSessionsLocked()

	var ended []ownership.ID
	for id, peer := range e.sessions {
		if !e.peers.knowsLocked(e.published.Load(), id) {
			peer.Close()
			delete(e.sessions, id)
		} else if !e.peers.exited[id] && !peer.confirming && peer.Exited() {
			ended = append(ended, id)
		}
	}

	slices.Sort(ended) // a simulation must replay
	for _, id := range ended {
		peer := e.sessions[id]
		peer.confirming = true
		e.running.Go(func() { e.confirmExit(id, peer) })
	}
}

// confirmExit records the exit of a member whose idle session has ended, unless it still answers gossip.
func (e *exitWatch) confirmExit(id ownership.ID, s *idleSession) {
	settings := e.view.Load().Settings
	alive := settings != nil && settings.AnswersGossip(e.ctx, s.name, s.address)
	e.parent.update(func() {
		s.confirming = false
		switch {
		case e.sessions[id] != s:
			// The member has been forgotten meanwhile.
		case alive:
			// The session would keep reporting an exit, which the next network split would seem to confirm.
			s.Close()
			delete(e.sessions, id)
		default:
			e.peers.noteEndedLocked(ownership.Process{ID: id, Instance: ownership.OnlyInstance})
			e.peers.tellMachineLocked()
		}
	})
}

func (e *exitWatch) closeLocked() {
	for _, peer := range e.sessions {
		peer.Close()
	}
	clear(e.sessions)
}
