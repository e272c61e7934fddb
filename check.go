package murmurate

import (
	"context"

	"github.com/murmurate/murmurate/internal/node/decide"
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
// policy.ErrInput, and the receipt stays open. See docs/reference/plans.md for the names of the costs.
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
