package scenario

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// The documented waits of a check if no deadline is set.
const (
	defaultDeadline = 800 * time.Millisecond
	endOfOvertime   = 8 * time.Second
)

func (r *run) deadline() time.Duration { return cmp.Or(r.cluster.Deadline, defaultDeadline) }

// longestWait returns how long c may take. Only a member that still answers can keep it beyond its deadline.
func (r *run) longestWait(c *call) time.Duration {
	// Messages that a fault has delayed can hold up later ones after it has ended.
	since := c.begun.Add(-settleTime)
	needsStandby := slices.ContainsFunc(c.policies(), func(p *policy.Policy) bool { return p.OnCut == policy.Conserve })
	switch {
	case r.cluster.Deadline > 0:
		return r.cluster.Deadline
	case r.health.lastDelayed.After(since):
		return endOfOvertime
	case needsStandby, r.health.lastCut.After(since):
		// The member that has the call may itself wait for one that is silent.
		return 2 * defaultDeadline
	default:
		return defaultDeadline
	}
}

// validAnswers checks I10: every check returns in time, with a consistent decision that names its source.
type validAnswers struct {
	noChecks
	run *run
}

func (i *validAnswers) afterCall(c *call) error {
	if c.void || errors.Is(c.err, policy.ErrInput) {
		return nil
	}
	bound := i.run.longestWait(c)
	if took := c.ended.Sub(c.begun); took > bound {
		return fmt.Errorf("I10: a check of %q through %s took %v, longer than %v", c.request.Key, c.via.name, took, bound)
	}
	if c.joint != nil {
		return nil
	}
	err := checkSource(c)
	for j := range c.decision.Limits {
		got := &c.decision.Limits[j].Result
		limit := &c.policy.Limits[j]
		err = errors.Join(err, checkRange(got, limit, c.cost()))
		whole := got.Source.Whole() && !lends(limit) && (c.exactPeriod > 0 || c.policy.OnCut != policy.Conserve)
		if c.op == limiter.Reset && c.err == nil && whole && got.Remaining != limit.Capacity() {
			err = errors.Join(err, fmt.Errorf("%d of %d remain after a reset", got.Remaining, limit.Capacity()))
		}
	}
	if len(c.decision.Limits) != len(c.policy.Limits) {
		err = fmt.Errorf("%d limits in the answer, %d in the policy", len(c.decision.Limits), len(c.policy.Limits))
	}
	if err != nil {
		return fmt.Errorf("I10: a check of %q through %s: %w", c.request.Key, c.via.name, err)
	}
	return nil
}

// checkSource checks that a decision's source is consistent with the call's error and failure
// mode.
func checkSource(c *call) error {
	source := c.decision.Source
	mode := c.policy.OnUnreachable
	switch {
	case c.err == nil && c.exactPeriod == 0 && (source == limiter.SourceStandby || source == limiter.SourceShare):
		return nil
	case c.err == nil:
		if source.ByOwner() {
			return nil
		}
		return fmt.Errorf("source %v without an error", source)
	case !errors.Is(c.err, cluster.ErrUnreachable) && !errors.Is(c.err, limiter.ErrFull):
		return fmt.Errorf("unknown error: %w", c.err)
	case source == limiter.SourceShare && (mode == policy.Local || mode == policy.Share):
	case source == limiter.SourceFailOpen && mode == policy.Allow:
	case source == limiter.SourceFailClosed && mode != policy.Allow:
	default:
		return fmt.Errorf("source %v in failure mode %v, with the error %w", source, mode, c.err)
	}
	return nil
}

// checkRange checks that the numbers in one limit's result are possible.
func checkRange(got *limiter.Result, l *limiter.Limit, cost int64) error {
	switch {
	case got.Limit != l.Count:
		return fmt.Errorf("a limit of %d is called %d", l.Count, got.Limit)
	case got.Remaining < 0 || got.Remaining > l.Capacity():
		return fmt.Errorf("remaining is %d of at most %d", got.Remaining, l.Capacity())
	case got.Allowed != (got.RetryAfter == 0):
		return fmt.Errorf("allowed is %t, and retry after %v", got.Allowed, got.RetryAfter)
	case got.RetryAfter < 0 && (got.RetryAfter != limiter.Never || cost <= l.Capacity()):
		return fmt.Errorf("retry after %v, at cost %d of at most %d", got.RetryAfter, cost, l.Capacity())
	case got.ResetAfter < 0 || got.Delay < 0:
		return fmt.Errorf("a negative time: reset after %v, delay %v", got.ResetAfter, got.Delay)
	}
	return nil
}
