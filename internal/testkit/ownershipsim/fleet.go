package ownershipsim

import (
	"io"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
)

const fleetFaultsFor = 8 * time.Second

// fleetTiming has short waits that still exceed the lease of a large cluster.
var fleetTiming = ownership.Timing{
	Deadline: 50 * time.Millisecond, DeadAfter: 3 * time.Second, FullAfter: 4 * time.Second, EvictAfter: 10 * time.Second,
}

// Fleet plays the run of a seed for 5 to 40 instances without disks. They exit without leaving, and
// are replaced under new names, some at the same addresses. No split lasts until an eviction.
func Fleet(seed uint64, trace io.Writer) *World {
	r := rand.New(rand.NewPCG(seed, 2)) //nolint:gosec // runs must be repeatable
	w := NewWorld(Options{
		Seed: seed, Partitions: 12, Timing: fleetTiming, Trace: trace, Drift: 0.03,
		Latency: 200 * time.Microsecond, Jitter: pick(r, []time.Duration{0, time.Millisecond, 5 * time.Millisecond}),
	})
	sizes := []int{5, 8, 11, 12, 16, 40, 6, 9, 13, 24}
	w.Form(sizes[seed%uint64(len(sizes))])
	w.Run(w.latest.Lease) // until watchers can fence
	w.Load(fleetFaultsFor+time.Second, 10*time.Millisecond)

	faults := slices.DeleteFunc(w.fleetFaults(), func(func([]*Host)) bool { return r.IntN(3) == 0 })
	pause := pick(r, []time.Duration{time.Second, 3 * time.Second, 6 * time.Second})
	end := w.now + fleetFaultsFor
	for w.now < end && w.err == nil && len(faults) > 0 && len(w.Running()) > 0 {
		pick(r, faults)(w.someRunning())
		w.Run(min(w.upTo(pause), end-w.now))
	}
	w.Recover()
	return w
}

// someRunning returns one running host, a quarter of them, or most of them.
func (w *World) someRunning() []*Host {
	hosts := w.Running()
	n := len(hosts)
	w.rand.Shuffle(n, func(i, j int) { hosts[i], hosts[j] = hosts[j], hosts[i] })
	return hosts[:pick(w.rand, []int{1, 1, (n + 3) / 4, n/2 + 1})]
}

// fleetFaults lists what can happen to some running hosts at once.
func (w *World) fleetFaults() []func([]*Host) {
	each := func(fault func(*Host)) func([]*Host) {
		return func(hosts []*Host) {
			for _, h := range hosts {
				fault(h)
			}
		}
	}
	exit := func(h *Host) { h.Kill(true) }
	replace := func(h *Host) {
		w.sameSide(w.Start("", h.Zone), h)
		w.after(w.upTo(200*time.Millisecond), nil, func() { exit(h) })
	}
	reuseAddress := func(h *Host) {
		h.Kill(false)
		w.after(w.upTo(time.Second), nil, func() { h.ReuseAddress() })
	}
	reject := func(hosts []*Host) {
		for _, h := range w.Running() {
			h.refuses = true
		}
		w.Split(hosts...)
	}
	return []func([]*Host){
		each(exit), each(replace), each(reuseAddress), reject,
		each(func(h *Host) { h.Kill(false) }),
		each(func(h *Host) { h.Stall(w.upTo(time.Second)) }),
		func(hosts []*Host) { w.Split(hosts...) },
		func(hosts []*Host) { w.Cut(hosts[:1], w.someRunning()) },
		func([]*Host) { w.Heal() },
	}
}
