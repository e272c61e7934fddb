package cluster

import "github.com/murmurate/murmurate/internal/cluster/clustertypes"

// Role says whether a member owns partitions.
type Role string

const (
	// RoleOwner owns partitions. The default.
	RoleOwner Role = "owner"
	// RoleClient routes and forwards, and owns nothing.
	RoleClient Role = "client"
)

// State is a stage in a member's life. Within one incarnation it only increases, so the higher of
// two reports is the newer. The values are sent between nodes, and never change. The zero value is
// not a state.
type State uint8

const (
	// StateJoining gossips and does not own partitions yet.
	StateJoining State = 1 + iota
	// StateActive owns partitions, unless its role is client.
	StateActive
	// StateLeaving is alive and off the ring. It may still be handing off its partitions.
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
func (s State) String() string { return clustertypes.State(s).String() }

// Member describes one node, as gossip reports it.
type Member struct {
	// ID is the stable name of the node, unique in the cluster.
	ID string
	// Incarnation orders the boots of one ID.
	Incarnation uint64
	// Address is where the member's peer port is, as host:port.
	Address string
	// Role says whether it owns partitions.
	Role Role
	// State is the state that the member last announced.
	State State
	// Version is the product version it runs.
	Version string
}

// MemberStatus is what this node knows of one member.
type MemberStatus struct {
	Member
	// Reachable is set while this node's session to the member is up. It is always set for
	// this node, and never for other members in the client role, to which no sessions are kept.
	Reachable bool
	// Placed is set if the member has joined as an owner, and has neither left nor been evicted.
	Placed bool
	// Owned is its share of all partitions, 0 to 1. It is 0 for an owner that has handed off its keys
	// because it is slow or its disk has failed.
	Owned float64
}

// Readiness reports whether a node should receive traffic, and if not, why. A ready node stays
// ready until it leaves, so that slow or lost peers do not take more nodes out of service.
type Readiness struct {
	// Ready is set when the node has taken its place and knows its cluster, or has
	// waited 45 s for missing peers.
	Ready bool
	// Alone is set if the node has tried its seeds, and knows no other owner.
	Alone bool
	// Conditions are in a fixed order.
	Conditions []Condition
}

// Condition is one health check of a Readiness.
type Condition struct {
	// Name is "joined", "settled" or "peers". A node with a data directory also has "data_dir".
	// Four more appear only while there is a problem: "deadline" if forwarded checks are late,
	// "clock" if a wall clock is wrong, "table" if a table of counters is full, and "setup" if
	// peers reject a changed label or secret, or the node runs on a copy of another's data directory.
	Name string
	// OK is set if the check passed. Only "joined", "setup" and "settled" affect Ready, and "settled"
	// only until the node has been ready once.
	OK bool
	// Detail explains the condition to a person. It may be empty.
	Detail string
}
