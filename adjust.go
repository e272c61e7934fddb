package murmurate

import (
	"context"

	"github.com/murmurate/murmurate/policy"
)

// Adjust adds to a key's usage in the current period, or subtracts from it, without a check:
//
//	_, err := node.Adjust(ctx, policy.Adjustment{
//		Target: policy.Target{Policy: "plan", Key: "acme"},
//		Cost:   -500,
//		ID:     "ticket-81",
//	})
//
// It is never denied, and usage does not fall below zero. It changes every kind of limit except a
// concurrency limit. The Decision describes the counters afterwards. Its Repeated is set if an
// adjustment of this key with the same ID was applied in the last 24 hours, so that nothing has changed.
//
// The error is a policy.ErrInput if a is invalid, or if its ID was used with other costs. After any
// other error, repeat the call with the same ID. Without an ID, that is safe only if the error does
// not match [policy.ErrMaybeApplied].
func (n *Node) Adjust(ctx context.Context, a policy.Adjustment) (policy.Decision, error) {
	return n.impl().Adjust(ctx, &a)
}
