package faults

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

func rowOneSilent(f *podFleet) {
	const deadline = 800 * time.Millisecond
	victim := f.start(16, podSpec{})[7]
	// The start saturates a small machine, and overload lengthens leases for a few seconds.
	time.Sleep(5 * time.Second)
	users := f.usersOwnedBy(victim, "hundred", 50)
	f.silence(victim)
	silenced := time.Now()
	others := f.serving()
	stop := f.arrivals(20*time.Millisecond, func(i int) []podCall {
		return []podCall{f.call(others[i%len(others)], "hundred", users[i%len(users)], 1)}
	})
	time.Sleep(4 * time.Second)
	calls := stop()

	var decidedAfter []time.Duration
	var longest time.Duration
	for _, c := range calls {
		longest = max(longest, c.took)
		if c.source == "owner" || c.source == "standby" {
			decidedAfter = append(decidedAfter, c.began.Sub(silenced)+c.took)
		}
	}
	missed := len(calls) - len(decidedAfter)
	f.require(missed == 0, "none", "%d of %d checks not admitted by an owner or standby", missed, len(calls))
	f.require(longest < deadline, "under 800ms", "longest wait %v", longest.Round(time.Millisecond))
	if len(decidedAfter) > 0 {
		takeover := slices.Min(decidedAfter)
		f.require(takeover < deadline, "under 800ms", "takeover after %v", takeover.Round(time.Millisecond))
	}
}

func rowBurstAfterKill(f *podFleet) {
	pods := f.start(11, podSpec{})
	user := f.usersOwnedBy(pods[5], "fifty", 1)[0]
	f.kill(pods[5])
	calls := make([]podCall, 50)
	harness.InParallel(len(calls), len(calls), func(i int) {
		calls[i] = f.call(pods[0], "fifty", user, 1)
	})
	admitted := len(calls) - deniedCalls(calls)
	f.require(admitted == 50, "50", "%d of a burst of 50 admitted", admitted)
}

func rowMajoritySilent(f *podFleet) {
	lost := f.start(9, podSpec{})[:5]
	stop := f.lightUsers("four")
	f.silence(lost...)
	silenced := time.Now()
	f.kill(lost...) // unseen by the others
	f.launch(5, podSpec{})
	time.Sleep(20*time.Second - time.Since(silenced))

	pods := f.serving()
	large := f.exhaust(pods, "hundred", f.newUsers(sampledUsers))
	small := f.exhaust(pods, "four", f.newUsers(sampledUsers))
	f.requireNoneDenied(stop())
	f.require(len(pods) == 9, "9", "%d instances ready after 20s", len(pods))
	f.require(large.all(100) && small.all(4), "100 and 4", "they admit %v of 100 and %v of 4", large, small)
}

// pastMajorityWait outlasts the 15 s after which a side without a majority admits whole limits.
const pastMajorityWait = 18 * time.Second

func rowOwnersKilled(f *podFleet) {
	owners := f.start(3, podSpec{})
	f.awaitReady(f.launch(24, podSpec{role: "client"}))
	stop := f.lightUsers("five")
	f.kill(owners...)
	time.Sleep(pastMajorityWait)
	f.requireNoneDenied(stop())
}

func rowSaturated(f *podFleet) {
	const window = 5 * time.Second
	others := f.start(5, podSpec{})
	// With one CPU, the application cannot starve the other pods on this machine.
	slow := f.launch(1, podSpec{env: []string{"GOMAXPROCS=1"}})[0]
	f.awaitSettled(f.pods)

	var users, under, over atomic.Int64
	stop := f.arrivals(40*time.Millisecond, func(number int) (calls []podCall) {
		user := f.newUser()
		for i := range 7 {
			calls = append(calls, f.call(others[(number+i)%len(others)], "five", user, 1))
		}
		users.Add(1)
		admitted := len(calls) - deniedCalls(calls)
		switch {
		case admitted < 5:
			under.Add(1)
		case admitted > 5:
			over.Add(1)
		default:
			return calls
		}
		f.events.Printf("%s was admitted %d times instead of 5", user, admitted)
		return calls
	})
	// The machine is busy during the baseline too, or the comparison would measure its scheduler.
	stopBurning := burnCPU(f.t, 1)
	time.Sleep(window)
	stopBurning()

	saturated := time.Now()
	f.events.Printf("%s saturates its CPU", slow.Name)
	resp, err := harness.Client.Post("http://"+slow.HTTP+"/saturate", "", nil)
	testkit.Must(f.t, err)
	resp.Body.Close()
	time.Sleep(10*time.Second + window - time.Since(saturated))
	calls := stop()

	normal := p99Within(calls, saturated.Add(-window), window)
	first := p99Within(calls, saturated, window)
	later := p99Within(calls, saturated.Add(10*time.Second), window)
	f.require(later <= 3*normal, "3 times normal", "p99 at the others %v before, %v at first, %v after 10s", normal, first, later)
	f.require(under.Load()+over.Load() == 0, "none",
		"of %d users, %d got less than their limit and %d more", users.Load(), under.Load(), over.Load())
}

// p99Within returns the 99th percentile of the durations of the calls that began in a window.
func p99Within(calls []podCall, from time.Time, window time.Duration) time.Duration {
	var times []time.Duration
	for _, c := range calls {
		offset := c.began.Sub(from)
		if offset >= 0 && offset < window {
			times = append(times, c.took)
		}
	}
	slices.Sort(times)
	return times[len(times)*99/100].Round(10 * time.Microsecond)
}
