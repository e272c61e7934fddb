package node

import (
	"time"

	"github.com/murmurate/murmurate/internal/node/decide"
	"github.com/murmurate/murmurate/limiter"
)

// startKeyLayout must be called after the snapshot is loaded, and before the node joins.
func (n *Node) startKeyLayout() error {
	until, err := n.data.OldLayoutUntil()
	if err != nil {
		return err
	}
	if n.tables.Owned.HadEarlierCounters() {
		until = decide.LayoutUnknown
	}
	n.layout = decide.NewKeyLayout(decide.KeyLayoutOptions{
		Until: until, Save: n.data.SaveOldLayoutUntil, LastExpiry: n.tables.lastRedisExpiry, Logger: n.options.Logger,
		Now: func() int64 { return n.clock.Now().Wall / int64(time.Millisecond) },
	})
	return nil
}

func (t *tables) lastRedisExpiry() int64 {
	last := t.Owned.LastCounterEnd(limiter.OriginRedis)
	if t.Replicas != nil {
		last = max(last, t.Replicas.LastCounterEnd(limiter.OriginRedis))
	}
	return last
}
