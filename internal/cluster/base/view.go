package base

import (
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// Role says whether a member owns partitions.
type Role string

const (
	// RoleOwner owns partitions. The default.
	RoleOwner Role = "owner"
	// RoleClient routes and forwards, and owns nothing.
	RoleClient Role = "client"
)

// Member is what gossip says of one node.
type Member struct {
	// ID is the stable name of the node, unique in the cluster.
	ID string
	// Incarnation orders the boots of one ID.
	Incarnation uint64
	// Address is where the member's peer port is, as host:port.
	Address string
	// Role says whether it owns partitions.
	Role Role
	// State is the member's own word on its life.
	State State
	// Version is the product version it runs.
	Version string
}

// View is one immutable picture of the cluster. It is swapped whole; a check
// holds one View from start to finish.
type View struct {
	// Self is this node's id.
	Self string
	// Role is this node's.
	Role Role
	// Ring assigns partitions to the placed members. A client that knows no
	// owner yet has a ring without members.
	Ring *ring.Ring
	// Digest identifies the placement: equal digests, equal owners.
	Digest uint64
	// Epoch identifies the placement with the boots that it is made of: a member
	// that restarts begins a new one. Never 0.
	Epoch uint64
	// Clients is the number of live members in the client role.
	Clients int
	// Sessions holds that of every live owner by id, those included that have no
	// place yet or any more.
	Sessions map[string]Peer
	// Addresses are where those sessions lead.
	Addresses map[string]string
	// Holders lists all others that have a place or give theirs up, live or not: they
	// may have counters on disk.
	Holders []string
	// Ended is set once the membership is closed.
	Ended bool
	// Settings are nil in a View that no membership has made.
	Settings *Settings
}

// Reaches reports whether the session to the member is up.
func (v *View) Reaches(id string) bool {
	peer := v.Sessions[id]
	return peer != nil && peer.Reachable()
}

// Awaits reports whether a member that has not answered a call is worth waiting for: its
// session has an Alive method, which says that there is no sign of its death.
func (v *View) Awaits(id string) bool {
	peer, canTell := v.Sessions[id].(interface{ Alive() bool })
	return canTell && peer.Alive()
}

// Placed reports whether this node goes by a place of its own.
func (v *View) Placed() bool { return v.Ring.Index(v.Self) >= 0 }

// owner returns the index of the ring member that owns subject, or -1 if the
// ring is empty.
func (v *View) owner(subject limiter.Subject) int {
	return v.Ring.Owner(ring.Partition(subject.Point()))
}

// MemberID is the id of ring member i, empty for none.
func (v *View) MemberID(i int) string {
	if i < 0 {
		return ""
	}
	return v.Ring.Members()[i]
}

// Peers are the sessions to the other owners, as far as gossip knows them.
func (v *View) Peers() []Peer {
	peers := make([]Peer, 0, len(v.Ring.Members()))
	for _, id := range v.Ring.Members() {
		if peer := v.Sessions[id]; peer != nil && id != v.Self {
			peers = append(peers, peer)
		}
	}
	return peers
}

// OwnerID is the id of the member that owns subject, empty for none.
func (v *View) OwnerID(subject limiter.Subject) string { return v.MemberID(v.owner(subject)) }

// MaxIDBytes bounds the length of a member's ID.
const MaxIDBytes = 128

// ValidID reports whether id can name a node.
func ValidID(id string) bool {
	if id == "" || len(id) > MaxIDBytes {
		return false
	}
	for _, c := range []byte(id) {
		switch {
		case c >= 'a' && c <= 'z', c >= 'A' && c <= 'Z', c >= '0' && c <= '9', c == '.', c == '_', c == '-':
		default:
			return false
		}
	}
	return true
}

// AloneView is the View of a node without any network: it owns everything.
func AloneView(self string) (*View, error) {
	r, err := ring.Build([]string{self})
	if err != nil {
		return nil, err
	}
	return &View{Self: self, Role: RoleOwner, Ring: r, Digest: r.Digest(), Epoch: 1}, nil
}
