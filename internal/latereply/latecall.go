package latereply

import (
	"cmp"
	"errors"
	"sync"
	"time"

	"github.com/murmurate/murmurate/internal/counter"
	"github.com/murmurate/murmurate/internal/keyspace"
	"github.com/murmurate/murmurate/internal/timing"
	"github.com/murmurate/murmurate/limiter"
)

// ErrMaybeCharged accompanies the error of a denied check whose estimate the owner may have
// charged. Repeating the check with its ID recovers the receipt.
var ErrMaybeCharged = errors.New("the estimate may have been charged; if the check has an id, repeat it to get the receipt")

// Patience returns how long a silent peer counts as alive, given the deadline or 0 if none is set.
func Patience(deadline time.Duration) time.Duration {
	return min(cmp.Or(deadline, timing.Deadline), timing.Deadline)
}

// OwnDeadline is a context key. Its value, a time.Time, replaces the context's deadline while a
// node waits for its own disk or standby, for a key that it owns.
type OwnDeadline struct{}

// ErrSilent is the Cause when the peer stops answering before the deadline. The caller can
// wait for the reply, or try the member that replaces the peer.
var ErrSilent = errors.New("the peer has stopped answering")

// Error is the error for a call that has no reply yet but may still get one.
type Error struct {
	// Cause is why the wait ended.
	Cause error
	// Done is closed by Finish, once the reply has arrived or the connection has ended.
	// Results and Refused are valid from then on.
	Done chan struct{}
	// Results is the peer's decision, or nil if there is none.
	Results []limiter.Result
	// Counter is a copy of the operations of an Update. It has their results, if there are Results.
	Counter []counter.Op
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
func (e *Error) Finish(results []limiter.Result, refused bool) {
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
func (e *Error) OnFinish(f func()) {
	e.mu.Lock()
	finished := e.finished
	e.onFinish = append(e.onFinish, f)
	e.mu.Unlock()
	if finished {
		f()
	}
}

func (e *Error) Error() string { return e.Cause.Error() }

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Cause }
