package faults

import (
	"fmt"
	"os"
	"runtime"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
)

// smallFleet is the size with which rowStartTogether compares the cost of a join.
const smallFleet = 12

// cpuSeconds returns the CPU time that pods have used since they started.
func (f *podFleet) cpuSeconds(pods []*pod) (total float64) {
	for _, p := range pods {
		var spent time.Duration
		testkit.Must(f.t, p.inspect("/cpu", &spent))
		total += spent.Seconds()
	}
	return total
}

// meterCores returns a function that says how many cores the pods have used together since this call.
func (f *podFleet) meterCores(pods []*pod) func() float64 {
	before := f.cpuSeconds(pods)
	began := time.Now()
	return func() float64 {
		spent := f.cpuSeconds(pods) - before
		return spent / time.Since(began).Seconds()
	}
}

func (f *podFleet) residentMB(pods []*pod) (total float64) {
	for _, p := range pods {
		statm := testkit.Value(os.ReadFile(fmt.Sprintf("/proc/%d/statm", p.Cmd.Process.Pid)))
		var mapped, resident int
		_, err := fmt.Sscan(string(statm), &mapped, &resident)
		testkit.Must(f.t, err)
		total += float64(resident*os.Getpagesize()) / 1e6
	}
	return total
}

// joinCost adds a pod, and returns the CPU-seconds that all spend on that beyond their idle use.
func (f *podFleet) joinCost() float64 {
	pods := f.serving()
	time.Sleep(time.Second) // for the last work of the start
	meter := f.meterCores(pods)
	time.Sleep(3 * time.Second)
	idle := meter()

	before := f.cpuSeconds(pods)
	began := time.Now()
	pods = append(pods, f.launch(1, podSpec{})...)
	f.awaitSettled(pods)
	time.Sleep(time.Second) // for the last work of the join
	spent := f.cpuSeconds(pods) - before
	return spent - idle*time.Since(began).Seconds()
}

func rowStartTogether(f *podFleet) {
	f.start(smallFleet, podSpec{})
	smallCost := f.joinCost()
	f.kill(f.pods...)

	began := time.Now()
	pods := f.launch(*fleetSize, podSpec{})
	f.awaitReady(pods)
	ready := time.Since(began).Round(100 * time.Millisecond)
	// A node also reports ready when it has waited for 10 s, so readiness alone proves little.
	f.awaitSettled(pods)
	took := time.Since(began).Round(100 * time.Millisecond)
	// All instances share this machine, so the time depends on its cores more than on the product.
	f.report("%d instances ready after %v, and settled after %v", len(pods), ready, took)
	units := f.exhaust(pods, "hundred", f.newUsers(sampledUsers))
	f.require(units.all(100), "100", "they admit %v of 100", units)

	const noise = 1.25 // each cost is one sample, less an estimate of the idle use
	cost := f.joinCost()
	bound := noise * smallCost * float64(len(pods)) / smallFleet
	f.require(cost <= bound, fmt.Sprintf("at most %.2f", bound),
		"a join costs %.2f CPU-seconds (%.2f with %d)", cost, smallCost, smallFleet)
}

func rowClientsTogether(f *podFleet) {
	began := time.Now()
	owners := f.launch(3, podSpec{})
	clients := f.launch(97, podSpec{role: "client"})
	f.awaitReady(f.pods)
	f.awaitSettled(owners)
	f.report("%d owners and %d clients are ready after %v", len(owners), len(clients), time.Since(began).Round(100*time.Millisecond))
	units := f.exhaust(f.pods, "hundred", f.newUsers(sampledUsers))
	f.require(units.all(100), "100", "they admit %v of 100", units)
}

// awaitSpareCPU waits until the pods leave a third of the machine unused.
func (f *podFleet) awaitSpareCPU() {
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); {
		meter := f.meterCores(f.pods)
		time.Sleep(3 * time.Second)
		if meter() < float64(runtime.NumCPU())*2/3 {
			return
		}
	}
	f.t.Fatalf("%d nodes have kept the machine busy for a minute after the last join", len(f.pods))
}

// rowClientJoins measures what the running nodes spend on a client's join, beyond their idle use. It fails
// only if the fleet is not exact afterwards.
func rowClientJoins(f *podFleet) {
	const joins = 5
	client := podSpec{role: "client"}
	f.start(3, podSpec{})
	for _, size := range []int{25, 100, 250} {
		// Every node works on each join, and all share this machine. Its CPU must not be saturated,
		// or the row would measure the failed probes that follow.
		spacing := time.Duration(max(size/50, 2)) * time.Second
		for len(f.pods) < size-joins {
			// No group of joins makes more work than ten joins among 60 nodes.
			group := min(10, 10*60/len(f.pods), size-joins-len(f.pods))
			f.awaitReady(f.launch(group, client))
			f.awaitSpareCPU()
		}
		pods := f.serving()
		time.Sleep(10 * time.Second) // for gossip to spread those joins
		meter := f.meterCores(pods)
		time.Sleep(joins * spacing)
		idle := meter()

		meter = f.meterCores(pods)
		for range joins {
			next := time.Now().Add(spacing)
			f.launch(1, client)
			time.Sleep(time.Until(next))
		}
		cost := (meter() - idle) * float64(spacing.Milliseconds())
		f.report("%d nodes idle on %.2f cores, and a join costs %.0f ms", size, idle, cost)
		f.awaitReady(f.pods)
	}
	units := f.exhaust(f.pods, "hundred", f.newUsers(sampledUsers))
	f.require(units.all(100), "100", "they admit %v of 100", units)
}

// rowIdle measures a fleet without calls. It fails only if the fleet is not exact afterwards.
func rowIdle(ownerCount, clientCount int) func(*podFleet) {
	return func(f *podFleet) {
		owners := f.start(ownerCount, podSpec{})
		clients := f.launch(clientCount, podSpec{role: "client"})
		f.awaitReady(clients)
		time.Sleep(2 * time.Second) // for the last work of the start
		ownerCores := f.meterCores(owners)
		clientCores := f.meterCores(clients)
		time.Sleep(7 * time.Second) // includes each node's periodic exchange with its seeds

		report := func(role string, pods []*pod, cores float64) {
			count := float64(len(pods))
			f.report("each of %d %s uses %.2f%% of a core and %.0f MB", len(pods), role, 100*cores/count, f.residentMB(pods)/count)
		}
		report("owners", owners, ownerCores())
		if clientCount > 0 {
			report("clients", clients, clientCores())
		}
		units := f.exhaust(f.pods, "hundred", f.newUsers(sampledUsers))
		f.require(units.all(100), "100", "they admit %v of 100", units)
	}
}
