package node

import (
	"context"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/overload"
)

// pollInterval is how often a node in the client role asks an owner for changes. Its sessions
// send no heartbeats while they are idle.
const pollInterval = 500 * time.Millisecond

// pollOwners exchanges overrides and placement with one owner after another, at intervals and
// whenever overridesChanged delivers. It also keeps the meter measuring, as an owner's heartbeats do.
// It runs from when begin delivers until the returned function is called.
func pollOwners(begin <-chan struct{}, view func() *cluster.View, meter *overload.Meter, overridesChanged <-chan struct{}) func(context.Context) error {
	stop := make(chan struct{})
	done := make(chan struct{})
	go func() {
		defer close(done)
		select {
		case <-stop:
			return
		case <-begin:
		}

		ticker := time.NewTicker(pollInterval)
		defer ticker.Stop()
		for turn := 0; ; turn++ {
			meter.Refresh()
			pollOwner(view(), turn)
			select {
			case <-stop:
				return
			case <-ticker.C:
			case <-overridesChanged:
			}
		}
	}()
	return func(context.Context) error {
		close(stop)
		<-done
		return nil
	}
}

// pollOwner contacts one reachable owner, a different one for each turn.
func pollOwner(v *cluster.View, turn int) {
	peers := v.Peers()
	for i := range peers {
		if s, ok := peers[(turn+i)%len(peers)].(*session); ok && s.Reachable() {
			s.client.Refresh()
			return
		}
	}
}
