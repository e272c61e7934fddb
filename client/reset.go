package client

import (
	"context"
	"errors"
	"net/http"

	"github.com/murmurate/murmurate/httpapi/wire"
	"github.com/murmurate/murmurate/policy"
)

// Reset clears the counters of key in the named policy, and returns what a check of that key
// would then see. Like the methods for overrides, it needs an admin token. A refusal is a
// policy.ErrInput or a [*StatusError].
//
// It leaves durable and billed usage, which [Client.ResetLimit] deletes. If the policy has no other
// kind, it only ends the key's pause, and fails.
//
// It also clears the client's own counters, even if no node answers.
func (c *Client) Reset(ctx context.Context, policyName, key string) (policy.Decision, error) {
	if p := policy.Declared(ctx, policyName); p != nil {
		// The caller is an httpapi.Limiter, which returns no decision.
		return policy.Decision{}, c.resetLimiter(ctx, p, key)
	}
	err := c.admin(ctx, "/v1/reset", key, target{Policy: policyName, Key: key}, new(struct{}))
	c.resetLocally(&policy.Request{Policy: policyName, Key: key}, err)
	if err != nil {
		return policy.Decision{}, err
	}
	d, _ := c.Peek(ctx, policyName, key) // the reset succeeded; d.Source shows if the peek failed
	return d, nil
}

// ResetLimit clears the counter that key has for one limit of the named policy, and ends the key's pause.
// It returns the durable or billed usage that it has deleted. Its errors are those of [Client.Reset].
func (c *Client) ResetLimit(ctx context.Context, policyName, key, limit string) ([]policy.ClearedUsage, error) {
	if limit == "" {
		return nil, &policy.InputError{Field: "limit", Detail: "must name a limit of the policy"}
	}
	request := struct {
		target
		Limit string `json:"limit"`
	}{target{Policy: policyName, Key: key}, limit}
	var answer struct {
		Cleared []policy.ClearedUsage `json:"cleared"`
	}
	err := c.admin(ctx, "/v1/reset", key, request, &answer)
	return answer.Cleared, err
}

// ResetPolicy clears every counter of the named policy in the whole cluster. For a protected
// policy the error is a [*StatusError] with status 409.
func (c *Client) ResetPolicy(ctx context.Context, policyName string) error {
	return c.doJSON(ctx, http.MethodPost, "/v1/reset", target{Policy: policyName, All: true}, new(struct{}))
}

// resetLimiter clears the counters of key under the limits of p, and keeps those of other limits with its name.
func (c *Client) resetLimiter(ctx context.Context, p *policy.Inline, key string) error {
	if c.life.Err() != nil {
		return ErrClosed
	}
	call := wire.ResetCall(p, key)
	_, err := c.sendTarget(ctx, "/v1/reset", &call)
	c.resetLocally(&call.Request, err)
	return err
}

// resetLocally clears the client's own counters of r, after a reset that has ended with err.
// They decide while no node answers, so only a node's refusal keeps them.
func (c *Client) resetLocally(r *policy.Request, err error) {
	isRefused := err != nil && !errors.Is(err, ErrUnavailable)
	if isRefused || !c.countsLocally(r) {
		return
	}
	applied, _ := c.applied(r) // none if the outline cannot tell
	for i := range applied {
		c.local.ResetKey(r, &applied[i])
	}
}
