package replication

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
)

func TestOnlyOneTickWaitsForTheLock(t *testing.T) {
	t.Parallel()
	const ticks = 5
	d := New(Options{Clock: cluster.NewClock(), Table: limiter.NewNodeTable(limiter.TableOptions{MaxKeys: 1})})
	d.Close()
	d.mu.Lock()
	defer d.mu.Unlock()
	returned := make(chan struct{}, ticks)
	for range ticks {
		go func() {
			d.timerFired()
			returned <- struct{}{}
		}()
	}
	for i := range ticks - 1 {
		select {
		case <-returned:
		case <-time.After(testkit.Timeout):
			t.Fatalf("%d ticks wait, want 1", ticks-i)
		}
	}
}
