package acceptance

import (
	"fmt"
	"time"

	"github.com/murmurate/murmurate/policy"
)

// Require logs a measurement, and fails the test unless it meets its requirement.
func (c *Trial) Require(met bool, format string, args ...any) {
	c.t.Helper()
	if met {
		c.t.Logf("met: "+format, args...)
	} else {
		c.t.Errorf("NOT MET: "+format, args...)
	}
}

// RequireWhole requires that new keys get exactly their limit at the given time from now.
func (c *Trial) RequireWhole(within time.Duration, after string) {
	c.t.Helper()
	const interval = 2 * time.Second
	start := time.Now()
	earlier := ""
	for c.tuning.SamplesHealing && earlier == "" && time.Since(start) < within-interval {
		time.Sleep(interval)
		if c.Allowance(8).whole() {
			earlier = fmt.Sprintf(" (a sample was whole after %v)", time.Since(start))
		}
	}
	time.Sleep(within - time.Since(start))
	got := c.Allowance(40)
	c.Require(got.whole(), "%v after %s, %v, want all%s", within, after, got, earlier)
}

// RequireCounts requires that keys that have used so much have neither got it back nor lost the
// rest, and that no check fails. It uses up the rest.
func (c *Trial) RequireCounts(p policy.Policy, keys []string, used int64, when string) {
	c.t.Helper()
	over := c.Ask(c.All(), p, keys, Limit-used+1, 0)
	c.Require(over.Admitted == 0, "%s, %d of %d keys were admitted beyond their limit, want 0", when, over.Admitted, over.Calls)
	rest := c.Ask(c.All(), p, keys, Limit-used, 0)
	failed := max(over.Errors, rest.Errors)
	c.Require(failed == 0, "%s, %d of %d keys got an error (%.0f%%), want 0", when, failed, rest.Calls, Percent(failed, rest.Calls))
	lost := max(rest.Denied-rest.Errors-over.Admitted, 0) // the other denials are reported above
	c.Require(lost == 0, "%s, %d keys were denied what they had left, want 0", when, lost)
}

// RequireSpent requires that keys that have used their limit are denied.
func (c *Trial) RequireSpent(p policy.Policy, keys []string) {
	c.t.Helper()
	got := c.Ask(c.All(), p, keys, 1, 0)
	c.Require(got.Admitted == 0, "%d of %d spent keys were admitted again, want 0", got.Admitted, got.Calls)
}

// RequireFirstCalls requires that no new user was denied.
func (c *Trial) RequireFirstCalls(got Tally, when string) {
	c.t.Helper()
	c.Require(got.Denied == 0, "%s, %d of %d first calls were denied (%.1f%%), want 0", when, got.Denied, got.Calls, Percent(got.Denied, got.Calls))
}

// RequireShares requires that a fault made shares decide at least so many calls.
func (c *Trial) RequireShares(got Tally, least int) {
	c.t.Helper()
	c.Require(got.Shared >= least, "shares decided %d of %d calls, want at least %d", got.Shared, got.Calls, least)
}
