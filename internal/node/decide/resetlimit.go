package decide

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// This file decides which counters a reset clears. It deletes usage that may be billed only if its limit is named.

// KeepsUsage reports whether the count of l may be billed, so that a reset must name l to delete it.
func KeepsUsage(l limiter.Limit) bool { return l.Durable || l.Billed() }

// noCounter stands in for a limit in a reset that must only end the pause. No limit can have its name.
var noCounter = limiter.Limit{Name: "pause", Counter: "\x00pause", Algorithm: limiter.TokenBucket, Count: 1, Period: time.Second}

// resetCounters clears the counters that t selects for the lookups, and completes c.
func (e *Engine) resetCounters(ctx context.Context, set *policy.Set, t *policy.Target, lookups []lookup, c *policy.Counters) (err error) {
	if len(lookups) == 0 {
		return nil
	}
	kept := e.keptNames(lookups)
	isOwnLimiter := policy.Declared(ctx, t.Policy) != nil // it has named its limits by declaring them
	switch {
	case t.Limit != "":
		c.Cleared, err = e.resetNamed(ctx, t, lookups, kept)
	case len(kept) == 0, isOwnLimiter && !t.KeepUsage:
		c.Decision, err = e.reset(ctx, lookups)
		return err
	default:
		c.Kept = kept
		err = e.resetOrdinary(ctx, t, lookups, kept)
	}
	if err != nil {
		return err
	}
	after, err := e.PeekIn(ctx, set, t)
	c.Decision = after.Decision
	return err
}

// ResetEverything is Reset for an erasure, which also clears the durable and billed counters.
func (e *Engine) ResetEverything(ctx context.Context, t *policy.Target) (policy.Decision, error) {
	_, lookups, err := e.lookupsToReset(ctx, t)
	if err != nil {
		return policy.Decision{}, err
	}
	return e.reset(ctx, lookups)
}

// MayHaveCounters reports whether ResetEverything may find anything to clear.
func (e *Engine) MayHaveCounters(ctx context.Context, t *policy.Target) bool {
	_, lookups, err := e.lookupsToReset(ctx, t)
	return err != nil || !e.unused(ctx, lookups)
}

// lookupsToReset returns the lookups of t, and the set that has its policy.
func (e *Engine) lookupsToReset(ctx context.Context, t *policy.Target) (*policy.Set, []lookup, error) {
	if t.Tier != "" {
		return nil, nil, &policy.InputError{Field: "tier", Detail: "a reset clears the counters of every tier: leave it out"}
	}
	set, err := e.options.SetWith(ctx, t.Policy)
	if err != nil {
		return nil, nil, err
	}
	lookups, err := e.lookups(set, t)
	return set, lookups, err
}

// counterLimits returns a limit for each counter that the key of l may have. Tiers and overrides can share a
// counter, and the key may be in any of them. So a form that keeps usage stands for the others.
func (e *Engine) counterLimits(l *lookup) (limits []limiter.Limit) {
	overridden := e.options.Overrides.Limits(l.request.Policy, e.fingerprint(&l.applied, true))
	for _, form := range slices.Concat(l.applied.Plan.Policy().Limits, l.forms, overridden) {
		own := l.policy.LimitNamed(form.Name)
		if own == nil {
			continue
		}
		form.Name = own.Name
		form.Counter = own.Counter
		i := slices.IndexFunc(limits, func(known limiter.Limit) bool { return known.Tag() == form.Tag() })
		switch {
		case i < 0:
			limits = append(limits, form)
		case form.Durable && !limits[i].Durable, KeepsUsage(form) && !KeepsUsage(limits[i]):
			limits[i] = form
		}
	}
	return limits
}

// keptNames returns the names of the limits that may have durable or billed usage of the lookups.
func (e *Engine) keptNames(lookups []lookup) (names []string) {
	for i := range lookups {
		for _, limit := range e.counterLimits(&lookups[i]) {
			name := cmp.Or(limit.Name, lookups[i].policy.Name)
			if KeepsUsage(limit) && !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	return names
}

// resetOrdinary ends the pause and all bans, and clears the counters that are neither durable nor billed.
func (e *Engine) resetOrdinary(ctx context.Context, t *policy.Target, lookups []lookup, kept []string) error {
	hasEffect := false
	for i := range slices.Backward(lookups) {
		l := &lookups[i]
		before, err := e.restraintsOf(ctx, l)
		if err != nil {
			return err
		}

		limits := slices.DeleteFunc(e.counterLimits(l), KeepsUsage)
		hasEffect = hasEffect || len(limits) > 0 || before != restraints{}
		if len(limits) == 0 {
			limits = []limiter.Limit{noCounter}
		}
		if err := e.clear(ctx, l, limits...); err != nil {
			return err
		}
		if err := e.endKeptBans(ctx, l); err != nil {
			return err
		}
	}
	if hasEffect {
		return nil
	}
	return &policy.InputError{Field: "limit", Detail: fmt.Sprintf(
		"policy %q has only durable or billed usage, and the key is neither banned nor paused: adjust the usage, or delete it by naming its limit, as in --limit %s",
		t.Policy, strings.Join(kept, " or --limit "))}
}

// resetNamed ends the pause, and clears the counters of t.Limit. cleared is valid also after an error.
func (e *Engine) resetNamed(ctx context.Context, t *policy.Target, lookups []lookup, kept []string) (cleared []policy.ClearedUsage, err error) {
	p := lookups[0].policy
	named := p.LimitNamed(t.Limit)
	if named == nil {
		return nil, &policy.InputError{Field: "limit", Detail: fmt.Sprintf("must name a limit of policy %q: murmurate peek shows them", t.Policy)}
	}
	if name := cmp.Or(named.Name, p.Name); t.KeepUsage && slices.Contains(kept, name) {
		return nil, fmt.Errorf("%w of limit %q: to end a ban or a pause, reset the key without naming a limit", policy.ErrDeletesUsage, name)
	}

	// A request's former key goes first, as in reset.
	for i := range slices.Backward(lookups) {
		l := &lookups[i]
		for _, limit := range e.counterLimits(l) {
			if limit.Name != named.Name {
				continue
			}
			used, err := e.clearAndCount(ctx, l, limit)
			if err != nil && limit.Durable {
				err = fmt.Errorf("%w; repeat the reset", explainFailure(err, len(cleared) > 0))
			}
			if err != nil {
				return cleared, err
			}
			if used > 0 {
				cleared = append(cleared, policy.ClearedUsage{Name: cmp.Or(named.Name, p.Name), Unit: limit.UnitLabel(), Used: used})
			}
		}
	}
	return cleared, nil
}

// clearAndCount clears one counter of l, and returns the durable or billed usage that it had.
func (e *Engine) clearAndCount(ctx context.Context, l *lookup, limit limiter.Limit) (used int64, err error) {
	limit.SpillTo = "" // the next limit is not named
	if KeepsUsage(limit) {
		used, err = e.usedOf(ctx, l, limit)
		if err != nil {
			return 0, err
		}
	}
	return used, e.clear(ctx, l, limit)
}

// usedOf returns the usage of one counter of l. It ends the pause, and ignores a cooldown, because both hide the count.
func (e *Engine) usedOf(ctx context.Context, l *lookup, limit limiter.Limit) (int64, error) {
	if err := e.clear(ctx, l, noCounter); err != nil {
		return 0, err
	}
	if limit.Algorithm.Windowed() {
		limit.Count = limiter.MaxCount // Remaining stops at 0, and would hide the excess
	}
	p := e.partsFor(limiter.Peek, l, []limiter.Limit{limit})[0]
	p.call.Charges[0].Cooldown = 0
	if err := e.sendToOwner(ctx, p); err != nil {
		return 0, err
	}
	return limit.Capacity() - p.results[0].Remaining, nil
}

// clear resets the counters that l has for limits. Any reset also ends the pause.
func (e *Engine) clear(ctx context.Context, l *lookup, limits ...limiter.Limit) error {
	for _, p := range e.partsFor(limiter.Reset, l, limits) {
		if err := e.sendToOwner(ctx, p); err != nil {
			return err
		}
	}
	return nil
}

// sendToOwner is send for a part of a reset, which a share cannot answer.
func (e *Engine) sendToOwner(ctx context.Context, p *part) error {
	if err := e.send(ctx, time.Time{}, p); err != nil {
		return err
	}
	if p.results[0].Source == limiter.SourceShare {
		return errOnlyShareReset
	}
	return nil
}
