package policy

import (
	"cmp"
	"slices"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// Cooldown keeps a limit denying for some time after a denial, to slow down clients that
// guess or flood. Each limit of a policy has its own cooldown, which only its own denials
// start. The zero value disables it.
type Cooldown struct {
	// For is the length of the cooldown, at most [limiter.MaxCooldown]. 0 disables it.
	For time.Duration `yaml:"for,omitempty"`
	// Extend restarts the cooldown on each attempt during it. It requires For.
	Extend bool `yaml:"extend,omitempty"`
	// Then, if not nil, holds the lengths of a key's second and later cooldowns: at most 7, of which
	// the last repeats. In a file they follow For in a list.
	Then *[]time.Duration `yaml:"-"`
	// ForgetAfter is how long after the end of a cooldown the next one is a first one again. It
	// requires Then. 0 means DefaultForgetAfter.
	ForgetAfter time.Duration `yaml:"forget_after,omitempty"`
	// Covers, if not nil, selects further requests that are denied while their key is in a cooldown.
	// The policy does not count them.
	Covers *Match `yaml:"covers,omitempty"`
}

// DefaultForgetAfter is the default of [Cooldown.ForgetAfter].
const DefaultForgetAfter = 24 * time.Hour

// maxCooldownSteps bounds Cooldown.Steps.
const maxCooldownSteps = 1 + limiter.MaxEscalations

// Steps returns For followed by Then.
func (c Cooldown) Steps() []time.Duration {
	if c.Then == nil {
		return []time.Duration{c.For}
	}
	return append([]time.Duration{c.For}, *c.Then...)
}

// escalation returns how c grows, or nil if it does not.
func (c Cooldown) escalation() *limiter.Escalation {
	if c.Then == nil || len(*c.Then) == 0 {
		return nil
	}
	return &limiter.Escalation{Then: *c.Then, ForgetAfter: cmp.Or(c.ForgetAfter, DefaultForgetAfter)}
}

func (c Cooldown) validate(report reportFunc) {
	steps := c.Steps()
	switch {
	case len(steps) > maxCooldownSteps:
		report("for", "must list at most %d durations, got %d", maxCooldownSteps, len(steps))
	case len(steps) > 1:
		for i, step := range steps {
			if step <= 0 || step > limiter.MaxCooldown {
				report(indexed("for", i), "must be more than 0s and at most %d days, got %v", limiter.MaxCooldown/day, step)
			}
		}
	case c.For < 0 || c.For > limiter.MaxCooldown:
		report("for", "must be from 0s (off) to %v (%d days), got %v", limiter.MaxCooldown, limiter.MaxCooldown/(24*time.Hour), c.For)
	case c.Extend && c.For == 0:
		report("for", "is required with extend: how long the key stays denied, such as 5m")
	case c.Covers != nil && c.For == 0:
		report("for", "is required with covers: how long the key stays denied, such as 5m")
	case c.ForgetAfter != 0:
		report("for", "must be a list with forget_after, such as [1min, 10min, 1d]")
	}
	if c.ForgetAfter < 0 || c.ForgetAfter > limiter.MaxCooldown {
		report("forget_after", "must be more than 0s and at most %d days, got %v", limiter.MaxCooldown/day, c.ForgetAfter)
	}
}

// hasGlobalCooldown reports whether one client's denial starts a cooldown for all.
func (p *Policy) hasGlobalCooldown() bool {
	return p.Cooldown.For > 0 && slices.Equal(p.Key, []string{string(KeyGlobal)})
}
