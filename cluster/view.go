package cluster

import (
	"cmp"
	"slices"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// View is an immutable snapshot of the cluster. It is replaced as a whole, and a check uses one
// View from start to finish.
type View struct {
	// Self is this node's ID.
	Self string
	// Role is this node's role.
	Role Role
	// Ring assigns partitions to members, as the core's configuration does. While the node knows no
	// configuration, it is Placement. A client that knows no owner yet has a ring without members.
	Ring *ring.Ring
	// Placement is the ring of the owners that gossip has announced. If it is nil, Ring stands for it.
	Placement *ring.Ring
	// Digest identifies Ring. Views with equal digests have the same owners.
	Digest uint64
	// Epoch identifies the placement together with its members' incarnations, so it changes when
	// a member restarts. It is never 0.
	Epoch uint64
	// Clients is the number of live members in the client role.
	Clients int
	// HasYielded says that another node runs which has taken the client role because it has no disk.
	HasYielded bool
	// Sessions holds the session to every live owner by ID, including owners that are not on the
	// ring yet or any more.
	Sessions map[string]Peer
	// Addresses holds the address of each of those sessions.
	Addresses map[string]string
	// Holders lists the other members that are on the ring or are leaving it, whether or not
	// they are alive. They may have counters on disk.
	Holders []string
	// AwaitsCluster is set while another live owner is in a cluster, or is the one to found it.
	// This node must then not found one.
	AwaitsCluster bool
	// SeedsPending is set until this node has met another node that its seeds list, or has seen that they list none.
	SeedsPending bool
	// Ended is set once the membership is closed.
	Ended bool
	// Settings is nil unless a membership created the View.
	Settings *Settings
}

// Reaches reports whether the session to the member is up.
func (v *View) Reaches(id string) bool {
	peer := v.Sessions[id]
	return peer != nil && peer.Reachable()
}

// Awaits is [Health.Alive] for a member, or false if it has no session.
func (v *View) Awaits(id string) bool {
	peer := v.Sessions[id]
	return peer != nil && peer.Alive()
}

// Answered is [Health.Answered] for a member, or false if it has no session.
func (v *View) Answered(id string, d time.Duration) bool {
	peer := v.Sessions[id]
	return peer != nil && peer.Answered(d)
}

// AllAnswered reports whether [View.Answered] holds for every other member of the ring.
func (v *View) AllAnswered(d time.Duration) bool {
	isSilent := func(id string) bool { return id != v.Self && !v.Answered(id, d) }
	return !slices.ContainsFunc(v.Ring.Members(), isSilent)
}

// LostWithin is [Health.BrokeWithin] for a member, or false if it has no session.
func (v *View) LostWithin(id string, d time.Duration) bool {
	peer := v.Sessions[id]
	return peer != nil && peer.BrokeWithin(d)
}

// Refuses is [Health.Refused] for a peer that may be nil.
func Refuses(peer Peer) bool { return peer != nil && peer.Refused() }

// Shares returns the number of nodes among which this node divides a limit while it cannot reach the
// owner. It is 0 on an owner whose ring is still empty.
func (v *View) Shares() int {
	owners := len(v.Announced())
	if v.Role == RoleClient {
		return max(owners+v.Clients, 1)
	}
	return owners
}

// Announced returns the sorted IDs of the owners in the placement. Some may have no partitions, because
// they are new or slow, or their disk has failed.
func (v *View) Announced() []string { return cmp.Or(v.Placement, v.Ring).Members() }

// Placed reports whether this node is in the placement.
func (v *View) Placed() bool { return slices.Contains(v.Announced(), v.Self) }

// owner returns the index of the ring member that owns subject, or -1 if the
// ring is empty.
func (v *View) owner(subject limiter.Subject) int {
	return v.Ring.Owner(ring.Partition(subject.Point()))
}

// MemberID returns the ID of ring member i, or "" if i is negative.
func (v *View) MemberID(i int) string {
	if i < 0 {
		return ""
	}
	return v.Ring.Members()[i]
}

// Peers returns the sessions to the other announced owners, omitting those that have none.
func (v *View) Peers() []Peer {
	peers := make([]Peer, 0, len(v.Announced()))
	for _, id := range v.Announced() {
		if peer := v.Sessions[id]; peer != nil && id != v.Self {
			peers = append(peers, peer)
		}
	}
	return peers
}

// OwnerID returns the ID of the member that owns subject, or "" if the ring is empty.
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

// AloneView returns the View of a node without a network, which owns every partition.
func AloneView(self string) (*View, error) {
	r, err := ring.Build([]string{self})
	if err != nil {
		return nil, err
	}
	return &View{Self: self, Role: RoleOwner, Ring: r, Digest: r.Digest(), Epoch: 1}, nil
}
