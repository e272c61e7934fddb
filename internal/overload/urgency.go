package overload

import (
	"context"
	"time"
)

// Urgency is what decides when a check gives up, apart from the deadline of its context. The zero value is
// that of a caller in this process that wants an exact answer.
//
// It travels in the context, because the HTTP handlers reach the engine only through documented methods, such
// as Node.Check and Node.Settle, which have no other argument for it. [UrgencyOf] reads it.
type Urgency struct {
	// Priority is what matters most to the caller if the check is late.
	Priority Priority

	// CallerTimeout says after how long the caller stops waiting, if HasCallerTimeout is set. Zero then means
	// that it cannot wait at all. Unlike the context's deadline, it bounds only the waits that an overload adds.
	CallerTimeout    time.Duration
	HasCallerTimeout bool

	// AssumedTimeout, if it is not zero, stands in for a missing CallerTimeout. It bounds only the wait in
	// the queue.
	AssumedTimeout time.Duration

	// AlreadyWaited is how long the request has waited elsewhere in this node. That counts as time in the queue.
	AlreadyWaited time.Duration

	// OwnDeadline, if it is not zero, replaces the context's deadline while the node waits for its own disk or
	// standby, for a key that it owns.
	OwnDeadline time.Time
}

// timeoutInQueue returns the timeout that bounds the wait in the queue, and whether there is one.
func (u Urgency) timeoutInQueue() (time.Duration, bool) {
	if u.HasCallerTimeout {
		return u.CallerTimeout, true
	}
	return u.AssumedTimeout, u.AssumedTimeout != 0
}

// UrgencyOf returns the urgency of the checks that are made with ctx. It does not allocate, but may parse a
// header, so only a check that may have to wait, for the queue, a peer or the disk, should call it.
func UrgencyOf(ctx context.Context) Urgency {
	if source, ok := ctx.Value(UrgencyKey{}).(UrgencySource); ok {
		return source.Urgency()
	}
	return Urgency{}
}

// UrgencyKey is the context key of an [UrgencySource].
type UrgencyKey struct{}

// UrgencySource works out an [Urgency] on demand. Most checks never wait, so a context that is made for every
// request is its own source, which costs nothing until it is asked. A source starts from the urgency of the
// parent context, and sets only the fields that it knows.
type UrgencySource interface {
	Urgency() Urgency
}

// Urgency returns u, so that a value that is already known is a source too.
func (u Urgency) Urgency() Urgency { return u }

// WithCallerTimeout returns a context whose [Urgency] has that CallerTimeout.
func WithCallerTimeout(ctx context.Context, timeout time.Duration) context.Context {
	u := UrgencyOf(ctx)
	u.CallerTimeout = timeout
	u.HasCallerTimeout = true
	return context.WithValue(ctx, UrgencyKey{}, u)
}

// WithPriority returns a context whose [Urgency] has priority p. It is also for checks that will not wait, so
// it does not yet ask for the urgency of ctx.
func WithPriority(ctx context.Context, p Priority) context.Context {
	return &priorityContext{Context: ctx, priority: p}
}

type priorityContext struct {
	context.Context
	priority Priority
}

func (c *priorityContext) Value(key any) any {
	if key == (UrgencyKey{}) {
		return c
	}
	return c.Context.Value(key)
}

// Urgency implements [UrgencySource].
func (c *priorityContext) Urgency() Urgency {
	u := UrgencyOf(c.Context)
	u.Priority = c.priority
	return u
}
