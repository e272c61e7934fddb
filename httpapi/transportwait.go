package httpapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"
)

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

// minNodeTimeout is the shortest timeout for Node.Wait, which takes time even if the request
// need not wait.
const minNodeTimeout = 100 * time.Millisecond

// requestWait tracks how much longer one request may wait, over all its attempts.
type requestWait struct {
	transport *Transport
	key       string
	left      time.Duration
}

// untilReady blocks until the request may be sent. It waits for Retry-After first, so that no
// local units are spent while the server refuses requests, and again afterwards, in case a new
// one has arrived.
func (w *requestWait) untilReady(ctx context.Context) error {
	if err := w.untilReleased(ctx); err != nil {
		return err
	}
	if w.transport.Node == nil {
		return nil
	}
	if err := w.untilAdmitted(ctx); err != nil {
		return err
	}
	return w.untilReleased(ctx)
}

// untilReleased blocks while a Retry-After holds the request's key.
func (w *requestWait) untilReleased(ctx context.Context) error {
	for {
		pause := w.transport.holds.remaining(w.key, time.Now())
		if pause <= 0 {
			return ctx.Err()
		}
		until := time.Now().Add(pause)
		if !w.canWait(ctx, pause) || !sleep(ctx, pause) {
			return cmp.Or(ctx.Err(), error(&HeldError{Until: until}))
		}
		w.left -= pause
	}
}

// canWait reports whether the request can wait for pause.
func (w *requestWait) canWait(ctx context.Context, pause time.Duration) bool {
	deadline, ok := ctx.Deadline()
	return pause <= w.left && (!ok || time.Until(deadline) >= pause)
}

// untilAdmitted blocks until the local limit admits the request.
func (w *requestWait) untilAdmitted(ctx context.Context) error {
	begin := time.Now()
	bounded, cancel := context.WithTimeout(ctx, max(w.left, minNodeTimeout))
	defer cancel()
	d, err := w.transport.Node.Wait(bounded, w.transport.Policy, w.key)
	w.left = max(w.left-time.Since(begin), 0)
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return ctx.Err()
	case errors.Is(err, context.DeadlineExceeded) && d.Cooling && d.RetryAfter > 0: // another process shared a pause
		return &HeldError{Until: time.Now().Add(d.RetryAfter)}
	case errors.Is(err, context.DeadlineExceeded):
		return &HeldError{}
	}
	return fmt.Errorf("httpapi: request not sent: policy %q: %w", w.transport.Policy, err)
}
