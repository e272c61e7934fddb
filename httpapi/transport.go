package httpapi

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/murmurate/murmurate/policy"
)

// Defaults of a [Transport].
const (
	DefaultRetries = 2
	DefaultMaxWait = time.Minute
)

// maxDrain and maxDrainTime bound the reading of a discarded response, which lets its
// connection be reused.
const (
	maxDrain     = 4 << 10
	maxDrainTime = 100 * time.Millisecond
)

// Waiter paces calls at the rate of a limit. It must be safe for concurrent use.
// *murmurate.Node and *client.Client implement it.
type Waiter interface {
	// Wait blocks until the policy admits a call for key, and charges it. It returns an error
	// if ctx ends first or the call can never be admitted.
	Wait(ctx context.Context, policyName, key string) (policy.Decision, error)
}

// Transport is an [http.RoundTripper] that keeps outgoing requests within a local limit and
// the server's. It sends a request when Node admits it. If the response is 429, 503 or 403
// with Retry-After (RFC 9110, section 10.2.3) or Retry-After-Ms, it holds later requests with the
// same key until then. It also retries the request, if that has no body or has GetBody.
//
// Without those headers, it holds requests until the reset of a limit that has nothing remaining
// according to RateLimit, RateLimit-Remaining, X-RateLimit-Remaining or the headers of OpenAI and
// Anthropic. It does so after any status, but retries only after those three.
//
// If one of GitHub's secondary rate limits names no time, the wait is a minute, and doubles with
// each retry. To recognize one, the Transport waits up to a second for the start of the body of
// a 403 or 429 that names no time. The caller can still read the whole body.
//
// If Node has the Pause method of murmurate.Node and client.Client, the wait applies to every
// process that uses the same policy and key.
//
// All waiting is bounded by the request's context and by MaxWait. If there is no time or
// attempt left for a retry, the last response is returned. A request that would wait too
// long before its first attempt fails with a [*HeldError]. One response holds a key for at
// most an hour, whatever its Retry-After.
//
// The zero value uses http.DefaultTransport, has no local limit and honors Retry-After. A
// Transport is safe for concurrent use. It must not be copied or modified after first use.
type Transport struct {
	// Node enforces the local limit. Nil: there is none.
	Node Waiter
	// Policy names Node's policy for these calls.
	Policy string
	// Key returns a request's key, for both the local limit and Retry-After. It must be safe
	// for concurrent use. Nil: the host and port of the URL.
	Key func(*http.Request) string
	// Base sends the requests. Nil: http.DefaultTransport.
	Base http.RoundTripper
	// Retries is the most times that a refused request is sent again. 0: DefaultRetries.
	// Negative: never.
	Retries int
	// MaxWait bounds the total time that a request waits, not counting its round trips. 0:
	// DefaultMaxWait. Negative: it never waits. Node always gets at least 100 ms to answer.
	MaxWait time.Duration

	holds holds
}

// RoundTrip sends r when the limits allow it. See [Transport].
func (t *Transport) RoundTrip(r *http.Request) (*http.Response, error) {
	if err := t.validate(r); err != nil {
		closeBody(r)
		return nil, err
	}
	wait := requestWait{transport: t, key: t.key(r), left: t.maxWait()}
	if err := wait.untilReady(r.Context()); err != nil {
		closeBody(r)
		return nil, err
	}
	for attempt, send := 0, r; ; attempt++ {
		response, err := t.base().RoundTrip(send)
		if err != nil {
			return nil, err
		}
		pause, refused := pauseOf(response, time.Now())
		if !refused && isSecondaryLimit(response) {
			pause = secondaryLimitPause(attempt)
			refused = true
		}
		t.pause(r.Context(), wait.key, pause)
		if !refused || attempt >= t.retries() || !wait.canWait(r.Context(), pause) {
			return response, nil
		}
		send, err = rewind(r)
		if err != nil {
			return response, nil //nolint:nilerr // r cannot be retried, so its response stands
		}
		if err := wait.untilReady(r.Context()); err != nil {
			return abandonRetry(r.Context(), response, send, err)
		}
		discard(response)
	}
}

// abandonRetry ends a retry whose wait failed with err. It returns the last response if the
// wait would merely take too long, and err if ctx has ended or there is another cause.
func abandonRetry(ctx context.Context, response *http.Response, send *http.Request, err error) (*http.Response, error) {
	closeBody(send)
	if ctx.Err() != nil || !errors.Is(err, context.DeadlineExceeded) {
		_ = response.Body.Close()
		return nil, err
	}
	return response, nil
}

// CloseIdleConnections closes the idle connections of Base, if Base supports that.
// [http.Client.CloseIdleConnections] calls it.
func (t *Transport) CloseIdleConnections() {
	if base, ok := t.base().(interface{ CloseIdleConnections() }); ok {
		base.CloseIdleConnections()
	}
}

// validate returns an error if r or the Transport is unusable.
func (t *Transport) validate(r *http.Request) error {
	switch {
	case r.URL == nil:
		return errors.New("httpapi: the request has no URL")
	case t.Node != nil && isNil(t.Node):
		return errors.New("httpapi: Transport.Node is a nil pointer; was the error of murmurate.Start looked at?")
	}
	return nil
}

// key returns the rate limit key of r: the result of t.Key, or else the host.
func (t *Transport) key(r *http.Request) string {
	if t.Key != nil {
		return t.Key(r)
	}
	return strings.ToLower(r.URL.Host)
}

func (t *Transport) base() http.RoundTripper {
	if t.Base != nil {
		return t.Base
	}
	return http.DefaultTransport
}

func (t *Transport) retries() int {
	if t.Retries == 0 {
		return DefaultRetries
	}
	return t.Retries
}

func (t *Transport) maxWait() time.Duration {
	if t.MaxWait == 0 {
		return DefaultMaxWait
	}
	return max(t.MaxWait, 0)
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

func closeBody(r *http.Request) {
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
