package limiter

import (
	"slices"
	"time"
)

// MaxEscalations is the largest length of [Escalation.Then].
const MaxEscalations = 7

// Escalation gives a repeat offender longer cooldowns. An offense is a denial that starts a
// cooldown, so attempts during one do not count. A [Reset] forgets all offenses.
type Escalation struct {
	// Then lists the cooldowns of the second and later offenses. The last one repeats.
	Then []time.Duration
	// ForgetAfter is how long after the end of a cooldown the next offense counts as the first.
	// The cooldown keeps its entry in the table until then.
	ForgetAfter time.Duration
}

func (e *Escalation) valid() bool {
	outOfRange := func(d time.Duration) bool { return d <= 0 || d > MaxCooldown }
	return len(e.Then) <= MaxEscalations && !slices.ContainsFunc(e.Then, outOfRange) && !outOfRange(e.ForgetAfter)
}

// cooldownAfter returns the length of c's cooldown after that many earlier offenses.
func (c *Charge) cooldownAfter(offenses int64) time.Duration {
	e := c.Escalation
	if e == nil || offenses <= 0 || len(e.Then) == 0 {
		return c.Cooldown
	}
	step := min(offenses, int64(len(e.Then))) // the last one repeats
	return e.Then[step-1]
}

// forgetAfter returns how long c's cooldown is remembered after its end.
func (c *Charge) forgetAfter() time.Duration {
	if c.Escalation == nil {
		return 0
	}
	return c.Escalation.ForgetAfter
}

// offensesAt returns how many offenses still count at now, given the last cooldown, which has ended.
func (c *Charge) offensesAt(now Instant, last cooldownState) int64 {
	if last == (cooldownState{}) { // the cell is new
		return 0
	}

	earlier := last.offenses()
	age := time.Duration(now.Mono - last.began)
	length := min(last.longest, c.cooldownAfter(earlier))
	if age >= length+c.forgetAfter() {
		return 0
	}
	return min(earlier+1, MaxEscalations)
}
