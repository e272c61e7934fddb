package cluster

import "github.com/murmurate/murmurate/internal/cluster/base"

// ErrUnreachable is every failure to have a call decided by the owner of its
// key. The caller applies the policy's failure mode.
var ErrUnreachable = base.ErrUnreachable

// ErrNoOwner is the UnreachableError.Err of a client that knows no owner yet.
var ErrNoOwner = base.ErrNoOwner

// ErrNoSession is the UnreachableError.Err when the session to the owner is
// down, so that nothing was sent.
var ErrNoSession = base.ErrNoSession

// ErrNotSent means that the peer did not take a parcel or a call.
var ErrNotSent = base.ErrNotSent

// ErrNotKept means that a counter could not be kept where it is to outlive its owner,
// in time or at all: a durable one on disk, or one of a limit that cuts must not exceed
// on the standby. A call with a durable limit was not charged; any other may have been.
var ErrNotKept = base.ErrNotKept

// ElsewhereError is what a node answers that has not got the counters of a call.
// Nothing was charged.
type ElsewhereError struct {
	// Holder is the id of the member that has them, or is about to, as far as this
	// node knows; empty if it knows nobody.
	Holder string
}

// Error names the member.
func (e *ElsewhereError) Error() string { return (*base.ElsewhereError)(e).Error() }

// Unwrap returns the same redirect in the form that the router recognizes, so that a
// [Peer] can return an ElsewhereError, wrapped or not.
func (e *ElsewhereError) Unwrap() error { return (*base.ElsewhereError)(e) }

// UnreachableError is the ErrUnreachable with its details.
type UnreachableError struct {
	// Member is the id of the owner, empty if none is known.
	Member string
	// Err is the cause: ErrNoOwner, ErrNoSession, an *ElsewhereError (the members
	// did not agree in time on who has the counters) or the Peer's error.
	Err error
}

// Error names the member and the cause.
func (e *UnreachableError) Error() string { return (*base.UnreachableError)(e).Error() }

// Unwrap returns the cause.
func (e *UnreachableError) Unwrap() error { return e.Err }

// Is matches ErrUnreachable.
func (e *UnreachableError) Is(target error) bool { return target == ErrUnreachable }
