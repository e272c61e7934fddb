package murmurate

import (
	"context"
	"time"

	"github.com/murmurate/murmurate/policy"
)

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
