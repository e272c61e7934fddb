package membership

import (
	"context"

	"github.com/murmurate/murmurate/cluster"
)

// restorePlacement merges the placement that an earlier run has saved.
func (m *Membership) restorePlacement(state []byte) {
	if len(state) == 0 {
		return
	}
	entries, err := decodePlacement(m.o.Shared, state)
	if err == nil {
		m.mu.Lock()
		defer m.mu.Unlock()
		err = m.applyLocked(entries)
		if m.placement.records[m.self.ID].state == cluster.StateLeft {
			m.leftBehind = m.placement
		}
	}
	if err != nil {
		m.log.Warn("cannot use the stored member list; this node owns all keys until it finds its peers", "error", err)
	}
}

// saveLoop passes every new placement to Options.Save until ctx ends.
func (m *Membership) saveLoop(ctx context.Context) {
	if m.o.Save == nil {
		return
	}
	for {
		select {
		case <-m.unsaved:
			m.o.Save(m.State())
		case <-ctx.Done():
			// If the placement changed just before the stop, both cases were ready.
			if len(m.unsaved) > 0 {
				m.o.Save(m.State())
			}
			return
		}
	}
}
