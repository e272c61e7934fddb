package faults

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
)

// rowOwnersStall gives each owner a tenth of a core.
func rowOwnersStall(f *podFleet) { stallOwners(f, func(float64) float64 { return 0.1 }) }

// rowTightOwnersStall leaves the owners little CPU for their recovery, however fast the machine is.
func rowTightOwnersStall(f *podFleet) {
	stallOwners(f, func(used float64) float64 { return 1.2 * used })
}

// stallOwners stops three owners. When they resume, the reconnects of 60 clients must not keep them from
// deciding checks. quota returns the cores of an owner, given those that it uses without a quota.
func stallOwners(f *podFleet, quota func(used float64) float64) {
	const stall, within = 15 * time.Second, 30 * time.Second
	// Go chooses this number under any quota of up to two cores.
	owners := f.start(3, podSpec{env: []string{"GOMAXPROCS=2"}})
	var clients []*pod
	for range 6 {
		clients = append(clients, f.launch(10, podSpec{role: "client"})...)
		f.awaitReady(clients)
	}
	f.awaitSpareCPU()

	// Each client makes one check a second.
	var watch ownerWatch
	stop := f.arrivals(harness.PerSecond(len(clients)), func(i int) []podCall {
		c := f.call(clients[i%len(clients)], "hundred", f.newUser(), 1)
		watch.note(c)
		return nil
	})
	defer stop()
	cores := f.meterCores(owners)
	watch.awaitCalm(f, 5*len(clients))
	used := cores() / float64(len(owners))
	f.report("an owner uses %.3f cores, and gets %.3f", used, quota(used))
	var nodes []*harness.Node
	for _, p := range owners {
		limitCPU(p.Node, quota(used))
		nodes = append(nodes, p.Node)
	}

	f.events.Print("the owners stall")
	missedBefore := watch.missed.Load()
	harness.SignalAll(nodes, harness.SigStop)
	time.Sleep(stall)
	missed := watch.missed.Load() - missedBefore
	f.require(missed > 0, "some", "%d checks missed their owner during the stall", missed)

	harness.SignalAll(nodes, harness.SigCont)
	f.events.Print("the owners resume")
	took := watch.awaitCalm(f, 10*len(clients))
	f.require(took <= within, fmt.Sprint("at most ", within), "owners decide all checks %v after it", took)
}

// ownerWatch follows the checks of new users that no owner has admitted.
type ownerWatch struct {
	missed   atomic.Int64
	admitted atomic.Int64 // since the last miss
}

func (w *ownerWatch) note(c podCall) {
	if c.source == "owner" || c.source == "standby" {
		w.admitted.Add(1)
		return
	}
	w.admitted.Store(0)
	w.missed.Add(1)
}

// awaitCalm waits until owners have admitted so many checks in a row, and returns the time until the last miss.
func (w *ownerWatch) awaitCalm(f *podFleet, checks int) (took time.Duration) {
	began := time.Now()
	seen := w.missed.Load()
	f.await("owners to decide all checks", func() bool {
		if missed := w.missed.Load(); missed > seen {
			seen = missed
			took = time.Since(began).Round(100 * time.Millisecond)
		}
		return w.admitted.Load() >= int64(checks)
	})
	return took
}
