package base

import "time"

// Core is the ownership core, as the membership sees it. Once one is attached, it
// decides who is evicted, and the placement only records that.
type Core interface {
	// Evict gives up on an unreachable member. It may wait for another node.
	Evict(name string, force bool) error
	// Omits reports whether the agreed configuration is known not to list a name, and
	// whether an earlier one did.
	Omits(name string) (omits, listedBefore bool)
}

// Settings are what a core needs to know of its membership.
type Settings struct {
	// Shared is the hash of what all members have in common.
	Shared uint64
	// MemberID is the ID to take if the disk has none. 0: a random one.
	MemberID uint64
	// EvictAfter is cluster.evict_after.
	EvictAfter time.Duration
	// Address is where peers reach this node.
	Address string
	// Connect opens a session, which the caller closes.
	Connect Connect
	// Attach makes a Core the membership's. It does not block.
	Attach func(Core)
}
