package cluster

import (
	"errors"

	"github.com/murmurate/murmurate/health"
)

// Role says whether a member owns partitions.
type Role string

const (
	// RoleOwner owns partitions. The default.
	RoleOwner Role = "owner"
	// RoleClient routes and forwards, and owns nothing.
	RoleClient Role = "client"
)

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

// Readiness reports whether a node should receive traffic, and if not, why.
type Readiness = health.Readiness

// Condition is one check of a [Readiness].
type Condition = health.Condition

// ErrDuplicate means that another live node has the same name.
var ErrDuplicate = errors.New("another node has this name")
