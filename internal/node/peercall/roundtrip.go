package peercall

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/murmurate/murmurate/internal/base/sched"
)

const (
	// probeService has no handler. A member says so at once, which takes one round trip.
	probeService = "round-trip"
	// probePause spreads the probes out, so that one burst of work does not delay them all.
	probePause = 20 * time.Millisecond
	// minProbes is how many slow answers it takes to tell distance from a stall.
	minProbes = 3
)

// Distant returns the shortest round trip to each member that answers repeated probes, but never
// within near. It takes at most timeout, and a single round trip if all members are near and idle.
func (x *Exchange) Distant(ctx context.Context, near, timeout time.Duration) map[string]time.Duration {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	distant := make(map[string]time.Duration)
	var mu sync.Mutex
	var all sync.WaitGroup
	for _, member := range x.present() {
		all.Go(func() {
			trips := x.probe(ctx, member, near, timeout)
			if len(trips) < minProbes {
				return
			}
			if shortest := slices.Min(trips); shortest > near {
				mu.Lock()
				defer mu.Unlock()
				distant[member] = shortest
			}
		})
	}
	all.Wait()
	return distant
}

// probe measures round trips to a member until one is within near. It returns none if a probe fails.
func (x *Exchange) probe(ctx context.Context, member string, near, timeout time.Duration) (trips []time.Duration) {
	// The second half of the time is left for the last answer.
	stop := time.Now().Add(timeout / 2)
	for time.Now().Before(stop) {
		sent := time.Now()
		if _, err := x.Call(ctx, member, probeService, nil, timeout); !errors.Is(err, ErrNoService) {
			return nil
		}
		took := time.Since(sent)
		trips = append(trips, took)
		if took <= near {
			break
		}
		if sched.Wait(ctx, probePause) != nil {
			return nil
		}
	}
	return trips
}
