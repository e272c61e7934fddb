package cluster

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
	Health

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
	// Send is like Post for a message that needs no answer and may be lost. It does not wait. If it reports
	// false, the session cannot send such a message now.
	Send(message []byte, within time.Duration) bool
	// NoteEcho tells the session that the peer has confirmed a message that was sent age ago.
	NoteEcho(age time.Duration)
	// Incompatible reports whether the session is down because the peer runs a release too far from this node's.
	Incompatible() bool
	// NoteTooOld says that the peer runs such a release, although it has passed the handshake. The session
	// is then down and incompatible for good. A peer that restarts gets a new session.
	NoteTooOld()
	// Distrusted reports whether the session is down because one end does not accept the other's certificate.
	Distrusted() bool
	// Idle opens another session to the same member, which sends nothing. The caller closes it. Idle
	// returns nil if such a session could not tell whether the peer has exited.
	Idle() Peer
	// Close ends the session, and fails the calls in flight. It blocks only briefly, and is
	// idempotent.
	Close()
}

// Health is what a session knows about its peer's process, from the best news to the worst.
type Health interface {
	// Reachable reports whether the session is up now.
	Reachable() bool
	// Lasts returns how long the session has been up without a break, or 0 if it is down.
	Lasts() time.Duration
	// Answered reports whether the session is open, and the peer has been silent for less than d.
	Answered(d time.Duration) bool
	// Alive reports whether a peer that has not answered a call is worth waiting for.
	Alive() bool
	// BrokeWithin reports whether the connection has broken less than d ago, as it does when the
	// process ends.
	BrokeWithin(d time.Duration) bool
	// Refused reports whether the peer's address refuses connections, unlike that of a slow or
	// silent peer. A firewall can cause that too.
	Refused() bool
	// Exited reports whether the session has proof that the process has ended.
	Exited() bool
}

// Connect opens a session to a member and returns at once. The session connects and reconnects
// in the background until it is closed.
type Connect func(Member) Peer
