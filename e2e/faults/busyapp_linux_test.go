package faults

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
)

// TestLongBusyApplication checks that limits hold while an application's handlers use up its CPU.
// See e2e/long/busy-application.
func TestLongBusyApplication(t *testing.T) {
	harness.Long(t)
	playRows(t, []longRow{
		{"30-logins", func(t *testing.T) { playLogins(startEmbeddedApp(t, 3), 30) }},
		{"10-logins", func(t *testing.T) { playLogins(startEmbeddedApp(t, 3), 10) }},
		{"one-busy", func(t *testing.T) { playOneBusy(startEmbeddedApp(t, 1), lostInTakeover) }},
	})
}

// lostInTakeover is how many logins of one abuser a takeover may forget. It loses the owner's last
// 20 ms, and an abuser's attempts are much further apart.
const lostInTakeover = 1

// playLogins keeps so many logins of new users in progress at each busy instance.
func playLogins(a *busyApp, callers int) {
	seen := a.observe(func() { a.keepBusy("/login", callers, a.lasts) })
	a.requireLimitsHeld(seen, 0)
	a.requireAllPassed("light users", seen.light)
	a.requireAllPassed("users who hash", seen.hashing)
}

// playOneBusy has one instance hash on a route without a limit. The callers of the others must not notice.
func playOneBusy(a *busyApp, mayLose int) {
	const fast = 50 * time.Millisecond
	seen := a.observe(func() { a.keepBusy("/free", 40, a.lasts) })
	a.requireLimitsHeld(seen, mayLose)
	a.requireAllPassed("light users", seen.light)
	atIdle := seen.light.where(func(c appCall) bool { return c.instance != a.busy[0] })
	a.require(atIdle.percentile(90) < fast, "light users of the idle instances: %v; want a p90 under %v", atIdle, fast)
}
