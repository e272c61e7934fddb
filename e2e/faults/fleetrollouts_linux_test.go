package faults

import (
	"math"
	"slices"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit/acceptance"
)

// exitGap separates exits by just over the second within which two may lose a count.
const exitGap = 1100 * time.Millisecond

// replaceOneByOne kills each pod once its replacement is ready.
func (f *podFleet) replaceOneByOne(old []*pod) (lastExit time.Time) {
	for _, p := range old {
		f.awaitReady(f.launch(1, podSpec{}))
		time.Sleep(time.Until(lastExit.Add(exitGap)))
		f.kill(p)
		lastExit = time.Now()
	}
	time.Sleep(exitGap) // so that callers see the last exit too
	return lastExit
}

func (f *podFleet) requireStillSpent(users []string) {
	again := f.callEach("hundred", users, 1)
	f.require(again == 0, "none", "%d of %d spent keys admitted again", again, len(users))
}

func rowRollout(f *podFleet) {
	old := f.start(13, podSpec{})
	stop := f.lightUsers("five")
	lastExit := f.replaceOneByOne(old)
	f.requireNoneDenied(stop())
	slowest := f.awaitReady(f.serving())
	f.require(slowest <= 3*time.Second, "3s", "ready after up to %v", slowest)
	f.requireConserveWhole(lastExit)
}

// rowFastRollout does not wait for a replacement unless a quarter of the pods are not ready.
func rowFastRollout(f *podFleet) {
	old := f.start(12, podSpec{})
	users := f.usersWhoSpent("hundred", 200, 100)
	stop := f.lightUsers("five")
	for _, p := range old {
		f.await("10 pods to be ready", func() bool { return len(f.serving()) >= 10 })
		f.kill(p)
		f.launch(1, podSpec{})
		time.Sleep(exitGap)
	}
	f.report("ready after up to %v", f.awaitReady(f.pods[len(old):]))
	f.requireNoneDenied(stop())
	f.requireStillSpent(users)
}

// rowRolloutByQuarters replaces three pods at once. As in Kubernetes, their addresses vanish
// soon after they exit.
func rowRolloutByQuarters(f *podFleet) {
	old := f.start(12, podSpec{})
	users := f.usersWhoSpent("hundred", 1000, 100)
	stop := f.lightUsers("five")
	for quarter := range slices.Chunk(old, 3) {
		f.kill(quarter...)
		added := f.launch(3, podSpec{})
		time.Sleep(exitGap)
		f.silence(quarter...)
		f.awaitReady(added)
	}
	f.requireNoneDenied(stop())

	// A caller cannot see which pods hold a key, so the bound is statistical: the chance that
	// one of the four steps takes both copies, and four standard deviations of the sample.
	const bothCopies = 3.0 / 12 * 2.0 / 11
	expected := 1 - math.Pow(1-bothCopies, 4)
	deviation := math.Sqrt(expected * (1 - expected) / float64(len(users)))
	again := f.callEach("hundred", users, 1)
	lost := acceptance.Percent(again, len(users))
	f.require(lost <= 100*(expected+4*deviation), "no more than those",
		"%d of %d spent keys admitted again (%.1f%%), where about %.0f%% lose both copies at once",
		again, len(users), lost, 100*expected)
}

func rowUpgrade(f *podFleet) {
	old := f.start(12, podSpec{program: harness.BuildService(f.t, "fleetservice", harness.LastRelease)})
	users := f.usersWhoSpent("hundred", 200, 100)
	conserved := f.usersWhoSpent("conserve", 200, 100)
	stop := f.lightUsers("five")
	f.replaceOneByOne(old)

	f.requireNoneDenied(stop())
	f.report("ready after up to %v", f.awaitReady(f.serving()))
	f.requireStillSpent(users)
	f.report("conserve admits %v of 100", f.exhaust(f.serving(), "conserve", f.newUsers(sampledUsers)))
	again := f.callEach("conserve", conserved, 1)
	f.require(again == 0, "none", "%d of %d spent conserve keys admitted again", again, len(conserved))
}

func rowShrink(f *podFleet) {
	pods := f.start(8, podSpec{})
	f.kill(pods[:5]...)
	f.requireConserveWhole(time.Now())
}

// rowBlueGreen kills the half with the first name, so the other half is no majority.
func rowBlueGreen(f *podFleet) {
	green := f.start(4, podSpec{})
	f.awaitReady(f.launch(4, podSpec{}))
	f.kill(green...)
	f.requireConserveWhole(time.Now())
}

func rowCrashLoop(f *podFleet) {
	crashing := f.start(3, podSpec{})[2:]
	var lastExit time.Time
	for range 7 {
		f.kill(crashing...)
		lastExit = time.Now()
		crashing = f.launch(1, podSpec{})
		f.awaitReady(crashing)
	}
	f.requireConserveWhole(lastExit)
}
