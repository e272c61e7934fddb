package pacer

import (
	"context"
	"net/http"
	"time"

	"github.com/murmurate/murmurate/internal/httpsyntax"
	"github.com/murmurate/murmurate/policy"
)

// shareTimeout bounds how long a response is held while its pause is shared.
const shareTimeout = time.Second

// pauser is an optional interface of a [Waiter]. *murmurate.Node and *client.Client implement it.
type pauser interface {
	Pause(ctx context.Context, r policy.Request, d time.Duration) (policy.Decision, error)
}

// pause holds the key for d in this transport and, through the node, in all that share the policy.
func (c *Call) pause(ctx context.Context, d time.Duration) {
	c.Holds.set(c.Key, time.Now(), d)
	if node, ok := c.Node.(pauser); ok && d > 0 {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), shareTimeout)
		defer cancel()
		// After a failure, each of the others learns of the pause from its own next response.
		_, _ = node.Pause(ctx, policy.Request{Policy: c.Policy, Key: c.Key}, min(d, maxHold))
	}
}

// pauseOf returns how long the sender of a response wants no more requests. refused is set if
// the request may be repeated after that time.
func pauseOf(response *http.Response, now time.Time) (pause time.Duration, refused bool) {
	h := response.Header
	switch response.StatusCode {
	case http.StatusTooManyRequests, http.StatusServiceUnavailable, http.StatusForbidden:
		if pause, ok := httpsyntax.RetryAfter(h, now); ok {
			return pause, true
		}
		return httpsyntax.UntilReset(h, now)
	}
	if age := h.Get("Age"); age == "" || age == "0" { // a cached response has outdated figures
		pause, _ = httpsyntax.UntilReset(h, now)
	}
	return pause, false
}
