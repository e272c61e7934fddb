package policy

import (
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
}

func (c Cooldown) validate(report reportFunc) {
	switch {
	case c.For < 0 || c.For > limiter.MaxCooldown:
		report("for", "must be from 0s (off) to %v (%d days), got %v", limiter.MaxCooldown, limiter.MaxCooldown/(24*time.Hour), c.For)
	case c.Extend && c.For == 0:
		report("for", "is required with extend: how long the key stays denied, such as 5m")
	}
}

// hasGlobalCooldown reports whether one client's denial starts a cooldown for all.
func (p *Policy) hasGlobalCooldown() bool {
	return p.Cooldown.For > 0 && slices.Equal(p.Key, []string{string(KeyGlobal)})
}
