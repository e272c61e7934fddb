package decide

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// This file reads and ends bans without touching the counters of their limits. Its calls are not
// durable, so the ledger never sees them.

// restraints says for how much longer a key is denied whatever its limits are. Each is 0 if it is not.
type restraints struct {
	ban, pause time.Duration
}

// Standing is what decides a key's requests, apart from its counters.
type Standing struct {
	Blocked, Unlimited bool
	// Ban and Pause are the times that are left of them, or 0.
	Ban, Pause time.Duration
}

// StandingOf returns that of t. It leaves out the bans and pauses whose owner does not answer.
func (e *Engine) StandingOf(ctx context.Context, set *policy.Set, t policy.Target) (s Standing) {
	lookups, _ := e.lookups(set, &t) // a network has none
	s.Unlimited = len(lookups) > 0
	for i := range lookups {
		l := &lookups[i]
		s.Blocked = s.Blocked || (l.applied.Blocked && !l.isAddress)
		s.Unlimited = s.Unlimited && l.applied.Unlimited
		found, _ := e.restraintsOf(ctx, l)
		s.Ban = max(s.Ban, found.ban)
		s.Pause = max(s.Pause, found.pause)
	}
	return s
}

// restraintsOf asks the owner of l's key for its bans and its pause.
func (e *Engine) restraintsOf(ctx context.Context, l *lookup) (found restraints, err error) {
	found.pause, err = e.longestCooldown(ctx, e.partsFor(limiter.Peek, l, []limiter.Limit{noCounter}))
	if err != nil {
		return found, err
	}
	found.ban, err = e.longestCooldown(ctx, e.banParts(limiter.Peek, l, e.counterLimits(l)))
	return found, err
}

// longestCooldown sends peeks that no counter can deny, and returns their longest wait.
func (e *Engine) longestCooldown(ctx context.Context, peeks []*part) (longest time.Duration, err error) {
	for _, p := range peeks {
		if err := e.send(ctx, time.Time{}, p); err != nil {
			return 0, err
		}
		for i := range p.results {
			if r := &p.results[i]; r.Cooling {
				longest = max(longest, r.RetryAfter)
			}
		}
	}
	return longest, nil
}

// banParts returns the calls that run op on only the cooldowns of some limits. There are none if the policy
// has no cooldown.
func (e *Engine) banParts(op limiter.Op, l *lookup, limits []limiter.Limit) (parts []*part) {
	if l.policy.Cooldown.For == 0 {
		return nil
	}
	subject := e.counterSubject(&l.request, &l.applied, true)
	for chunk := range slices.Chunk(limits, limiter.MaxCharges) {
		p := *l.applied.Plan.Policy()
		p.Limits = chunk
		parts = append(parts, newPart(op, &policy.Applied{Plan: policy.NewPlan(&p), CooldownOnly: true}, subject))
	}
	return parts
}

// endKeptBans ends the bans of the limits whose usage a reset keeps, and forgets their earlier offenses.
func (e *Engine) endKeptBans(ctx context.Context, l *lookup) error {
	kept := slices.DeleteFunc(e.counterLimits(l), func(limit limiter.Limit) bool { return !KeepsUsage(limit) })
	for _, p := range e.banParts(limiter.Reset, l, kept) {
		err := e.sendToOwner(ctx, p)
		if errors.Is(err, cluster.ErrRejected) {
			return e.explainKeptBan(ctx, l, kept, err)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// explainKeptBan handles an owner that has refused to end the bans of some limits, as release 0.7 does. That
// is no error if there is no such ban.
func (e *Engine) explainKeptBan(ctx context.Context, l *lookup, limits []limiter.Limit, refusal error) error {
	left, err := e.longestCooldown(ctx, e.banParts(limiter.Peek, l, limits))
	if err != nil || left == 0 {
		return err
	}
	return fmt.Errorf("the key is still banned, because its owner is overloaded or runs release 0.7, "+
		"which cannot end a ban without deleting the usage: %w", refusal)
}
