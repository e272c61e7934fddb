package client

import (
	"context"
	"time"

	"github.com/murmurate/murmurate/httpapi/wire"
	"github.com/murmurate/murmurate/policy"
)

// Pause denies the key of r in the policy r.Policy for the time d, in every process that shares
// them. Call it when a provider asks for a wait. It never shortens a pause, and caps d at
// limiter.MaxPause. It returns what a check would then see, and needs no admin token.
//
// The failure mode does not apply. After an error other than policy.ErrInput the key may not be
// paused, and repeating the call is safe.
func (c *Client) Pause(ctx context.Context, r policy.Request, d time.Duration) (policy.Decision, error) {
	x := c.newCheck(wire.Pause, &r)
	x.call.Request.TTL = d
	if x.err == nil {
		c.run(ctx, &x)
		c.denials.end() // their waits may now be too short
	}
	if x.err != nil {
		return policy.Decision{}, x.err
	}
	return x.reply.Decision, x.reply.Err
}
