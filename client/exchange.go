package client

import (
	"context"
	"crypto/rand"
	"errors"
	"time"

	"github.com/murmurate/murmurate/client/remote"
	"github.com/murmurate/murmurate/httpapi/wire"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

const (
	// maxRounds bounds how often a call is sent while nodes ask for more of its request.
	maxRounds = 16
	// maxRepeats bounds how often an idempotent call is sent again after its batch was lost.
	maxRepeats = 2
)

var errRounds = errors.New("the nodes keep asking for more of the request")

// exchange is one call, from its first sending to its reply.
type exchange struct {
	call    wire.Call
	pending *remote.Pending
	sent    time.Time // when it was last submitted
	reply   wire.Reply
	// err is why there is no reply. Errors that a node replied with are in reply.
	err error
	// named is set if the caller chose the call's ID, and so can ask for the same lease again.
	named bool
	// resent is set once an attempt without a reply may have been executed.
	resent bool
	// throttled is set for a single check during a flood. It waits for at most Timeout to be sent.
	throttled bool
	// urgent is set during a flood of other policies.
	urgent bool

	// cached is set if the reply is from the client's cache of denials.
	cached bool
	// cacheFor is for how long that cache may keep a node's reply, and generation is that of the cache when x began.
	cacheFor   time.Duration
	generation uint64
}

// mayHaveChanged reports whether an earlier attempt of x may have changed a count.
func (x *exchange) mayHaveChanged() bool {
	return x.resent && (x.call.Request.ID != "" || x.call.Op == wire.Settle || x.call.Op == wire.SettleUsage)
}

// batcherOf returns the batcher that sends x.
func (c *Client) batcherOf(x *exchange) *remote.Batcher {
	if x.call.Request.ID != "" {
		return &c.retrier
	}
	return &c.batcher
}

// do executes a call that is not a check. The error is the exchange's or the reply's.
func (c *Client) do(ctx context.Context, call wire.Call) (*wire.Reply, error) {
	x := &exchange{call: call}
	if c.local.Issued(call.Token) {
		x.reply.Decision, x.err = c.local.Do(&x.call)
		return &x.reply, x.err
	}
	c.run(ctx, x)
	if call.Op == wire.Settle || call.Op == wire.SettleUsage {
		c.denials.end()
	}
	if x.err != nil {
		return &x.reply, x.err
	}
	return &x.reply, x.reply.Err
}

// run sends the calls together, and gives each a reply or an error. It repeats a call only if a
// node has refused it uncharged, or if it is idempotent.
func (c *Client) run(ctx context.Context, xs ...*exchange) {
	c.flood.callers.Add(1)
	defer c.flood.callers.Add(-1)

	var waited time.Duration // without the time to read requests, which their senders control
	for round := 0; len(xs) > 0; round++ {
		began := time.Now()
		xs = c.submit(ctx, xs)
		for _, x := range xs {
			c.await(ctx, x)
		}
		waited += time.Since(began)
		again := xs[:0]
		for _, x := range xs {
			switch {
			case x.err != nil:
				repeatable := round < maxRepeats && x.call.Idempotent() && errors.Is(x.err, ErrUncertain)
				if repeatable && ctx.Err() == nil && c.hasTime(waited) {
					x.resent = true
					again = append(again, x)
				}
			case len(x.reply.Missing) == 0:
			case round == maxRounds || x.call.Snapshot == nil:
				x.err = &unavailableError{cause: errRounds}
			case !c.hasTime(waited):
				x.err = &unavailableError{cause: context.DeadlineExceeded}
			default:
				c.addMissing(x)
				again = append(again, x)
			}
		}
		xs = again
	}
}

// hasTime reports whether a call that has waited so long for nodes may be sent again.
func (c *Client) hasTime(waited time.Duration) bool {
	return waited < c.options.Timeout || waited < c.options.Timeout+c.slack()
}

// submit queues the calls that can be sent, and returns them.
func (c *Client) submit(ctx context.Context, xs []*exchange) []*exchange {
	sendable := xs[:0]
	messages := make([]*remote.Pending, 0, len(xs))
	var retried []*remote.Pending
	now := time.Now()
	deadline, _ := ctx.Deadline()
	for _, x := range xs {
		x.pending = &remote.Pending{Message: x.call.Encode(), Deadline: deadline, Urgent: x.urgent}
		if x.throttled {
			x.pending.SendBy = now.Add(c.options.Timeout)
		}
		x.reply = wire.Reply{}
		x.err = nil
		x.sent = now
		if (x.call.Op == wire.Acquire || x.call.Op == wire.Admit) && !x.named {
			x.pending.Orphan = c.releaseOrphan
		}
		switch {
		case len(x.pending.Message) > wire.MaxCallBytes:
			x.err = wire.ErrTooLarge
		case ctx.Err() != nil:
			x.err = interrupted(ctx, false)
		case x.call.Request.ID != "":
			sendable = append(sendable, x)
			retried = append(retried, x.pending)
		default:
			sendable = append(sendable, x)
			messages = append(messages, x.pending)
		}
	}
	c.batcher.Submit(messages...)
	if len(retried) > 0 {
		c.retrier.Submit(retried...)
	}
	return sendable
}

// await waits for the reply to x. The batch has its own timeout, and does not depend on ctx.
func (c *Client) await(ctx context.Context, x *exchange) {
	select {
	case <-x.pending.Done:
	case <-ctx.Done():
		if sent, done := c.batcherOf(x).Abandon(x.pending); !done {
			x.err = interrupted(ctx, sent || x.resent)
			return
		}
	}
	x.err = x.pending.Err
	if errors.Is(x.err, remote.ErrExpired) {
		x.err = &unavailableError{cause: x.err}
	}
	if x.err != nil {
		if x.mayHaveChanged() && !errors.Is(x.err, ErrUncertain) {
			x.err = &unavailableError{x.err, true}
		}
		return
	}
	if err := x.reply.Decode(x.pending.Reply); err != nil {
		x.reply = wire.Reply{}
		x.err = &unavailableError{err, true}
	}
	x.cacheFor = x.reply.Decision.CacheFor
	x.reply.Decision.CacheFor = 0 // it is not for the caller, whose cache would add to the client's
	if errors.Is(x.reply.Err, policy.ErrOverloaded) {
		c.flood.noteRefusal(x.sent)
	}
	if x.mayHaveChanged() && !errors.Is(x.reply.Err, policy.ErrInput) {
		x.reply.Err = limiter.MaybeApplied(x.reply.Err) // the node knows only its own attempt
	}
}

// addMissing adds to the snapshot of x the request fields that a node found missing. It
// tries the newer outline first, because the node also asks for fallbacks, such as a
// cookie, that the request may not need.
func (c *Client) addMissing(x *exchange) {
	s := x.call.Snapshot
	before := s.Len()
	c.record(x)
	if s.Len() == before {
		s.Add(x.reply.Missing)
	}
}

// record adds to the snapshot of x the request fields that the current outline reads.
func (c *Client) record(x *exchange) {
	if o := c.outlines.current.Load(); o != nil {
		o.Record(x.call.Snapshot, x.call.Request)
	}
}

// newCheck prepares the exchange of a check or acquisition. It sets err if r is invalid.
func (c *Client) newCheck(op wire.Op, r *policy.Request) exchange {
	if r.CachedDenials != nil {
		op = wire.ReportDenials
	}
	x := exchange{call: wire.Call{Op: op, Request: *r}, named: r.ID != ""}
	if !x.named && c.needsID(op, r) {
		x.call.Request.ID = rand.Text()
	}
	x.err = r.Validate()
	if x.err == nil && r.Limit != nil {
		_, x.err = new(policy.Set).Apply(nil, r, policy.MatchOptions{})
	}
	if x.err == nil && r.Attributes != nil {
		x.call.Snapshot = wire.Record(r.Attributes)
		c.record(&x)
	}
	return x
}

// needsID reports whether the client generates an ID for r, so that it can be retried.
func (c *Client) needsID(op wire.Op, r *policy.Request) bool {
	switch {
	case op == wire.Check && r.Peek, op == wire.Pause:
		return false
	case op == wire.Acquire || c.options.RetryChecks:
		return true
	}
	return op == wire.Admit && (r.Receipt || c.takesSlots(r))
}
