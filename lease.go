package murmurate

import (
	"context"
	"time"

	"github.com/murmurate/murmurate/policy"
)

// Lease is a slot of a concurrency limit, as [Node.Acquire] returns it. [policy.Lease] has its methods.
type Lease = policy.Lease

// Acquire is Check that also takes a slot of each concurrency limit that applies. The lease holds
// the slots until it is released:
//
//	lease, d, err := node.Acquire(ctx, policy.Request{Policy: "api", Key: "user:42"})
//	if lease == nil {
//		return // denied or invalid: see d and err
//	}
//	defer lease.Release(ctx)
//
// The node renews the lease at a third of its TTL until it is released or the node closes. If the
// process dies, the slots are freed after the TTL. A lease that could not be renewed in time is
// lost, and closes its Done channel.
//
// The lease is nil exactly if the request was not admitted. The errors are Check's, and a
// policy.ErrInput if no applicable policy has a concurrency limit. If an owner is unreachable, the
// failure mode decides: local gives a slot of this node's share, and allow a lease without a slot.
// If ctx is canceled, a request with an ID is denied, and its charges are undone.
//
// With r.Receipt, the other limits are charged an estimate. With r.Peek as well, they are charged
// nothing yet, but each must have one unit left. Without r.Receipt, r.Peek is ignored. Slots are
// released, not settled.
func (n *Node) Acquire(ctx context.Context, r policy.Request) (Lease, policy.Decision, error) {
	return n.impl().Leases().Acquire(ctx, &r, false)
}

// Grant is Acquire for a holder in another process, which renews and releases the lease itself by
// its token, at any node. The errors are Acquire's.
func (n *Node) Grant(ctx context.Context, r policy.Request) (policy.Grant, error) {
	return n.impl().Leases().Grant(ctx, r)
}

// Renew extends a lease from Grant by ttl from now, or by its previous TTL if ttl is 0. text is the
// lease's token, which stays the same. Any node can renew it.
//
// A policy.ErrInput means that the token is invalid, or ttl is longer than a limit permits.
// policy.ErrLapsed means that the lease has lost its slots for good. After any other error an owner
// is unreachable, and the lease lasts until its previous TTL ends: try again before that.
func (n *Node) Renew(ctx context.Context, text string, ttl time.Duration) (policy.Grant, error) {
	return n.impl().Leases().Renew(ctx, text, ttl)
}

// Release frees the slots of a lease by its token, at any node, and reports whether all are known
// to be free. If an owner is unreachable, this node retries in the background, and the slot is
// freed after its TTL at the latest. Releasing again does nothing. The error is a policy.ErrInput
// for an invalid token.
func (n *Node) Release(ctx context.Context, text string) (released bool, err error) {
	return n.impl().Leases().Release(ctx, text)
}
