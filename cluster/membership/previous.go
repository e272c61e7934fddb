package membership

import (
	"slices"

	"github.com/murmurate/murmurate/cluster"
)

// hasPreviousRelease reports whether a process of release 0.7 may be running. That includes an owner that gossip has
// declared dead, for as long as it is expected back, because it may only be cut off.
func (t *gossipTable) hasPreviousRelease() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	mayRun := func(b *boot) bool {
		isReplaced := len(t.live.byID[b.ID]) > 0 && representative(t.live.byID[b.ID]).name != b.name
		return b.protocol < protocolMax && b.State != cluster.StateLeft && !isReplaced
	}
	for _, b := range t.lost {
		if mayRun(&b) {
			return true
		}
	}
	return slices.ContainsFunc(t.live.sorted, mayRun)
}
