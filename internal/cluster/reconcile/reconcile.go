package reconcile

import (
	"context"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

const (
	// Interval is the pause between two passes of a source.
	Interval = 100 * time.Millisecond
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

// Run delivers the calls of a source until ctx ends. Each source needs its own goroutine, so that one
// that waits for a disk or a silent owner delays no other.
func Run(ctx context.Context, to Sender, source Source) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-source.Wake():
		case <-time.After(idleInterval):
		}
		source.Pass(ctx, to)
		Pause(ctx)
	}
}

// Send sends a batch, and waits for its answers for at most SendTimeout.
func Send(ctx context.Context, to Sender, jobs []limiter.Job) {
	to.DoEachBy(ctx, time.Now().Add(SendTimeout), jobs)
}

// Pause waits for Interval, or until ctx ends.
func Pause(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-time.After(Interval):
	}
}
