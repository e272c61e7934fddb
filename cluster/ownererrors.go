package cluster

import (
	"errors"
	"fmt"
	"time"

	"github.com/murmurate/murmurate/internal/overload"
	"github.com/murmurate/murmurate/limiter"
)

// ErrUnreachable matches every failure to get a decision from a key's owner. The caller applies
// the policy's failure mode.
var ErrUnreachable = errors.New("owner out of reach")

// ErrNoOwner is the UnreachableError.Err of a client that knows no owner yet.
var ErrNoOwner = errors.New("no owner is known")

// ErrNoSession is the UnreachableError.Err when the session to the owner is
// down, so that nothing was sent.
var ErrNoSession = errors.New("not connected")

// ElsewhereError is a redirect from a node that cannot decide a call, usually because it does
// not have the counters. Nothing was charged.
type ElsewhereError struct {
	// Holder is the ID of the member that has the counters or is about to, as far as this node
	// knows. It is empty if no such member is known yet, and the router then tries again. If it names
	// the answering node itself, no owner is expected soon, and the router falls back to its share.
	Holder string
}

// Error names the member.
func (e *ElsewhereError) Error() string {
	if e.Holder == "" {
		return "no node has taken over this key yet"
	}
	return "the counters of this key are with " + e.Holder
}

// UnreachableError is an ErrUnreachable with the member and the cause.
type UnreachableError struct {
	// Member is the owner's ID, or empty if no owner is known.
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
	if errors.Is(e.Err, ErrInDoubt) {
		return fmt.Sprintf("owner %s did not complete the call: %v", e.Member, e.Err)
	}
	if errors.Is(e.Err, ErrNotKept) {
		return fmt.Sprintf("owner %s refused the call: %v", e.Member, e.Err)
	}
	if redirect, is := errors.AsType[*ElsewhereError](e.Err); is && redirect.Holder == e.Member {
		return fmt.Sprintf("the owner is out of reach: node %s is cut off from it, or from the majority", e.Member)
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

// LateError wraps the error of a call that has run out of time although its owner is live.
type LateError struct {
	Err error
}

// Error replaces the message of Err, which would say that the owner is out of reach.
func (e *LateError) Error() string {
	return "the key's owner has not answered this call in time, although it has answered recently"
}

// Unwrap returns Err.
func (e *LateError) Unwrap() error { return e.Err }

// OwnerAfter returns what the error of a call says about its owner. The current view cannot tell that,
// because the owner may have come back since.
func OwnerAfter(err error) overload.Owner {
	if errors.Is(err, ErrNotKept) {
		return overload.Declined
	}
	if _, late := errors.AsType[*LateError](err); late {
		return overload.Live
	}
	return overload.Gone
}

// ErrNotKept means that a counter could not be stored safely in time: on disk for a durable
// limit, or on the standby for a conserved one. A call with a durable limit was not charged, unless
// the error also matches policy.ErrMaybeApplied. Any other call may have been.
var ErrNotKept = errors.New("the counter cannot be updated safely")

// ErrInDoubt is the ErrNotKept of a call with a durable limit that may have been applied.
var ErrInDoubt = fmt.Errorf("%w, and %w", ErrNotKept, ErrMaybeApplied)

// ErrMaybeApplied is part of the error of a call that may have changed a durable count.
var ErrMaybeApplied = limiter.ErrMaybeApplied

// ErrRejected matches a peer's answer that it does not accept a call. Nothing was charged.
var ErrRejected = errors.New("rejected")

// Kept waits, for at most within, until a write is on disk or confirmed by the replicas. It
// returns an error if that does not happen.
type Kept = func(within time.Duration) error

// The errors of murmurate.Node.Evict.
var (
	// ErrNoMember means that the cluster does not list the name.
	ErrNoMember = errors.New("no member of this name has a place in the cluster")
	// ErrMemberAlive means that the member is reachable, and would be back at once.
	ErrMemberAlive = errors.New("the member is alive, or was until a moment ago")
	// ErrMinority means that this node has no quorum, so it may be the one that is cut off.
	ErrMinority = errors.New("this node does not reach a majority of the members")
)

// MemberAlive returns an ErrMemberAlive with advice for the operator.
func MemberAlive(id string) error {
	return fmt.Errorf("%w: %q; stop it first, with SIGTERM, or try again in 10 seconds if it has crashed", ErrMemberAlive, id)
}
