package pacer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/murmurate/murmurate/internal/waiter"
	"github.com/murmurate/murmurate/policy"
)

// maxDrain and maxDrainTime bound the reading of a discarded response, which lets its
// connection be reused.
const (
	maxDrain     = 4 << 10
	maxDrainTime = 100 * time.Millisecond
)

// Waiter enforces the local limit. See httpapi.Waiter.
type Waiter interface {
	Wait(ctx context.Context, policyName, key string) (policy.Decision, error)
}

// Call is one outgoing request with its retries.
type Call struct {
	// Node enforces the local limit of Policy for Key. Nil: there is none.
	Node   Waiter
	Policy string
	Key    string
	// Base sends each attempt.
	Base http.RoundTripper
	// Holds is shared by all calls of a transport.
	Holds *Holds
	// Retries is the most times that a refused request is sent again.
	Retries int
	// WaitLeft is how much longer the request may wait, over all its attempts.
	WaitLeft time.Duration
	// HeldError returns the error for a request that would wait too long, which must wrap
	// context.DeadlineExceeded. until is zero if the request waited for the local limit.
	HeldError func(until time.Time) error

	slots waiter.Slots // of the latest attempt
}

// Send sends r when the limits allow it. It follows the rules of [http.RoundTripper].
func (c *Call) Send(r *http.Request) (response *http.Response, err error) {
	defer func() {
		if response == nil { // also if Base panics
			c.slots.Release(r.Context())
		} else {
			holdSlots(&c.slots, r, response)
		}
	}()
	return c.sendWithRetries(r)
}

// sendWithRetries is Send, but leaves the slots of the last attempt to its caller.
func (c *Call) sendWithRetries(r *http.Request) (*http.Response, error) {
	if err := c.untilReady(r.Context()); err != nil {
		CloseBody(r)
		return nil, err
	}
	for attempt, send := 0, r; ; attempt++ {
		response, err := c.Base.RoundTrip(send)
		if err != nil {
			return nil, err
		}
		pause, refused := pauseOf(response, time.Now())
		if !refused && isSecondaryLimit(response) {
			pause = secondaryLimitPause(attempt)
			refused = true
		}
		c.pause(r.Context(), pause)
		if !refused || attempt >= c.Retries || !c.canWait(r.Context(), pause) {
			return response, nil
		}
		send, err = rewind(r)
		if err != nil {
			return response, nil //nolint:nilerr // r cannot be retried, so its response stands
		}
		c.slots.Release(r.Context()) // or the retry could wait for its own slot
		if err := c.untilReady(r.Context()); err != nil {
			c.slots.Release(r.Context())
			return abandonRetry(r.Context(), response, send, err)
		}
		discard(response)
	}
}

// abandonRetry ends a retry whose wait failed with err. It returns the last response if the
// wait would merely take too long, and err if ctx has ended or there is another cause.
func abandonRetry(ctx context.Context, response *http.Response, send *http.Request, err error) (*http.Response, error) {
	CloseBody(send)
	if ctx.Err() != nil || !errors.Is(err, context.DeadlineExceeded) {
		_ = response.Body.Close()
		return nil, err
	}
	return response, nil
}

// errNoBody means that a request's body cannot be sent again.
var errNoBody = errors.New("the body is gone")

// rewind returns r with a fresh body for a retry. It does not modify r.
func rewind(r *http.Request) (*http.Request, error) {
	if r.Body == nil || r.Body == http.NoBody {
		return r, nil
	}
	if r.GetBody == nil {
		return nil, errNoBody
	}
	body, err := r.GetBody()
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errNoBody, err)
	}
	next := r.WithContext(r.Context())
	next.Body = body
	return next, nil
}

// CloseBody closes the body of a request that will not be sent.
func CloseBody(r *http.Request) {
	if r.Body != nil {
		_ = r.Body.Close()
	}
}

// discard drains a short response body and closes it.
func discard(response *http.Response) {
	timer := time.AfterFunc(maxDrainTime, func() { _ = response.Body.Close() })
	defer timer.Stop()
	_, _ = io.CopyN(io.Discard, response.Body, maxDrain)
	_ = response.Body.Close()
}
