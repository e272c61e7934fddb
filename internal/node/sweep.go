package node

import (
	"context"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/internal/node/overrideindex"
	"github.com/murmurate/murmurate/internal/timing/tick"
	"github.com/murmurate/murmurate/limiter"
)

const (
	sweepInterval = 100 * time.Millisecond
	// restInterval applies while one sweep covers most counters, so that an idle
	// process seldom wakes up.
	restInterval = 30 * time.Second
	// sweepBudget is how many slots of each table one sweep examines. A table of 10,000,000
	// keys takes four minutes, and one sweep well under a millisecond.
	sweepBudget = 4096
)

// Sweep drops expired counters in the background until the returned function is called.
// It calls afterEach after each sweep.
func (t *tables) Sweep(clock *cluster.Clock, durable *ledger.Runner, resets *overrideindex.Index, afterEach func()) func(context.Context) error {
	stop := make(chan struct{})
	done := make(chan struct{})
	go func() {
		defer close(done)
		timer := time.NewTimer(restInterval)
		defer timer.Stop()
		for {
			select {
			case <-stop:
				return
			case <-timer.C:
				now := clock.Now()
				t.Owned.Sweep(now, sweepBudget)
				t.Shares.Sweep(now, sweepBudget)
				if t.Replicas != nil {
					t.Replicas.Sweep(now, sweepBudget)
				}
				durable.Step(func(m *ledger.Machine, now limiter.Instant) {
					m.SetGenerations(now, resets.Generations())
					m.Sweep(now)
				})
				durable.ReviewDescriptions()
				afterEach()
				timer.Reset(tick.Shorten(t.sweepPause()))
			}
		}
	}()
	return func(context.Context) error {
		close(stop)
		<-done
		return nil
	}
}

func (t *tables) sweepPause() time.Duration {
	if t.Keys() < sweepBudget && (t.Replicas == nil || t.Replicas.Len() < sweepBudget) {
		return restInterval
	}
	return sweepInterval
}
