package transport

import (
	"sync"
	"sync/atomic"
	"time"
)

// presenceKept is how long a peer is remembered after its last connection has closed.
const presenceKept = 5 * time.Second

// presence records when the server last received bytes from each peer.
type presence struct {
	// maxPeers is the size of peers above which disconnected peers are forgotten early.
	maxPeers int

	mu    sync.Mutex
	peers map[string]*lastHeard
}

// lastHeard records when one incarnation of a peer was last heard on any of its connections.
type lastHeard struct {
	incarnation uint64
	at          atomic.Int64 // on the server's clock; it only grows
	// The presence's lock guards these.
	open int           // the number of open connections
	gone time.Duration // when a connection last closed
}

// record notes that bytes arrived at the given time.
func (h *lastHeard) record(at time.Duration) {
	for before := h.at.Load(); int64(at) > before && !h.at.CompareAndSwap(before, int64(at)); {
		before = h.at.Load()
	}
}

// addConn registers a connection of peer, last heard at the given time. For an incarnation older
// than the latest known one, it returns a record that is not stored.
func (p *presence) addConn(peer Identity, at time.Duration) *lastHeard {
	p.mu.Lock()
	defer p.mu.Unlock()
	h, ok := p.peers[peer.ID]
	if !ok || h.incarnation != peer.Incarnation {
		newest := !ok || h.incarnation < peer.Incarnation
		h = (&lastHeard{incarnation: peer.Incarnation})
		if newest {
			p.peers[peer.ID] = h
		}
	}
	h.open++
	h.record(at)
	return h
}

// removeConn unregisters a connection that addConn returned h for, and forgets peers that have
// been disconnected for long enough.
func (p *presence) removeConn(h *lastHeard, now time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	h.open--
	h.gone = now
	for id, other := range p.peers {
		if other.open == 0 && (now-other.gone >= presenceKept || len(p.peers) > p.maxPeers) {
			delete(p.peers, id)
		}
	}
}

// Heard returns the time since any bytes, even part of a frame, last arrived from the peer with
// the given ID. ok is false if the peer never connected, has had no connection for 5 s, or has
// restarted with an incarnation greater than latest. An idle OnDemand client sends nothing.
//
// Heard reads the clock. It counts from when the bytes arrived, not from when this process read
// them. A stall of the process under 50 ms goes unnoticed, and makes since that much too short.
//
// Deprecated: Use [Client.Reachable] or [Client.Answered], which also prove that the peer hears
// this node.
func (s *Server) Heard(id string, latest uint64) (since time.Duration, ok bool) {
	s.presence.mu.Lock()
	defer s.presence.mu.Unlock()
	h, ok := s.presence.peers[id]
	if !ok || h.incarnation > latest {
		return 0, false
	}
	at := time.Duration(h.at.Load()) // loaded before the clock is read, so that at <= now
	now := s.clock.now()
	if h.open == 0 && now-h.gone >= presenceKept {
		return 0, false
	}
	return now - at, true
}
