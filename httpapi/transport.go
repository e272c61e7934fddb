package httpapi

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/murmurate/murmurate/httpapi/internal/pacer"
	"github.com/murmurate/murmurate/policy"
)

// Defaults of a [Transport].
const (
	DefaultRetries = 2
	DefaultMaxWait = time.Minute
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
// according to RateLimit, RateLimit-Remaining, X-RateLimit-Remaining, X-Rate-Limit-Remaining or the
// headers of OpenAI and Anthropic. It does so after any status, but retries only after those three.
//
// Under a concurrency limit, a request holds a slot until its response's body is read to the end or
// closed, or its context ends. A body that nobody reads for the limit's TTL loses its slot, and can
// still be read. Node must be a murmurate.Node or a client.Client for that, or pass the context of
// Wait on to one.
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

	holds pacer.Holds
}

// RoundTrip sends r when the limits allow it. See [Transport].
func (t *Transport) RoundTrip(r *http.Request) (*http.Response, error) {
	if err := t.validate(r); err != nil {
		pacer.CloseBody(r)
		return nil, err
	}
	call := pacer.Call{
		Node:      t.Node,
		Policy:    t.Policy,
		Key:       t.key(r),
		Base:      t.base(),
		Holds:     &t.holds,
		Retries:   t.retries(),
		WaitLeft:  t.maxWait(),
		HeldError: func(until time.Time) error { return &HeldError{Until: until} },
	}
	return call.Send(r)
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

// HeldError is returned for a request that a [Transport] did not send because it would have to
// wait longer than its context or MaxWait allows. It wraps context.DeadlineExceeded, and is a
// net.Error that reports a timeout.
type HeldError struct {
	// Until is when the server accepts requests again. It is zero if the request waited for
	// the local limit.
	Until time.Time
}

// Error describes which limit held the request.
func (e *HeldError) Error() string {
	if e.Until.IsZero() {
		return "httpapi: request not sent: its own limit has no room for it in the time that it may wait"
	}
	return "httpapi: request not sent: the other side takes none before " + e.Until.UTC().Format(time.RFC3339)
}

// Unwrap returns context.DeadlineExceeded.
func (e *HeldError) Unwrap() error { return context.DeadlineExceeded }

// Timeout returns true.
func (e *HeldError) Timeout() bool { return true }

// Temporary returns true. It completes the net.Error interface.
func (e *HeldError) Temporary() bool { return true }
