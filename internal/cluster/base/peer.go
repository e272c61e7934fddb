package base

import (
	"context"
	"errors"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// ErrNotSent means that the peer did not take a parcel or a call.
var ErrNotSent = errors.New("not sent")

// Peer is this node's conversation with one other member.
type Peer interface {
	// Do asks the peer to decide call and fills results, which has one
	// element for each charge. It returns by the deadline or when ctx ends.
	//
	// *ElsewhereError: answered, nothing charged. limiter.ErrFull: answered,
	// nothing charged. ErrNotSent: not taken, nothing charged. Every other error
	// means that the peer is out of reach for this call; the call may have been
	// charged if its bytes were sent. Do never sends a call twice.
	Do(ctx context.Context, deadline time.Time, call *limiter.Call, results []limiter.Result) error
	// DoEach is Do for many calls at one time. Each is given the Err that Do would return.
	DoEach(ctx context.Context, deadline time.Time, jobs []*limiter.Job)
	// Post brings the peer a parcel for its Custody, and returns the answer by the
	// deadline or when ctx ends. ErrNotSent: it was not taken. With every other
	// error it may have been. Post never sends a parcel twice.
	Post(ctx context.Context, deadline time.Time, parcel []byte) (answer []byte, err error)
	// Reachable reports whether the session is up now.
	Reachable() bool
	// Fresh reports whether the session is up, and the peer has answered what was
	// sent less than that long ago.
	Fresh(within time.Duration) bool
	// Lasts is how long the session has been up without a break, 0 if it is not up.
	Lasts() time.Duration
	// Close ends the session; calls in flight fail. It does not block for
	// longer than a moment, and is idempotent.
	Close()
}

// Connect opens the session to a member. It returns at once; the session
// comes up and stays up by itself until it is closed.
type Connect func(Member) Peer
