package limiter

import (
	"cmp"
	"errors"
	"sync"
	"time"

	"github.com/murmurate/murmurate/internal/timing"
	"github.com/murmurate/murmurate/limiter/keyspace"
)

// ErrMaybeCharged accompanies the error of a denied check whose estimate the owner may have
// charged. Repeating the check with its ID recovers the receipt.
var ErrMaybeCharged = errors.New("the estimate may have been charged; if the check has an id, repeat it to get the receipt")

// PeerPatience returns how long a silent peer counts as alive, given the deadline or 0 if none is set.
func PeerPatience(deadline time.Duration) time.Duration {
	return min(cmp.Or(deadline, timing.Deadline), timing.Deadline)
}

// ErrPeerSilent is the Cause when the peer stops answering before the deadline. The caller can
// wait for the reply, or try the member that replaces the peer.
var ErrPeerSilent = errors.New("the peer has stopped answering")

// LateReplyError is the error for a call that has no reply yet but may still get one.
type LateReplyError struct {
	// Cause is why the wait ended.
	Cause error
	// Done is closed by Finish, once the reply has arrived or the connection has ended.
	// Results and Refused are valid from then on.
	Done chan struct{}
	// Results is the peer's decision, or nil if there is none.
	Results []Result
	// Counter is a copy of the operations of an Update. It has their results, if there are Results.
	Counter []keyspace.CounterOp
	// Program has the outcome of an Execute, if there are Results.
	Program *keyspace.Program
	// Refused is set if the peer has certainly not charged the call.
	Refused bool

	mu       sync.Mutex
	finished bool
	onFinish []func()
}

// Finish records the outcome of the call, closes Done, and runs the functions given to
// OnFinish, in order. It keeps results and must be called only once.
func (e *LateReplyError) Finish(results []Result, refused bool) {
	e.mu.Lock()
	e.Results = results
	e.Refused = refused
	e.finished = true
	close(e.Done)
	callbacks := e.onFinish
	e.mu.Unlock()
	for _, f := range callbacks {
		f()
	}
}

// OnFinish arranges for f to run inside Finish, or runs it now if the call has finished.
// f must not modify Results. The transport calls Finish with its session locked, so
// f must not block or use a session.
func (e *LateReplyError) OnFinish(f func()) {
	e.mu.Lock()
	finished := e.finished
	e.onFinish = append(e.onFinish, f)
	e.mu.Unlock()
	if finished {
		f()
	}
}

func (e *LateReplyError) Error() string { return e.Cause.Error() }

// Unwrap returns the cause.
func (e *LateReplyError) Unwrap() error { return e.Cause }
