package base

import (
	"errors"
	"fmt"
	"time"
)

// ErrUnreachable is every failure to have a call decided by the owner of its
// key. The caller applies the policy's failure mode.
var ErrUnreachable = errors.New("owner out of reach")

// ErrNoOwner is the UnreachableError.Err of a client that knows no owner yet.
var ErrNoOwner = errors.New("no owner is known")

// ErrNoSession is the UnreachableError.Err when the session to the owner is
// down, so that nothing was sent.
var ErrNoSession = errors.New("not connected")

// ElsewhereError is what a node answers that has not got the counters of a call.
// Nothing was charged.
type ElsewhereError struct {
	// Holder is the id of the member that has them, or is about to, as far as this
	// node knows; empty if it knows nobody.
	Holder string
}

// Error names the member.
func (e *ElsewhereError) Error() string {
	if e.Holder == "" {
		return "the counters of this key are nowhere yet"
	}
	return "the counters of this key are with " + e.Holder
}

// UnreachableError is the ErrUnreachable with its details.
type UnreachableError struct {
	// Member is the id of the owner, empty if none is known.
	Member string
	// Err is the cause: ErrNoOwner, ErrNoSession, an *ElsewhereError (the members
	// did not agree in time on who has the counters) or the Peer's error.
	Err error
}

// Error names the member and the cause.
func (e *UnreachableError) Error() string {
	if e.Member == "" {
		return e.Err.Error()
	}
	if errors.Is(e.Err, ErrNotKept) {
		return fmt.Sprintf("owner %s refused the call: %v", e.Member, e.Err)
	}
	return fmt.Sprintf("owner %s is out of reach: %v", e.Member, e.Err)
}

// Unwrap returns the cause.
func (e *UnreachableError) Unwrap() error { return e.Err }

// Is matches ErrUnreachable.
func (e *UnreachableError) Is(target error) bool { return target == ErrUnreachable }

// IsElsewhere reports whether err is a redirect: an *ElsewhereError, or an error that wraps one.
func IsElsewhere(err error) bool {
	_, is := errors.AsType[*ElsewhereError](err)
	return is
}

// ErrNotKept means that a counter could not be kept where it is to outlive its owner,
// in time or at all: a durable one on disk, or one of a limit that cuts must not exceed
// on the standby. A call with a durable limit was not charged; any other may have been.
var ErrNotKept = errors.New("the counter cannot be updated safely")

// Kept waits until something is on disk. Its error says why it is not.
type Kept = func(within time.Duration) error

// The reasons for refusing an eviction.
var (
	// ErrNoMember means that the cluster does not list the name.
	ErrNoMember = errors.New("no member of this name has a place in the cluster")
	// ErrMemberAlive means that the member is reachable, and would be back at once.
	ErrMemberAlive = errors.New("the member is alive, or was until a moment ago")
	// ErrMinority means that this node has no quorum, so it may be the one that is cut off.
	ErrMinority = errors.New("this node does not reach a majority of the members")
)

// MemberAlive returns an ErrMemberAlive that says what to do.
func MemberAlive(id string) error {
	return fmt.Errorf("%w: %q; stop it first, with SIGTERM, or try again in 10 seconds if it has crashed", ErrMemberAlive, id)
}
