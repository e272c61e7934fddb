package scenario

import (
	"errors"
	"fmt"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// exact is I1: in a healthy cluster every check is decided by the owner of
// its key, also while nodes join and leave, and for every key and every interval
// what its owners admit is within the limit.
type exact struct {
	unconcerned
	run    *run
	meters meters
}

func newExact(r *run) *exact {
	return &exact{run: r, meters: meters{fresh: func(_ *policy.Policy, l *limiter.Limit) *meter { return &meter{limit: l, times: 1} }}}
}

func (i *exact) begun(c *call) { i.meters.begun(c) }

func (i *exact) decided(c *call) error {
	byOwner := c.err == nil && c.decision.Source.ByOwner()
	switch {
	case errors.Is(c.err, policy.ErrInput):
		return nil
	case !byOwner && c.sound > 0 && !c.void:
		return fmt.Errorf("I1: all is well, and a check of %q through %s was decided by %v: %w", c.request.Key, c.via.name, c.decision.Source, c.err)
	case !byOwner && c.op == limiter.Take:
		return nil
	}
	if err := i.meters.take(c, c.sound, i.run.health.sounds); err != nil {
		return fmt.Errorf("I1: the owner of %q, policy %s, admitted %w", c.request.Key, c.policy.Name, err)
	}
	return nil
}
