package base

import (
	"context"
	"errors"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// ErrNotSent means that a call or message was not sent to the peer.
var ErrNotSent = errors.New("not sent")

// Peer is this node's session with one other member.
type Peer interface {
	// Do asks the peer to decide call and fills results, which has one element for each charge.
	// It returns by the deadline or when ctx ends.
	//
	// After *ElsewhereError or limiter.ErrFull, which the peer answers, and after ErrNotSent,
	// nothing was charged. Any other error means that the peer is unreachable for this call,
	// which may have been charged if its bytes were sent. Do never sends a call twice.
	Do(ctx context.Context, deadline time.Time, call *limiter.Call, results []limiter.Result) error
	// DoEach is like Do for a batch of calls. It sets each job's Err to what Do would return.
	DoEach(ctx context.Context, deadline time.Time, jobs []*limiter.Job)
	// Post sends a transport message to the peer's driver, and returns the answer by the deadline
	// or when ctx ends. After any error but ErrNotSent, the peer may have received the message.
	// Post never sends a message twice.
	Post(ctx context.Context, deadline time.Time, message []byte) (answer []byte, err error)
	// Reachable reports whether the session is up now.
	Reachable() bool
	// Fresh reports whether the session is up, and the peer has answered something that was
	// sent within the given time.
	Fresh(within time.Duration) bool
	// Lasts returns how long the session has been up without a break, or 0 if it is down.
	Lasts() time.Duration
	// Close ends the session, and fails the calls in flight. It blocks only briefly, and is
	// idempotent.
	Close()
}

// Connect opens a session to a member and returns at once. The session connects and reconnects
// in the background until it is closed.
type Connect func(Member) Peer
