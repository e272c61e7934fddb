package scenario

import (
	"fmt"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// shares is a bound for cuts and crashes, however many: within a stretch a key is
// admitted at most three times its limit. One is that of whoever decides by the
// whole limit; one is the shares of all askers, who have lost the owner and do not
// know yet who acts for it; and one is what owners admit of partitions that have lost their copies.
// With on_cut=conserve it is once the limit (I3).
// Each share of a leaky bucket serves one unit of its own beside that, and a share
// that is too small for a call admits one such call a period.
//
// The shares of clients are left out: a client that is cut off does not know
// how many others there are. So are the policies that admit without counting.
type shares struct {
	unconcerned
	run    *run
	meters meters
}

func newShares(r *run) *shares {
	i := &shares{run: r}
	i.meters.fresh = func(p *policy.Policy, l *limiter.Limit) *meter {
		m := &meter{limit: l, times: 3}
		if p.OnCut == policy.Conserve {
			m.times = 1
		} else if !l.Durable {
			m.firstCalls = make(map[string]int64)
		}
		if l.Algorithm == limiter.LeakyBucket {
			m.extra = int64(len(r.names))
		}
		return m
	}
	i.meters.isFirstCall = func(c *call, l *limiter.Limit) bool {
		share, ok := l.Share(len(r.names))
		return c.err != nil && c.decision.Source == limiter.SourceShare && (!ok || share.Capacity() < c.cost())
	}
	return i
}

func (i *shares) begun(c *call) { i.meters.begun(c) }

func (i *shares) decided(c *call) error {
	source := c.decision.Source
	if c.op == limiter.Take && (source > limiter.SourceShare || source == limiter.SourceShare && !c.via.owner()) {
		return nil
	}
	if err := i.meters.take(c, c.stretch, i.run.health.stretch); err != nil {
		return fmt.Errorf("shares: the owner of %q, policy %s, and the others admitted %w", c.request.Key, c.policy.Name, err)
	}
	return nil
}
