package peering

import (
	"context"
	"time"

	"github.com/murmurate/murmurate/cluster"
)

// askEvery is how often a node in the client role, whose sessions are silent
// while it has nothing to ask, asks an owner for what is new.
const askEvery = 500 * time.Millisecond

// Poll asks one owner after the other for what is new, at intervals and whenever news
// delivers, until the returned function is called. What was set here goes along.
func Poll(view func() *cluster.View, news <-chan struct{}) func(context.Context) error {
	stop, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		ticker := time.NewTicker(askEvery)
		defer ticker.Stop()
		for turn := 0; ; turn++ {
			refresh(view(), turn)
			select {
			case <-stop:
				return
			case <-ticker.C:
			case <-news:
			}
		}
	}()
	return func(context.Context) error {
		close(stop)
		<-done
		return nil
	}
}

// refresh asks an owner within reach, another one each turn.
func refresh(v *cluster.View, turn int) {
	peers := v.Peers()
	for i := range peers {
		if s, ok := peers[(turn+i)%len(peers)].(session); ok && s.Reachable() {
			s.client.Refresh()
			return
		}
	}
}
