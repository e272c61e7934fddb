package scenario

import (
	"fmt"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// boundedExcess checks that in a bounded period, whatever the cuts and crashes, a key is
// admitted at most three times its limit. The node that decides by the whole limit admits it
// once. So do the shares of all nodes that have lost the owner and do not know its replacement
// yet, and the owners of partitions that have lost their copies. With on_cut=conserve the bound
// is the limit itself (I3).
//
// In addition, each share of a leaky bucket admits one unit, and a share that is too small for a
// call admits one such call per period. Each share can admit the whole of a small limit.
//
// Clients' shares are not counted, because a client that is cut off does not know how many
// others there are. Nor are calls that a policy admits without counting.
type boundedExcess struct {
	noChecks
	run    *run
	meters meters
}

func newBoundedExcess(r *run) *boundedExcess {
	i := &boundedExcess{run: r}
	i.meters.newMeter = func(p *policy.Policy, l *limiter.Limit) *meter {
		m := &meter{limit: l, times: 3}
		if p.OnCut == policy.Conserve {
			m.times = 1
		} else if !l.Durable {
			m.firstCalls = make(map[string]int64)
			allowUndivided(m, int64(len(r.names)))
		}
		if l.Algorithm == limiter.LeakyBucket {
			m.extra += int64(len(r.names))
		}
		return m
	}
	i.meters.isFirstCall = func(c *call, l *limiter.Limit) bool {
		share, ok := l.Part(1, len(r.names))
		return c.err != nil && c.decision.Source == limiter.SourceShare && (!ok || share.Capacity() < c.cost())
	}
	return i
}

// smallLimit is the largest limit that shares do not divide.
const smallLimit = 10

// allowUndivided widens m if its limit is small, so that each node's share has all of it.
func allowUndivided(m *meter, nodes int64) {
	capacity := m.limit.Capacity()
	switch {
	case capacity > smallLimit:
	case m.limit.Count > smallLimit: // a bucket whose rate is still divided
		m.extra += (nodes - 1) * capacity
	default:
		m.times += nodes - 1
	}
}

func (i *boundedExcess) beforeCall(c *call) { i.meters.beforeCall(c) }

func (i *boundedExcess) afterCall(c *call) error {
	source := c.decision.Source
	if c.op == limiter.Take && (source > limiter.SourceShare || (source == limiter.SourceShare && !c.via.owner())) {
		return nil
	}
	if err := i.meters.record(c, c.boundedPeriod, i.run.health.boundedPeriod); err != nil {
		return fmt.Errorf("shares: the owner of %q, policy %s, and the others admitted %w", c.request.Key, c.policy.Name, err)
	}
	return nil
}
