package cluster

import (
	"context"
	"time"

	"github.com/murmurate/murmurate/ring"
)

// Core is the membership's interface to the ownership core. Once a Core is attached, it decides
// which members are evicted, and the placement only records that.
type Core interface {
	// Evict removes an unreachable member. It may wait for another node.
	Evict(name string, force bool) error
	// Omits reports whether the agreed configuration is known not to list a name, and
	// whether an earlier one did.
	Omits(name string) (omits, listedBefore bool)
	// InCluster reports whether this node has founded a cluster, or has the configuration of one.
	InCluster() bool
}

// Settings is the part of the membership's configuration that the core needs.
type Settings struct {
	// Shared is a hash of the settings that all members must have in common.
	Shared uint64
	// MemberID is the ID to use if none is stored on disk. If 0, a random ID is used.
	MemberID uint64
	// EvictAfter is cluster.evict_after, or 0 if the user has not set it.
	EvictAfter time.Duration
	// Address is where peers reach this node.
	Address string
	// Connect opens a session, which the caller closes.
	Connect Connect
	// Attach registers a Core with the membership. It does not block.
	Attach func(Core)
	// Assign supplies View.Ring for the next views, or nil if the core knows none. It does not block.
	Assign func(*ring.Ring)
	// SetRole changes the role of a node that started as an owner. It does not block.
	SetRole func(Role)
	// AnswersGossip pings the owner with that ID and peer address, and waits for the outcome.
	AnswersGossip func(ctx context.Context, id, peerAddress string) bool
}
