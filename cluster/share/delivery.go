package share

import (
	"context"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// This file delivers the calls that a node owes to the owners of keys, such as the usage that
// it has admitted from its share.
//
// A [Source] keeps each call until an owner has answered it, and numbers it with [Numbers], so that the
// owner applies it once. [Deliver] decides when the sources send. A node has three: [Share] for
// ordinary limits, package durableshare for durable ones, and package intent for interrupted requests.

const (
	// DeliveryInterval is the pause between two passes of a source.
	DeliveryInterval = 100 * time.Millisecond
	// SendTimeout bounds the wait for the answers to a batch. An owner that takes longer
	// has lost its session by then.
	SendTimeout = time.Second
	// BatchSize is about how many calls a source has in flight. That is a quarter of a session's
	// window, which leaves room for checks.
	BatchSize = 1 << 10
	// idleInterval is how often a source without calls gets a pass, to remove what has expired.
	idleInterval = time.Minute
)

// Sender routes calls to the nodes that count their keys.
type Sender interface {
	// DoEachBy has each job decided by the deadline, or within the default one if it is zero.
	DoEachBy(ctx context.Context, deadline time.Time, jobs []limiter.Job)
}

// Source has calls for the owners.
type Source interface {
	// Wake signals that there is work for a pass.
	Wake() <-chan struct{}
	// Pass sends what the owners accept at present. If work remains, it signals Wake.
	Pass(ctx context.Context, to Sender)
}

// Deliver delivers the calls of a source until ctx ends. Each source needs its own goroutine, so that one
// that waits for a disk or a silent owner delays no other.
func Deliver(ctx context.Context, to Sender, source Source) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-source.Wake():
		case <-time.After(idleInterval):
		}
		source.Pass(ctx, to)
		DeliveryPause(ctx)
	}
}

// Send sends a batch, and waits for its answers for at most SendTimeout.
func Send(ctx context.Context, to Sender, jobs []limiter.Job) {
	to.DoEachBy(ctx, time.Now().Add(SendTimeout), jobs)
}

// DeliveryPause waits for Interval, or until ctx ends.
func DeliveryPause(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-time.After(DeliveryInterval):
	}
}
