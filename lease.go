package murmurate

import (
	"context"
	"time"

	"github.com/murmurate/murmurate/policy"
)

// Lease is what Acquire returns; see policy.Lease.
type Lease = policy.Lease

// Acquire takes what r is charged, as Check does, and in each concurrency
// limit that applies a slot, which the lease has until it is released:
//
//	lease, d, err := node.Acquire(ctx, policy.Request{Policy: "api", Key: "user:42"})
//	if lease == nil {
//		return // denied, or wrong: d and err say why
//	}
//	defer lease.Release(ctx)
//
// The node renews the lease at a third of its TTL until it is released or the
// node closes; should the process die, the slots come back by the TTL. A
// lease that could not be renewed in time is lost, and says so (Done).
//
// The lease is nil exactly if the request was not admitted. The errors are
// Check's, and a policy.ErrInput if no policy that applies has a concurrency
// limit. If an owner is out of reach the failure mode decides: local gives a
// slot of this node's share, allow a lease that occupies nothing. If ctx is
// cancelled, a request with an ID is denied, and what owners charged is undone.
//
// With r.Receipt the other limits are charged an estimate, and with r.Peek beside
// it nothing yet: each must then have one unit. Slots are released, and not
// settled. Without r.Receipt, what r says of Peek is passed over.
func (n *Node) Acquire(ctx context.Context, r policy.Request) (Lease, policy.Decision, error) {
	return n.leases.Acquire(ctx, &r, false)
}

// Grant is Acquire for a holder that is elsewhere, and renews and releases the
// lease itself, by its token, at any node. The errors are Acquire's.
func (n *Node) Grant(ctx context.Context, r policy.Request) (policy.Grant, error) {
	return n.leases.Grant(ctx, r)
}

// Renew begins the TTL anew of a lease that Grant made, at any node, and makes
// it ttl; 0 is what it was. Its Token stays the same.
//
// policy.ErrInput: the token is none, or ttl is longer than a limit permits.
// policy.ErrLapsed: the lease has lost its slots, for good. Any other error: a
// node that has a slot is out of reach, and the lease holds until its TTL has
// passed since the last renewal; try again before that.
func (n *Node) Renew(ctx context.Context, text string, ttl time.Duration) (policy.Grant, error) {
	return n.leases.Renew(ctx, text, ttl)
}

// Release frees the slots of a lease by its token, at any node, and reports
// whether it is known to have none any more. If a node that has one is out of
// reach this node asks it again in the background, and the slot comes back by
// its TTL at the latest. To release again does nothing. The error is a
// policy.ErrInput: the token is none.
func (n *Node) Release(ctx context.Context, text string) (released bool, err error) {
	return n.leases.Release(ctx, text)
}
