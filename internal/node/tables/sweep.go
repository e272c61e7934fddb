package tables

import (
	"context"
	"time"

	"github.com/murmurate/murmurate/cluster"
)

const (
	sweepInterval = 100 * time.Millisecond
	// restInterval is that of a node with so few counters that one sweep
	// looks at most of them: an idle process should hardly wake up.
	restInterval = 30 * time.Second
	// sweepBudget is how many slots of each table one sweep looks at: a
	// table of 10,000,000 keys is looked through in four minutes, and a
	// sweep takes well under a millisecond.
	sweepBudget = 4096
)

// Sweep drops expired counters in the background until the returned function is called.
func (t *Tables) Sweep(clock *cluster.Clock) func(context.Context) error {
	stop, done := make(chan struct{}), make(chan struct{})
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
				timer.Reset(t.sweepPause())
			}
		}
	}()
	return func(context.Context) error {
		close(stop)
		<-done
		return nil
	}
}

func (t *Tables) sweepPause() time.Duration {
	if t.Keys() < sweepBudget && (t.Replicas == nil || t.Replicas.Len() < sweepBudget) {
		return restInterval
	}
	return sweepInterval
}
