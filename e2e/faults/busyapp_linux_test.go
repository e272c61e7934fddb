package faults

import (
	"encoding/json"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// TestLongBusyApplication checks that limits hold while an application's handlers use up its CPU.
// See the job busy-application in e2e/long/jobs.
func TestLongBusyApplication(t *testing.T) {
	harness.Long(t)
	playRows(t, []longRow{
		{"30-logins", func(t *testing.T) { playLogins(startEmbeddedApp(t, appSize), 30) }},
		{"10-logins", func(t *testing.T) { playLogins(startEmbeddedApp(t, appSize), 10) }},
		{"one-busy", func(t *testing.T) { playOneBusy(startEmbeddedApp(t, 1), lostInTakeover) }},
		{"two-busy", func(t *testing.T) { playUnlimitedWork(startEmbeddedApp(t, 2)) }},
		{"all-busy", func(t *testing.T) { playUnlimitedWork(startEmbeddedApp(t, appSize)) }},
		{"one-crowded", playOneCrowded},
		{"bursts", playBursts},
		{"garbage", playGarbage},
		{"cpu-quota", playQuota},
		{"client-role", func(t *testing.T) { playLogins(startAppWithIdleOwners(t), 30) }},
		{"go-client", func(t *testing.T) { playLogins(startAppWithDaemons(t), 30) }},
		{"300-logins", playCrowd},
		{"killed", func(t *testing.T) { playFailure(t, syscall.SIGKILL) }},
		{"hung", func(t *testing.T) { playFailure(t, harness.SigStop) }},
		{"redis-30-logins", func(t *testing.T) { playLogins(startRedisApp(t, appSize), 30) }},
		{"redis-10-logins", func(t *testing.T) { playLogins(startRedisApp(t, appSize), 10) }},
		{"redis-one-busy", func(t *testing.T) { playOneBusy(startRedisApp(t, 1), 0) }},
	})
}

// TestBusyApplication is the first row of TestLongBusyApplication, for the faults lane.
func TestBusyApplication(t *testing.T) {
	harness.Busy(t)
	playLogins(startEmbeddedApp(t, appSize), 30)
}

// lostInTakeover is how many logins of one abuser a takeover may forget. It loses the owner's last
// 50 ms, and an abuser's attempts are much further apart.
const lostInTakeover = 1

// fastCheck is the time within which an idle instance answers most checks.
const fastCheck = 50 * time.Millisecond

// playLogins keeps so many logins of new users in progress at each busy instance.
func playLogins(a *busyApp, callers int) {
	seen := a.observe(func() { a.keepBusy("/login", callers, a.lasts) })
	a.requireUnaffected(seen)
}

// playOneBusy has one instance hash on a route without a limit. The callers of the others must not notice.
func playOneBusy(a *busyApp, mayLose int) {
	seen := a.observe(func() { a.keepBusy("/free", 40, a.lasts) })
	a.requireLimitsHeld(seen, mayLose)
	a.requireAllPassed("light users", seen.light)
	atIdle := seen.light.where(func(c appCall) bool { return c.instance != a.busy[0] })
	a.Require(atIdle.percentile(90) < fastCheck, "light users of the idle instances: %v; want a p90 under %v", atIdle, fastCheck)
}

// playUnlimitedWork has a majority hash on a route without a limit, so the load stays while checks wait.
func playUnlimitedWork(a *busyApp) {
	seen := a.observe(func() { a.keepBusy("/free", 30, a.lasts) })
	a.requireUnaffected(seen)
}

// playOneCrowded makes one instance so slow that no ownership lease is long enough for it.
func playOneCrowded(t *testing.T) {
	a := startEmbeddedApp(t, 1)
	seen := a.observe(func() { a.keepBusy("/free", 300, a.lasts) })
	a.requireLimitsHeld(seen, lostInTakeover)
	atIdle := seen.light.where(func(c appCall) bool { return c.instance != a.busy[0] })
	a.requireAllPassed("light users of the idle instances", atIdle)
	a.Require(atIdle.percentile(90) < fastCheck, "light users of the idle instances: %v; want a p90 under %v", atIdle, fastCheck)
}

// playBursts lets the instances fall idle between bursts, so that each burst meets nodes that do not expect it.
func playBursts(t *testing.T) {
	a := startEmbeddedApp(t, appSize)
	a.lasts *= 2
	seen := a.observe(func() {
		end := time.Now().Add(a.lasts)
		for gap := 3 * time.Second; time.Now().Before(end); gap += 2 * time.Second {
			time.Sleep(gap)
			a.keepBusy("/login", 30, time.Second) // these take about six seconds to finish
		}
	})
	a.requireUnaffected(seen)
}

// playGarbage makes each login allocate, so that the garbage collector keeps marking a large heap.
func playGarbage(t *testing.T) {
	a := startEmbeddedApp(t, appSize, "--heap-mib", "256")
	collections := func() (count int) {
		for _, n := range a.busy {
			var vars struct{ MemStats struct{ NumGC int } }
			_, body, err := n.Audited().Get("/debug/vars")
			testkit.Must(t, err)
			testkit.Must(t, json.Unmarshal(body, &vars))
			count += vars.MemStats.NumGC
		}
		return count
	}
	before := collections()
	playLogins(a, 10)
	ran := collections() - before
	a.Require(ran >= appSize, "the instances collected garbage %d times, want at least %d", ran, appSize)
}

// playQuota has the kernel stop each instance for most of every 100 ms.
func playQuota(t *testing.T) {
	a := startEmbeddedApp(t, appSize)
	var throttled []func() int
	for _, n := range a.busy {
		throttled = append(throttled, limitCPU(n, 0.25))
	}
	playLogins(a, 20)
	least := int(a.lasts.Seconds())
	for i, n := range a.busy {
		periods := throttled[i]()
		a.Require(periods >= least, "%s used up its quota %d times, want at least %d", n.Name, periods, least)
	}
}

// playCrowd queues a minute of work. Checks may get 503, but no wrong answer. The load ends when
// the last hash has finished.
func playCrowd(t *testing.T) {
	a := startEmbeddedApp(t, appSize)
	var recovery time.Duration
	seen := a.observe(func() {
		a.keepBusy("/login", 300, a.lasts)
		recovery = timeToRecover(a.instances, func(n *harness.Node) bool {
			call := logIn(n, a.FreshKeys(1)[0])
			return call.admitted() && !call.withoutOwner()
		})
	})
	a.requireLimitsHeld(seen, 0)
	first := slices.Concat(seen.light, seen.hashing).counts()
	a.Require(first.denied == 0 && first.lost == 0, "first logins: %v; want none denied or unanswered", first)
	a.Require(recovery <= healsWithin, "owners admitted all new users %v after the load, want at most %v", recovery, healsWithin)
	a.exhaustLogins("new abusers after the load", a.newGuessers(a.instances, 10))
}
