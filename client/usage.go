package client

import (
	"cmp"
	"context"
	"errors"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// Usage reads a client's counters without charging, like murmurate.Node.Usage. Unlike
// with Peek, key may be the bare value that requests carry: in a policy keyed by
// header:X-Api-Key, "k1" finds the counter of the requests with that header value. It
// needs no admin token. The errors are those of Check.
func (c *Client) Usage(ctx context.Context, policyName, key string) (policy.Decision, error) {
	known := c.outlines.current.Load()
	d, err := c.usage(ctx, policyName, key)
	if err == nil && c.outlines.current.Load() != known { // the answer included new policies
		return c.usage(ctx, policyName, key)
	}
	return d, err
}

// usage peeks at the keys that key stands for in the current outline.
func (c *Client) usage(ctx context.Context, policyName, key string) (policy.Decision, error) {
	if _, fingerprint := limiter.ParseSubject(key); fingerprint {
		return c.Peek(ctx, policyName, key)
	}
	keys := []string{key}
	if o := c.outlines.current.Load(); o != nil {
		if all, err := o.Set.TargetKeys(&policy.Target{Policy: policyName, Key: key}); err == nil { // the node reports an error
			keys = all
		}
	}
	peeks := make([]policy.Request, len(keys))
	for i := range keys {
		// As a DefaultKey, a value alone does not make a node of release 0.7 warn of two spellings.
		peeks[i] = policy.Request{Policy: policyName, DefaultKey: keys[i], Peek: true}
	}
	var decisions []policy.Decision
	var failed error
	for _, o := range c.CheckAll(ctx, peeks) {
		if errors.Is(o.Err, policy.ErrInput) {
			return policy.Decision{}, o.Err
		}
		decisions = append(decisions, o.Decision)
		failed = cmp.Or(failed, o.Err)
	}
	return policy.MostUsed(decisions[0], decisions[1:]...), failed
}
