package scenario

import (
	"errors"
	"fmt"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// exactLimits checks I1: in a healthy cluster, even while nodes join and leave, every check is
// decided by its key's owner, and no key exceeds its limit in any interval.
type exactLimits struct {
	noChecks
	run    *run
	meters meters
}

func newExactLimits(r *run) *exactLimits {
	return &exactLimits{run: r, meters: meters{newMeter: func(_ *policy.Policy, l *limiter.Limit) *meter { return &meter{limit: l, times: 1} }}}
}

func (i *exactLimits) beforeCall(c *call) { i.meters.beforeCall(c) }

func (i *exactLimits) afterCall(c *call) error {
	byOwner := c.err == nil && c.decision.Source.ByOwner()
	switch {
	case errors.Is(c.err, policy.ErrInput):
		return nil
	case !byOwner && c.exactPeriod > 0 && !c.void:
		return fmt.Errorf("I1: all is well, and a check of %q through %s was decided by %v: %w", c.request.Key, c.via.name, c.decision.Source, c.err)
	case !byOwner && c.op == limiter.Take:
		return nil
	}
	if err := i.meters.record(c, c.exactPeriod, i.run.health.exactPeriod); err != nil {
		return fmt.Errorf("I1: the owner of %q, policy %s, admitted %w", c.request.Key, c.policy.Name, err)
	}
	return nil
}
