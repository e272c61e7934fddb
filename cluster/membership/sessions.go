package membership

import (
	"maps"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster"
)

// session is the connection to one boot of one member.
type session struct {
	boot   boot
	peer   cluster.Peer
	opened time.Time
	// up is whether the peer was reachable at the last tick.
	up bool
	// reached is the boot's incarnation at the last tick at which it was reachable, or 0.
	reached uint64
}

// steadyFor is how long a session that was down must be up again to be reported as up.
const steadyFor = time.Second

// steady reports whether the session is up and has not recently been down. s may be nil.
func (s *session) steady() bool {
	return s != nil && s.peer.Reachable() && s.peer.Lasts() >= min(steadyFor, time.Since(s.opened)-steadyFor)
}

// sessions holds one session for each live owner, by id.
type sessions struct {
	connect cluster.Connect
	byID    map[string]*session
	// generation changes whenever a session is opened or ended.
	generation int
}

// update opens a session to each owner in chosen, and removes the sessions to other boots,
// which the caller must close. A boot keeps its session while its address stays the same, even
// if its other metadata changes. No sessions are opened to clients.
func (s *sessions) update(self string, chosen map[string]boot) (opened, ended []*session) {
	for id, old := range s.byID {
		b, ok := chosen[id]
		if !ok || b.name != old.boot.name || b.Address != old.boot.Address {
			ended = append(ended, old)
			delete(s.byID, id)
			s.generation++
		}
	}
	for id, b := range chosen {
		if id == self || b.Role != cluster.RoleOwner {
			continue
		}
		if old, ok := s.byID[id]; ok {
			old.boot = b
			continue
		}
		s.byID[id] = &session{boot: b, peer: s.connect(b.Member), opened: time.Now()}
		opened = append(opened, s.byID[id])
		s.generation++
	}
	return opened, ended
}

// reaches reports whether the session to b is up and b is not leaving. Gossip can declare a
// member dead because of a network split that has already healed.
func (s *sessions) reaches(b boot) bool {
	session, ok := s.byID[b.ID]
	return ok && session.boot.name == b.name && b.State < cluster.StateLeaving && session.peer.Reachable()
}

// versionConflict names an owner whose release cannot run beside this node's, and says what to do.
// It returns "" if there is none.
func (s *sessions) versionConflict() string {
	var ids []string
	for id, session := range s.byID {
		if session.peer.Incompatible() {
			ids = append(ids, id)
		}
	}
	if len(ids) == 0 {
		return ""
	}
	return slices.Min(ids) + " runs a release too far from this node's: if that is 0.6 or earlier, " + upgradeAdvice
}

// trustConflict names an owner with which this node's TLS handshake fails, and says what to do. It
// returns "" if there is none.
func (s *sessions) trustConflict() string {
	for _, id := range slices.Sorted(maps.Keys(s.byID)) {
		if s.byID[id].peer.Distrusted() {
			return id + " and this node do not accept each other's certificates: check on both that cluster.tls.cert is current " +
				"and from an authority in the other's cluster.tls.ca, or without those, that they have the same cluster.secret"
		}
	}
	return ""
}

// newlyDown returns the boots that have become unreachable since the last call, except those
// that are leaving.
func (s *sessions) newlyDown() []boot {
	var lost []boot
	for _, session := range s.byID {
		was := session.up
		session.up = session.peer.Reachable()
		if session.up {
			session.reached = session.boot.Incarnation
		}
		if was && !session.up && session.boot.State < cluster.StateLeaving {
			lost = append(lost, session.boot)
		}
	}
	return lost
}

// peers returns the sessions by id.
func (s *sessions) peers() map[string]cluster.Peer {
	peers := make(map[string]cluster.Peer, len(s.byID))
	for id, session := range s.byID {
		peers[id] = session.peer
	}
	return peers
}

// addresses returns the peer address of each session, by ID.
func (s *sessions) addresses() map[string]string {
	addresses := make(map[string]string, len(s.byID))
	for id, session := range s.byID {
		addresses[id] = session.boot.Address
	}
	return addresses
}

// closeAll ends every session.
func (s *sessions) closeAll() {
	for id, session := range s.byID {
		session.peer.Close()
		delete(s.byID, id)
	}
}
