package murmurate

import (
	"context"

	"github.com/murmurate/murmurate/internal/node/decide"
	"github.com/murmurate/murmurate/internal/waiter"
	"github.com/murmurate/murmurate/policy"
)

// Errors, matched with errors.Is.
var (
	// ErrNever is returned by Wait if the request costs more than a limit can ever hold, or more
	// than is left of a lifetime limit.
	ErrNever = waiter.ErrNever
	// ErrClosed means that the node is closed. Checks return it with the failure mode's decision,
	// but no longer admit from the node's share.
	ErrClosed = decide.ErrClosed
)

// Wait blocks until the named policy admits a request of key, and charges the policy's default
// cost. The error is nil exactly if the request was admitted. The delay of a leaky bucket has
// passed by then.
//
// Wait returns as soon as waiting cannot help: with ErrNever, with context.DeadlineExceeded if ctx
// would end before the request could pass, with ctx's error, with ErrClosed, or with a
// policy.ErrInput. Nothing was charged then, unless ctx ended during a leaky bucket's delay,
// or the owner was unreachable and the failure mode denied. The decision is the last one made.
// To tell whether ctx would end too soon, Wait counts the callers before it on this node.
//
// Callers that wait on one node for one key are admitted in order of arrival, whatever their costs.
// If the limit has room for several, they check at the same time, and only those can pass each other.
// Callers wait for a policy's cooldown to end, and never start or extend one. They also wait for a
// [Node.Pause], even if it begins during their delay.
//
// Nodes and clients that wait for one token or leaky bucket with equal costs take turns. To let
// the others go first, a call on an empty bucket can be admitted up to 200 ms late.
//
// At a token bucket, Wait can reserve its token up to 5 ms ahead, so that a small burst loses none of
// the rate. In that time, it sees neither a new pause nor the end of ctx.
func (n *Node) Wait(ctx context.Context, policyName, key string) (policy.Decision, error) {
	return n.impl().Waits().Wait(ctx, policy.Request{Policy: policyName, Key: key})
}

// WaitN is Wait with a cost. With 0 units it waits until a request of cost 1 would pass, and
// charges nothing.
func (n *Node) WaitN(ctx context.Context, policyName, key string, units int64) (policy.Decision, error) {
	return policy.DecideUnits(ctx, n.WaitCheck, policy.Request{Policy: policyName, Key: key}, units)
}

// WaitCheck is Wait for any request that Check accepts, such as one with named costs, attributes
// or a receipt. Callers on one node with the same policies and keys are admitted in order of arrival.
func (n *Node) WaitCheck(ctx context.Context, r policy.Request) (policy.Decision, error) {
	return n.impl().Waits().Wait(ctx, r)
}

// WaitAcquire is Acquire that waits until every limit admits r. The lease is nil exactly if there
// is an error. The errors are Wait's.
//
// Callers on one node with the same policies and keys are served in order of arrival. Only the first
// of them polls, every 10 to 20 ms, so the nodes of a cluster get about equal shares of freed slots.
// Acquire does not join this queue.
func (n *Node) WaitAcquire(ctx context.Context, r policy.Request) (Lease, policy.Decision, error) {
	return n.impl().Waits().WaitAcquire(ctx, r)
}
