package scenario

import (
	"fmt"
	"time"
)

// evenCutsAfter is when both halves of an even cut go on by the whole limit.
const evenCutsAfter = 30 * time.Second

// oneAuthority is I3: within a stretch no two nodes decide for a key by its whole limit
// at one instant, however the network is cut.
type oneAuthority struct {
	watched
	run *run
}

func (i *oneAuthority) looked() error {
	if h := &i.run.health; h.stretch == 0 || h.healthy || time.Since(h.well) >= evenCutsAfter {
		return nil
	}
	for id := range i.keys {
		var first *member
		for _, m := range i.run.members {
			if !m.isAuthority(id) {
				continue
			}
			// The first may have handed the key over since it was looked at.
			if first != nil && first.isAuthority(id) {
				return fmt.Errorf("I3: both %s and %s decide for %q, policy %s, by the whole limit", first.name, m.name, id.key, id.policy)
			}
			first = m
		}
	}
	return nil
}

func (m *member) isAuthority(id counted) bool {
	if m.state != running && m.state != paused || m.options.Label != id.label {
		return false
	}
	is, err := m.node.IsAuthority(id.policy, id.key)
	return is && err == nil
}
