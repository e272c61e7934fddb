package murmurate

import (
	"context"

	"github.com/murmurate/murmurate/internal/node/decide"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// Check decides r.
//
// policy.ErrInput: r is wrong, nothing was decided or charged, and the
// Decision is empty. Any other error (cluster.ErrUnreachable,
// limiter.ErrFull, ErrClosed) says why the owner did not decide; the Decision
// is then the failure mode's, and ignoring the error is safe. Only a caller
// who left (ctx was cancelled, with whatever cause) is denied whatever the
// failure mode says: to leave must not be a way around a limit.
func (n *Node) Check(ctx context.Context, r policy.Request) (policy.Decision, error) {
	if r.Peek {
		n.engine.NotePeek(&r)
	}
	return n.engine.Check(ctx, &r)
}

// Allow asks whether one request of key may pass in the named policy, and
// charges what the policy says that a request costs. It is Check with the
// least to say; the errors are Check's. A denial is no error: look at
// Decision.Allowed.
func (n *Node) Allow(ctx context.Context, policyName, key string) (policy.Decision, error) {
	return n.Check(ctx, policy.Request{Policy: policyName, Key: key})
}

// AllowN is Allow at a cost of units. At 0 it asks whether a request of cost
// 1 would pass, and charges nothing.
func (n *Node) AllowN(ctx context.Context, policyName, key string, units int64) (policy.Decision, error) {
	r := policy.Request{Policy: policyName, Key: key, Cost: units}
	if units != 0 {
		return n.Check(ctx, r)
	}
	r.Peek, r.Cost = true, 1
	d, err := n.Check(ctx, r)
	d.Cost, d.Delay = 0, 0
	return d, err
}

// Peek answers as Allow would, and charges nothing. Like Allow it is about the
// counter of key as given, not about one of a key that the policy makes from
// requests: see Usage for that.
func (n *Node) Peek(ctx context.Context, policyName, key string) (policy.Decision, error) {
	return n.Check(ctx, policy.Request{Policy: policyName, Key: key, Peek: true})
}

// Usage reads the counters of a client as murmurate peek does, and charges nothing.
// key may be the value that requests have: in a policy keyed by header:X-Api-Key, "k1"
// finds the counter of the requests with that header. If checks have used "k1" itself
// too, each limit shows the more used of the two counters. The limits are those of a
// request without a tier; httpapi.Usage reads those of a given request. The errors are
// Check's.
func (n *Node) Usage(ctx context.Context, policyName, key string) (policy.Decision, error) {
	c, err := n.PeekTarget(ctx, policy.Target{Policy: policyName, Key: key})
	return c.Decision, err
}

// Take charges one unit of key by a limit made in code, which needs no
// policy:
//
//	d, err := node.Take(ctx, "user:42", limiter.PerMinute(100).WithBurst(20))
//
// The limit's name, algorithm and period identify the counter; what goes by
// another name counts apart. The errors are Check's.
func (n *Node) Take(ctx context.Context, key string, limit limiter.Limit) (policy.Decision, error) {
	return n.Check(ctx, policy.Request{Key: key, Limit: &limit})
}

// Reset makes the counters of key in the named policy as if unused, and
// returns what a check would then see. Where the policy makes keys of requests
// those are meant as well: "k1" is also the counter of requests that have k1
// where the policy looks first, such as header:x-api-key=k1. The Decision is
// that of the counter closest to denying. After an error other than
// policy.ErrInput nothing is known to be reset. As for Peek and OwnerOf, key
// may be its Fingerprint instead. Another node that has just denied the key may
// go on doing so for up to a second.
func (n *Node) Reset(ctx context.Context, policyName, key string) (policy.Decision, error) {
	return n.engine.Reset(ctx, policyName, key)
}

// CheckAll decides rs and answers in their order. One bad request does not
// spoil the others. The checks of one batch are decided in no particular
// order among themselves; those for one other node travel together. A long
// batch is decided 128 checks at a time, each part within Options.Deadline.
func (n *Node) CheckAll(ctx context.Context, rs []policy.Request) []policy.Outcome {
	return n.CheckAllInto(ctx, nil, rs)
}

// CheckAllInto is CheckAll in the memory of old outcomes, which it overwrites, the Limits of
// their decisions included. Given what it has returned before, it seldom allocates.
func (n *Node) CheckAllInto(ctx context.Context, old []policy.Outcome, rs []policy.Request) []policy.Outcome {
	for i := range rs {
		if rs[i].Peek {
			n.engine.NotePeek(&rs[i])
		}
	}
	return n.engine.CheckAllInto(ctx, old, rs)
}

// Settle charges what a request has really cost, in units, in place of the
// estimate that it was admitted for. The receipt is that of its Decision, and
// actual is charged to each limit that applied. It may be 0. Where units differ,
// use SettleCosts.
//
// What is missing is charged whatever the limits say: a limit that then owes
// more than it holds denies until that has drained, at most for
// Options.MaxDebt. What is too much is given
// back as far as it still counts: not if it has drained meanwhile, or its
// window is over. Any node settles, and a receipt only once: settling again,
// at any node, answers the same way and changes nothing, whatever the cost: that of
// the first counts, and Decision.Cost is only what was asked for now.
//
// The Decision shows the counters afterwards and always admits. A policy whose
// owner could not be asked at the time of the check has a source other than
// limiter.SourceOwner: what was taken from a share is settled by the node that
// did so, and where nobody has counted (limiter.SourceFailOpen) there is
// nothing to settle.
//
// policy.ErrInput: the receipt is none of this cluster's or has expired
// (policy.ErrReceiptExpired), or actual is negative or more than
// limiter.MaxCount; nothing was changed. Any other error says which policies
// are settled and which are not; settling again mends the rest.
func (n *Node) Settle(ctx context.Context, receiptText string, actual int64) (policy.Decision, error) {
	return n.engine.Settle(ctx, receiptText, decide.OneCost(actual))
}

// SettleCosts is Settle with a cost for each limit, by name:
//
//	d, err = node.SettleCosts(ctx, d.Receipt, policy.Costs{"output_tokens": 200})
//
// A limit whose cost is not given keeps its estimate. A name that neither the
// receipt nor any policy in force knows is a policy.ErrInput. Decision.Cost is
// that of the limit closest to denying.
func (n *Node) SettleCosts(ctx context.Context, receiptText string, actual policy.Costs) (policy.Decision, error) {
	return n.engine.Settle(ctx, receiptText, decide.NamedCosts(actual))
}

// SettleSoon is Settle for callers who do not wait for other nodes, such as a
// request that has been served. What this node counts itself is settled when
// it returns, and the rest by the time that the node has closed; where 256
// such settlements are under way already, it is as Settle. What cannot be
// settled is logged, and stays as it was estimated.
func (n *Node) SettleSoon(receiptText string, actual int64) {
	n.engine.SettleSoon(receiptText, decide.OneCost(actual))
}

// SettleCostsSoon is SettleSoon with the named costs of SettleCosts. It does not
// keep actual.
func (n *Node) SettleCostsSoon(receiptText string, actual policy.Costs) {
	n.engine.SettleSoon(receiptText, decide.NamedCosts(actual))
}
