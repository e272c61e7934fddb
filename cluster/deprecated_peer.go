package cluster

import (
	"context"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// Peer is this node's session to one other member.
//
// A Peer may also have a method Refused() bool, like transport.Client's. With it, nodes
// that have lost their majority tell dead members from silent ones, and recover sooner.
// It may have a method Alive() bool too. While that returns true, the router waits for the peer,
// and repeats a call that the peer has not accepted.
//
// Deprecated: Use murmurate.Start, with Options.Network to replace the connections.
type Peer interface {
	// Do asks the peer to decide call and fills results, which has one
	// element for each charge. It returns by the deadline or when ctx ends.
	//
	// After an *ElsewhereError or limiter.ErrFull, which are the peer's answers, and after
	// ErrNotSent, nothing was charged. Any other error means that the peer is unreachable for this
	// call, which may have been charged if its bytes were sent. Do never sends a call twice.
	Do(ctx context.Context, deadline time.Time, call *limiter.Call, results []limiter.Result) error
	// DoEach is Do for many calls at once. It sets the Err of each job.
	DoEach(ctx context.Context, deadline time.Time, jobs []*limiter.Job)
	// Post sends the peer a message for its Custody, and returns the reply by the deadline or
	// when ctx ends. After ErrNotSent the peer has not received it; after any other error it
	// may have. Post never sends a message twice.
	Post(ctx context.Context, deadline time.Time, message []byte) (answer []byte, err error)
	// Reachable reports whether the session is up now.
	Reachable() bool
	// Fresh reports whether the session is up, and the peer has answered something that was
	// sent within the given time.
	Fresh(within time.Duration) bool
	// Lasts returns how long the session has been up without a break, or 0 if it is down.
	Lasts() time.Duration
	// Close ends the session; calls in flight fail. It does not block for
	// longer than a moment, and is idempotent.
	Close()
}

// Connect opens the session to a member. It returns at once; the session
// comes up and stays up by itself until it is closed.
//
// Deprecated: Use murmurate.Start, with Options.Network to replace the connections.
type Connect func(Member) Peer
