package cluster

import "github.com/murmurate/murmurate/internal/cluster/base"

// Role says whether a member owns partitions.
type Role string

const (
	// RoleOwner owns partitions. The default.
	RoleOwner Role = "owner"
	// RoleClient routes and forwards, and owns nothing.
	RoleClient Role = "client"
)

// State is where a member is in its life. At one incarnation it only moves
// forward: of two words on one boot of a node, the later state is the newer.
// The numbers travel between nodes: the list is closed and only appended to.
// The zero value is not a state.
type State uint8

const (
	// StateJoining gossips and does not own partitions yet.
	StateJoining State = 1 + iota
	// StateActive owns partitions, unless its role is client.
	StateActive
	// StateLeaving is alive and owns nothing any more.
	StateLeaving
	// StateLeft has gone on purpose.
	StateLeft
	// StateEvicted was removed by the others.
	StateEvicted
)

// States lists every state in order.
func States() []State {
	return []State{StateJoining, StateActive, StateLeaving, StateLeft, StateEvicted}
}

// String returns the name used in JSON and in logs, such as "active".
func (s State) String() string { return base.State(s).String() }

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

func exportMember(m base.Member) Member {
	return Member{ID: m.ID, Incarnation: m.Incarnation, Address: m.Address, Role: Role(m.Role), State: State(m.State), Version: m.Version}
}

// MemberStatus is what this node knows of one member.
type MemberStatus struct {
	Member
	// Reachable is set when this node's session to the member is up. It is
	// always set for this node itself, and never for other clients: they
	// call, and are not called.
	Reachable bool
	// Placed is set when the member owns partitions.
	Placed bool
	// Owned is its share of all partitions, 0 to 1.
	Owned float64
}

// Readiness says whether this node should be sent traffic, and why not. Once
// ready it stays so until it leaves: peers that are slow or gone are a
// detail, not a reason to take more nodes away.
type Readiness struct {
	// Ready is set when the node has taken its place and its view of the
	// cluster has settled, or when it serves alone.
	Ready bool
	// Alone is set when the node serves and has seeds, and knows no owner
	// but itself.
	Alone bool
	// Conditions are in a fixed order.
	Conditions []Condition
}

// Condition is one thing that was looked at.
type Condition struct {
	// Name is "joined", "settled" or "peers", or of a node with a data directory
	// "data_dir". A node whose forwarded checks are late also has "deadline", and
	// one that knows of a wrong wall clock has "clock".
	Name string
	// OK is set when all is well. The conditions "peers", "deadline", "clock" and
	// "data_dir" do not bear on Ready, nor does "settled" once the node was ready.
	OK bool
	// Detail is for people; empty when there is nothing to say.
	Detail string
}
