package node

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/membership"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/transport"
)

// session makes a transport.Client a cluster.Peer.
type session struct {
	client *transport.Client
	idle   func() cluster.Peer
	tooOld atomic.Bool // see NoteTooOld
}

// Do implements cluster.Peer.
func (s *session) Do(ctx context.Context, deadline time.Time, call *limiter.Call, results []limiter.Result) error {
	return peerError(s.client.Do(ctx, deadline, call, results))
}

// DoEach implements cluster.Peer.
func (s *session) DoEach(ctx context.Context, deadline time.Time, jobs []*limiter.Job) {
	s.client.DoEach(ctx, deadline, jobs)
	for _, j := range jobs {
		j.Err = peerError(j.Err)
	}
}

// peerError translates an error of the transport into the cluster's.
func peerError(err error) error {
	if refused, ok := errors.AsType[*transport.RefusedError](err); ok {
		switch refused.Code {
		case transport.CodeElsewhere, transport.CodeNotOwner:
			return &cluster.ElsewhereError{Holder: refused.Holder}
		case transport.CodeFull:
			return limiter.ErrFull
		case transport.CodeNotKept:
			return cluster.ErrNotKept
		case transport.CodeInDoubt:
			return cluster.ErrInDoubt
		case transport.CodeInvalid, transport.CodeOverloaded:
			return classifiedError{err, cluster.ErrRejected}
		case transport.CodeLate, transport.CodeClosing:
			return classifiedError{err, cluster.ErrNotSent}
		default:
		}
	}
	if errors.Is(err, transport.ErrDown) || errors.Is(err, transport.ErrQueueFull) || errors.Is(err, transport.ErrNotSent) {
		return classifiedError{err, cluster.ErrNotSent}
	}
	return err
}

// classifiedError is an error of the transport that also matches one that the router knows.
type classifiedError struct {
	error
	class error
}

func (e classifiedError) Unwrap() error { return e.error }

func (e classifiedError) Is(target error) bool { return target == e.class }

// Post implements cluster.Peer.
func (s *session) Post(ctx context.Context, deadline time.Time, message []byte) ([]byte, error) {
	answer, err := s.client.Post(ctx, deadline, message)
	if transport.NotReceived(err) {
		err = fmt.Errorf("%w: %w", cluster.ErrNotSent, err)
	}
	return answer, err
}

// Send implements cluster.Peer.
func (s *session) Send(message []byte, within time.Duration) bool {
	return s.client.Send(message, within)
}

// NoteEcho implements cluster.Peer.
func (s *session) NoteEcho(age time.Duration) { s.client.NoteEcho(age) }

// NoteTooOld implements cluster.Peer. It closes the connection, over which the two nodes would
// go on exchanging members and overrides.
func (s *session) NoteTooOld() {
	s.tooOld.Store(true)
	s.client.Close()
}

// Reachable implements cluster.Peer.
func (s *session) Reachable() bool { return s.client.Reachable() }

// Lasts implements cluster.Peer.
func (s *session) Lasts() time.Duration { return s.client.Lasts() }

// Refused implements cluster.Peer.
func (s *session) Refused() bool { return s.client.Refused() }

// Exited implements cluster.Peer.
func (s *session) Exited() bool { return s.client.Exited() }

// Idle implements cluster.Peer.
func (s *session) Idle() cluster.Peer { return s.idle() }

// BrokeWithin implements cluster.Peer.
func (s *session) BrokeWithin(d time.Duration) bool { return s.client.BrokeWithin(d) }

// Answered implements cluster.Peer.
func (s *session) Answered(d time.Duration) bool { return s.client.Answered(d) }

// Alive implements cluster.Peer.
func (s *session) Alive() bool { return s.client.Alive() }

// Incompatible implements cluster.Peer.
func (s *session) Incompatible() bool {
	if s.tooOld.Load() {
		return true
	}
	var refusal interface{ Incompatible() bool }
	return errors.As(s.client.LastError(), &refusal) && refusal.Incompatible()
}

// Distrusted implements cluster.Peer.
func (s *session) Distrusted() bool {
	var failure interface{ Distrusted() bool }
	return !s.client.Reachable() && errors.As(s.client.LastError(), &failure) && failure.Distrusted()
}

// Close implements cluster.Peer.
func (s *session) Close() { s.client.Close() }

// lazyPlacement gives the transport access to a membership that is still starting. The
// membership opens sessions before membership.Start has returned it.
type lazyPlacement struct {
	known   chan struct{} // closed once members is set
	members *membership.Membership
}

// newLazyPlacement returns a lazyPlacement whose methods block until Set is called.
func newLazyPlacement() *lazyPlacement { return &lazyPlacement{known: make(chan struct{})} }

// Known is closed once Set has been called.
func (p *lazyPlacement) Known() <-chan struct{} { return p.known }

// Set supplies the membership. It must be called only once.
func (p *lazyPlacement) Set(m *membership.Membership) {
	p.members = m
	close(p.known)
}

func (p *lazyPlacement) get() *membership.Membership {
	<-p.known
	return p.members
}

// Digest implements transport.Placement.
func (p *lazyPlacement) Digest() uint64 { return p.get().Digest() }

// State implements transport.Placement.
func (p *lazyPlacement) State() []byte { return p.get().State() }

// Merge implements transport.Placement.
func (p *lazyPlacement) Merge(state []byte) error { return p.get().Merge(state) }

// noPlacement is the transport.Placement of a session that must not exchange member lists.
type noPlacement struct{ shared uint64 }

// Digest implements transport.Placement.
func (noPlacement) Digest() uint64 { return 0 }

// State implements transport.Placement.
func (p noPlacement) State() []byte { return membership.EmptyState(p.shared) }

// Merge implements transport.Placement.
func (noPlacement) Merge([]byte) error { return nil }
