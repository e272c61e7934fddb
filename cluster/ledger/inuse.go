package ledger

import (
	"github.com/murmurate/murmurate/internal/base/sched"
	"github.com/murmurate/murmurate/limiter"
)

// UsedLimit stands for the counters of one limit. Its Scope is zero if an early release wrote them.
type UsedLimit struct {
	limiter.CounterScope
	Tag uint64
}

// UsedLimits returns the limits for which any of the node's books has usage in an open period. It holds
// the lock for one partition at a time.
func (r *Runner) UsedLimits() map[UsedLimit]bool {
	var partitions []int
	r.Step(func(m *Machine, _ limiter.Instant) {
		for p := range m.holdings {
			if m.Has(p) {
				partitions = append(partitions, p)
			}
		}
	})

	used := make(map[UsedLimit]bool)
	var pacer sched.Pacer
	for _, p := range partitions {
		pacer.Pace()
		r.Step(func(m *Machine, now limiter.Instant) {
			for b := range m.holdings[p].books {
				for key, value := range b.entries.all {
					if isCounter(key) && value.Units != 0 && value.End > now.Wall {
						used[UsedLimit{scopeOf(value), key.Tag}] = true
					}
				}
			}
		})
	}
	return used
}
