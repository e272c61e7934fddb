package murmurate

import (
	"context"

	"github.com/murmurate/murmurate/internal/base/waiter"
	"github.com/murmurate/murmurate/internal/node/decide"
	"github.com/murmurate/murmurate/policy"
)

// Errors, matched with errors.Is.
var (
	// ErrNever is that of Wait and means that the request costs more than a limit can ever hold.
	ErrNever = waiter.ErrNever
	// ErrClosed means that the node is closed, or was meanwhile. Check and its
	// like return it too, with what the failure mode decides; a share is spent
	// no more.
	ErrClosed = decide.ErrClosed
)

// Wait blocks until the named policy admits a request of key, and charges
// what the policy says that a request costs. The error is nil if and only if
// the request was admitted, by whichever source the decision names; the wait
// of a leaky bucket is over then.
//
// It gives up as soon as it is plain that waiting does not help: with
// ErrNever, with context.DeadlineExceeded if ctx ends before the request
// could pass, with ctx's error when ctx ends, with ErrClosed, or with a
// policy.ErrInput. Nothing was charged then, unless ctx ended while a leaky
// bucket let the request wait its turn, or the owner was out of reach and
// the policy's failure mode denied. The decision is the last that was made.
//
// Those who wait on one node for one key are admitted in the order in which
// they came. They wait out a policy's cool-down, and begin or extend none:
// they ask again when they were told to.
func (n *Node) Wait(ctx context.Context, policyName, key string) (policy.Decision, error) {
	return n.waits.Wait(ctx, policy.Request{Policy: policyName, Key: key})
}

// WaitN is Wait at a cost of units. At 0 it waits until a request of cost 1
// would pass, and charges nothing.
func (n *Node) WaitN(ctx context.Context, policyName, key string, units int64) (policy.Decision, error) {
	r := policy.Request{Policy: policyName, Key: key, Cost: units}
	if units == 0 {
		r.Peek, r.Cost = true, 1
	}
	return n.waits.Wait(ctx, r)
}

// WaitCheck is Wait for any request that Check takes, such as one with named
// costs, attributes or a receipt. Those who wait on one node under the same
// policies and keys are admitted in the order in which they came.
func (n *Node) WaitCheck(ctx context.Context, r policy.Request) (policy.Decision, error) {
	return n.waits.Wait(ctx, r)
}

// WaitAcquire is Acquire for those who would rather wait: until every limit
// admits r, or ctx ends, or it is plain that waiting does not help. The lease is
// nil exactly if there is an error; the errors are those of Wait.
//
// Those who wait on one node under the same policies and keys are served in the
// order in which they came. Only the first of them asks, every 10 to 20 ms: so
// the nodes of a cluster get about equal shares of what is free, whoever holds
// it. Acquire does not wait its turn.
func (n *Node) WaitAcquire(ctx context.Context, r policy.Request) (Lease, policy.Decision, error) {
	return n.waits.WaitAcquire(ctx, r)
}
