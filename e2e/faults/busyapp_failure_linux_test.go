package faults

import (
	"slices"
	"syscall"
	"testing"
	"time"
)

// playFailure kills or stops one of three busy instances. The load goes on until well after the
// others must have taken over, whatever E2E_DURATION says.
func playFailure(t *testing.T, signal syscall.Signal) {
	const before, after = 10 * time.Second, healsWithin + 5*time.Second
	a := startEmbeddedApp(t, appSize)
	a.lasts = before + after
	victim := a.instances[0]
	var failed time.Time
	seen := a.observe(func() {
		stop := startHashing(t, a.busy, "/login", 30)
		time.Sleep(before)
		a.failed.Store(victim)
		failed = time.Now()
		victim.Signal(signal)
		time.Sleep(after)
		_ = victim.Cmd.Process.Kill() // releases the callers of a hung instance
		a.hashing.add(stop()...)
	})
	t.Logf("%s failed at %s", victim.Name, stamp(failed))

	inOutage := func(c appCall) bool {
		answered := c.began.Add(c.took)
		return answered.After(failed) && c.began.Before(failed.Add(healsWithin))
	}
	a.requireBoundsOfCrash(seen, inOutage)

	mustPass := func(c appCall) bool { return c.instance != victim && !inOutage(c) }
	light := seen.light.where(mustPass)
	a.requireAllPassed("light users, outside the 15 s after the failure", light)
	unowned := light.where(appCall.withoutOwner)
	a.Require(len(unowned) == 0, "%d of them were admitted without an owner, want 0", len(unowned))

	var lastAffected time.Duration
	for _, c := range seen.light {
		if c.instance != victim && (!c.admitted() || c.withoutOwner()) {
			lastAffected = max(lastAffected, c.began.Sub(failed))
		}
	}
	t.Logf("owners admitted all light users who came more than %v after the failure", lastAffected.Round(time.Millisecond))
}

// requireBoundsOfCrash checks the bounds in docs/reference/failures.md. Until the takeover, each
// instance may admit a small limit in full from its share. Otherwise only the last counts may be lost.
func (a *busyApp) requireBoundsOfCrash(seen appOutcome, inOutage func(appCall) bool) {
	excused := func(c appCall) bool { return c.source == "share" && inOutage(c) }
	byShares := slices.Concat(seen.spent, seen.abusers).where(excused)
	for _, n := range a.instances {
		most := byShares.where(func(c appCall) bool { return c.instance == n }).mostPerUser()
		a.Require(most <= serviceLogins, "the share of %s gave a user up to %d logins, want at most %d", n.Name, most, serviceLogins)
	}

	counted := func(c appCall) bool { return !excused(c) }
	a.requireLimitsHeld(appOutcome{spent: seen.spent.where(counted), abusers: seen.abusers.where(counted)}, lostInTakeover)
}
