package murmurate

import (
	"context"
	"time"

	"github.com/murmurate/murmurate/internal/node/decide"
	"github.com/murmurate/murmurate/internal/waiter"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// Check decides r, and charges its cost if it is admitted. A denial is not an error: see
// Decision.Allowed.
//
// With a policy.ErrInput, r is invalid, nothing was charged, and the Decision is empty. Any other
// error (cluster.ErrUnreachable, limiter.ErrFull, ErrClosed) says why the key's owner did not
// decide. The policy's failure mode has then made the Decision, so the error can be ignored. If
// ctx is canceled before the owner has decided, the request is denied whatever the failure mode, so
// that disconnecting is no way around a limit. A denied request has charged no durable limit,
// unless the error matches [policy.ErrMaybeApplied].
//
// On an overloaded node, Check waits for up to five seconds before it starts, and for at most half of
// the time that ctx has left. After that the error matches [policy.ErrOverloaded].
func (n *Node) Check(ctx context.Context, r policy.Request) (d policy.Decision, err error) {
	err = n.impl().Engine().Check(ctx, &r, &d)
	return d, err
}

// Allow is shorthand for Check with a policy and a key, at the policy's default cost.
func (n *Node) Allow(ctx context.Context, policyName, key string) (d policy.Decision, err error) {
	err = n.impl().Engine().Check(ctx, &policy.Request{Policy: policyName, Key: key}, &d)
	return d, err
}

// AllowN is Allow with a cost. With 0 units it reports whether a request of cost 1 would pass,
// and charges nothing.
func (n *Node) AllowN(ctx context.Context, policyName, key string, units int64) (policy.Decision, error) {
	return policy.DecideUnits(ctx, n.Check, policy.Request{Policy: policyName, Key: key}, units)
}

// Peek returns what Allow would, and charges nothing.
func (n *Node) Peek(ctx context.Context, policyName, key string) (policy.Decision, error) {
	return n.Check(ctx, policy.Request{Policy: policyName, Key: key, Peek: true})
}

// Usage reads the counters of a client as murmurate peek does, and charges nothing.
// key may be the value that requests have: in a policy keyed by header:X-Api-Key, "k1"
// finds the counter of the requests with that header. The limits are those of a
// request without a tier; httpapi.Usage reads those of a given request. The errors are
// Check's.
func (n *Node) Usage(ctx context.Context, policyName, key string) (policy.Decision, error) {
	c, err := n.PeekTarget(ctx, policy.Target{Policy: policyName, Key: key})
	return c.Decision, err
}

// Take charges one unit to key under a limit that is defined in code, without a policy:
//
//	d, err := node.Take(ctx, "user:42", limiter.PerMinute(100).WithBurst(20))
//
// Most programs want [Node.Limiter] instead, which has a name that operators can look up, and never
// admits more than its count in one period. Here, all limits with the same name, algorithm and period
// share the key's counter, and PerHour(3) is a token bucket that admits five in the first hour.
// The errors are Check's.
func (n *Node) Take(ctx context.Context, key string, limit limiter.Limit) (policy.Decision, error) {
	return n.Check(ctx, policy.Request{Key: key, Limit: &limit})
}

// Reset clears the counters of key in the named policy, and returns what a check would then see
// of the counter closest to denying. If the policy builds keys from requests, "k1" also clears the
// counter of the requests with that value in the policy's first source, such as
// header:x-api-key=k1. As for Peek and OwnerOf, key may be a Fingerprint.
//
// It leaves durable and billed usage, as [Node.ResetTarget] does without a limit.
//
// After an error other than policy.ErrInput, nothing is known to be reset. Another node that has
// just denied the key may keep doing so for up to a second.
func (n *Node) Reset(ctx context.Context, policyName, key string) (policy.Decision, error) {
	t := meant(ctx, policy.Target{Policy: policyName, Key: key})
	return n.impl().Engine().Reset(ctx, t.Policy, t.Key)
}

// CheckAll decides each of rs, and returns the outcomes in the same order. An invalid request
// does not affect the others. The checks are decided in no particular order, and those for one
// owner are sent together. A long batch is decided 128 checks at a time, each part within
// Options.Deadline.
func (n *Node) CheckAll(ctx context.Context, rs []policy.Request) []policy.Outcome {
	return n.CheckAllInto(ctx, nil, rs)
}

// CheckAllInto is CheckAll that reuses the memory of old, including the Limits of its decisions.
// Given its own previous result, it seldom allocates.
func (n *Node) CheckAllInto(ctx context.Context, old []policy.Outcome, rs []policy.Request) []policy.Outcome {
	return n.impl().Engine().CheckAllInto(ctx, old, rs)
}

// Settle replaces the estimated cost of an admitted request with its actual cost, which may be 0.
// receiptText is the Receipt of the request's Decision. actual is charged to each limit that
// applied; if their units differ, use SettleCosts. A money limit needs SettleCosts unless actual is 0.
//
// A higher cost is charged even beyond the limit, which then denies until the debt has drained, for
// at most Options.MaxDebt. A lower cost is refunded as far as it still counts: not if it has
// drained meanwhile or its window has ended.
//
// Any node can settle a receipt, and only the first settlement counts. A repeated one changes
// nothing, and its Decision.Cost is only the cost that it was given.
//
// The Decision shows the counters afterwards, and always admits. If a policy's owner was
// unreachable at the time of the check, its source is not limiter.SourceOwner: usage from a share
// is settled by the node that admitted it, and after limiter.SourceFailOpen there is nothing to settle.
//
// A policy.ErrInput means that nothing has changed: the receipt is not from this cluster or has
// expired (policy.ErrReceiptExpired), or actual is negative or above limiter.MaxCount. Any other
// error says which policies were settled; call Settle again for the rest.
func (n *Node) Settle(ctx context.Context, receiptText string, actual int64) (policy.Decision, error) {
	return n.impl().Engine().Settle(ctx, receiptText, decide.OneCost(actual))
}

// SettleCosts is Settle with a cost for each limit, by name:
//
//	d, err = node.SettleCosts(ctx, d.Receipt, policy.Costs{"output_tokens": 200})
//
// A limit whose cost is not given keeps its estimate. A name that neither the
// receipt nor any policy in force knows is a policy.ErrInput. Decision.Cost is
// that of the limit closest to denying.
//
// A money limit is charged the amount in actual (see [policy.Costs.WithAmount]), or else the price
// of the costs, at the prices that applied to the check. Its Charged is that amount, even in a
// repeated settlement, which changes nothing.
func (n *Node) SettleCosts(ctx context.Context, receiptText string, actual policy.Costs) (policy.Decision, error) {
	return n.impl().Engine().Settle(ctx, receiptText, decide.NamedCosts(actual))
}

// SettleUsage is SettleCosts with the usage object of a provider's response, and the model
// that has answered:
//
//	d, err = node.SettleUsage(ctx, d.Receipt, policy.Settlement{Usage: reply.Usage, Model: reply.Model})
//
// Each token is priced once: a kind without a price of its own, such as cached_input_tokens, has that
// of the kind that includes it. An object that is not recognized, or has tokens without any price, is a
// policy.ErrInput, and the receipt stays open. See docs/reference/billing.md for the names of the costs.
func (n *Node) SettleUsage(ctx context.Context, receiptText string, s policy.Settlement) (policy.Decision, error) {
	return n.impl().Engine().Settle(ctx, receiptText, decide.ProviderUsage(s))
}

// SettleSoon is Settle without waiting for other nodes. Counters on this node are settled when it
// returns, and the others before the node closes. If 256 such settlements are in progress, it waits
// as Settle does. A settlement that fails is repeated in the background for about 8 seconds, or
// one last time by Close. If it still fails, it is logged, and the estimate stays.
func (n *Node) SettleSoon(receiptText string, actual int64) {
	n.impl().Engine().SettleSoon(receiptText, decide.OneCost(actual))
}

// SettleCostsSoon is SettleSoon with the named costs of SettleCosts. If some of the costs have no
// price, it settles the others and logs the names. It does not keep actual.
func (n *Node) SettleCostsSoon(receiptText string, actual policy.Costs) {
	n.impl().Engine().SettleSoon(receiptText, decide.NamedCosts(actual))
}

// SettleUsageSoon is SettleCostsSoon with the settlement of SettleUsage. It does not keep s.
func (n *Node) SettleUsageSoon(receiptText string, s policy.Settlement) {
	n.impl().Engine().SettleSoon(receiptText, decide.ProviderUsage(s))
}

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

// Pause makes every node deny the key of r for the given time, at most [limiter.MaxPause] (an hour).
// Call it when a provider answers with Retry-After, so that all processes wait:
//
//	_, err := node.Pause(ctx, policy.Request{Policy: "provider", Key: "account"}, retryAfter)
//
// r selects policies and keys as it does for Check. A pause charges nothing and never shortens an
// earlier one. Wait and WaitAcquire wait for it, settlements and releases still work, and Reset
// ends it. It has no effect on an exempt or unlimited key.
//
// The Decision is what a check would now see. The error is a policy.ErrInput if r is invalid or
// length is not positive. Any other error means that the key's owner did not answer, so other nodes
// may not know of the pause yet.
func (n *Node) Pause(ctx context.Context, r policy.Request, length time.Duration) (policy.Decision, error) {
	return n.impl().Pause(ctx, r, length)
}

// CheckReceipt returns a policy.ErrInput unless the receipt is valid, and scope has all its policies.
// The HTTP API uses it for tokens with a scope.
func (n *Node) CheckReceipt(receipt string, scope *policy.Scope) error {
	return n.impl().Engine().CheckReceipt(receipt, scope)
}

// CheckLease is like [Node.CheckReceipt], for a concurrency lease.
func (n *Node) CheckLease(lease string, scope *policy.Scope) error {
	return n.impl().Leases().CheckScope(lease, scope)
}
