package scenario

import (
	"fmt"
	"time"
)

// evenCutsAfter is how long after an even split both halves start to admit the whole limit.
const evenCutsAfter = 14 * time.Second

// oneAuthority checks I3: in a bounded period, no two nodes decide a key by its whole limit at
// the same time, however the network is cut.
type oneAuthority struct {
	watched
	run *run
}

func (i *oneAuthority) checkCluster() error {
	if h := &i.run.health; h.boundedPeriod == 0 || h.healthy || time.Since(h.lastHealthy) >= evenCutsAfter {
		return nil
	}
	for id := range i.keys {
		var first *member
		for _, m := range i.run.members {
			if !m.isAuthority(id) {
				continue
			}
			// The first may have handed the key over since it was checked.
			if first != nil && first.isAuthority(id) {
				return fmt.Errorf("I3: both %s and %s decide for %q, policy %s, by the whole limit", first.name, m.name, id.key, id.policy)
			}
			first = m
		}
	}
	return nil
}

func (m *member) isAuthority(id counterKey) bool {
	if (m.state != running && m.state != paused) || m.options.Label != id.label {
		return false
	}
	is, err := m.node.IsAuthority(id.policy, id.key)
	return is && err == nil
}
