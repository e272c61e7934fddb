package ownershipsim

import (
	"errors"
	"io"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
)

const (
	faultsFor = 3 * time.Second
	maxNodes  = 7
)

var errUnstable = errors.New("the configuration keeps changing")

// quickTiming has the default lease, but long waits that fit into a short run.
var quickTiming = ownership.Timing{
	Deadline: 50 * time.Millisecond, DeadAfter: 700 * time.Millisecond, FullAfter: time.Second, EvictAfter: 1500 * time.Millisecond,
}

// Random plays the run of a seed: a cluster of 2 to 6 nodes under load, three
// seconds of faults and membership changes, and the recovery from them. One seed
// in eight has only joins and orderly leaves, and must be exact. One in four also has
// leaves that run out of time, and another one has nodes that say that they are busy.
func Random(seed uint64, trace io.Writer) *World {
	r := rand.New(rand.NewPCG(seed, 1)) //nolint:gosec // runs must be repeatable
	ms := func(choices ...int) time.Duration { return time.Duration(pick(r, choices)) * time.Millisecond }
	o := Options{
		Seed: seed, Partitions: 4, Timing: quickTiming, Trace: trace, Exact: seed%8 == 0,
		Latency: ms(0, 1, 3) + 100*time.Microsecond, Jitter: ms(0, 1, 3), Disks: r.IntN(2) == 0, DiskLatency: ms(1, 5, 100), Drift: 0.03,
	}
	w := NewWorld(o)
	w.Form(pick(r, []int{2, 3, 3, 3, 4, 4, 5, 5, 6}), pick(r, [][]string{nil, {"east", "west"}})...)
	if !o.Exact {
		w.Latency = ms(1, 1, 5, 20)
		w.Jitter = ms(1, 1, 10, 60)
		w.DiskLatency = ms(1, 20, 200)
		w.Loss = pick(r, []float64{0, 0, 0.02, 0.2})
	}
	w.Load(faultsFor+time.Second, 10*time.Millisecond)
	// Each run leaves out some kinds of fault, so that the others are dense.
	faults := slices.DeleteFunc(w.faults(), func(func(*Host)) bool { return !o.Exact && r.IntN(2) == 0 })
	if seed%4 == 3 { // chosen by the seed alone, so that the other seeds keep their runs
		faults = append(faults, w.leaveInHaste)
	}
	if seed%4 == 1 {
		faults = append(faults, w.reportLoad)
	}
	pause := ms(150, 400, 1000)
	for end := w.now + faultsFor; w.now < end && w.err == nil && len(faults) > 0; w.Run(w.upTo(pause)) {
		if running := w.Running(); len(running) > 0 {
			pick(w.rand, faults)(pick(w.rand, running))
		}
	}
	w.Options = o
	w.Recover()
	return w
}

// Recover ends the network's faults, and requires that the cluster heals and then
// stays as it is.
func (w *World) Recover() {
	w.Heal()
	w.awaitStable(w.Healed)
}

// awaitStable requires that check comes to return nil, and that the configuration then stays as it is.
func (w *World) awaitStable(check func() error) {
	w.Await(2*w.Timing.EvictAfter+15*time.Second, func() error {
		if err := check(); err != nil {
			return err
		}
		before := len(w.configs[ownership.Primary]) + len(w.configs[ownership.Provisional])
		w.Run(350 * time.Millisecond)
		if len(w.configs[ownership.Primary])+len(w.configs[ownership.Provisional]) != before {
			return errUnstable
		}
		return check()
	})
}

func pick[T any](r *rand.Rand, choices []T) T { return choices[r.IntN(len(choices))] }

// faults lists what can happen to a running host.
func (w *World) faults() []func(*Host) {
	join := func(h *Host) {
		if len(w.Running()) < maxNodes {
			joiner := w.StartAs(h.Kind, "", h.Zone)
			w.sameSide(joiner, h)
		}
	}
	leave := func(h *Host) {
		staying := slices.DeleteFunc(w.Running(), func(o *Host) bool {
			return o == h || !o.node.ready || o.node.authority.Departure() != ownership.Staying
		})
		if len(staying) > 0 && h.node.ready {
			h.Leave(4 * time.Second)
		}
	}
	if w.Exact {
		return []func(*Host){join, leave}
	}
	some := func() []*Host { return slices.DeleteFunc(w.Running(), func(*Host) bool { return w.rand.IntN(2) == 0 }) }
	soon := func() time.Duration { return w.upTo(pick(w.rand, []time.Duration{50 * time.Millisecond, time.Second})) }
	heal := func(*Host) { w.Heal() }
	return []func(*Host){
		join, leave, heal, heal,
		func(h *Host) { h.Kill(w.rand.IntN(2) == 0) },
		func(h *Host) { w.restartAfter(h, soon(), w.rand.IntN(4) > 0) },
		func(*Host) {
			for _, h := range some() {
				w.restartAfter(h, soon(), true)
			}
		},
		func(h *Host) { h.Stall(w.upTo(time.Second)) },
		func(h *Host) { w.breakStream(h.node, pick(w.rand, w.Running()).node) },
		func(h *Host) { w.Split(h) },
		func(*Host) { w.Split(some()...) },
		func(*Host) { w.Heal(); w.Split(some()...) },
		func(h *Host) { w.Cut([]*Host{h}, some()) },
		func(h *Host) { w.Cut(some(), []*Host{h}) },
		func(h *Host) { h.refuses = true; w.Split(h) }, // a firewall that rejects
		func(h *Host) {
			if !h.node.stalled {
				_ = h.Evict(pick(w.rand, w.hosts).Name, w.rand.IntN(4) == 0) // most are refused
			}
		},
	}
}

// leaveInHaste has h and some others leave at once, with little time for their handoffs.
func (w *World) leaveInHaste(h *Host) {
	handoff := pick(w.rand, []time.Duration{0, 20 * time.Millisecond, 300 * time.Millisecond})
	for _, other := range w.Running() {
		if other == h || w.rand.IntN(3) == 0 {
			other.LeaveWithin(w.upTo(handoff), 2*time.Second)
		}
	}
}

// reportLoad has h find itself busy for a while. The delays are unrelated to what the network does,
// because safety must not depend on them.
func (w *World) reportLoad(h *Host) {
	n := h.node
	delays := []time.Duration{0, 75 * time.Millisecond, 150 * time.Millisecond}
	busy := ownership.Load{Delay: pick(w.rand, delays), PeerDelay: pick(w.rand, delays), ShortOfCPU: true}
	w.trace("%s reports %+v", h.Name, busy)
	w.after(0, n, func() { n.step(busy, nil) })
	w.after(1+w.upTo(faultsFor), n, func() { n.step(ownership.Load{}, nil) })
}

// restartAfter kills a process and starts another under its name, on its disk if it
// has and keeps one.
func (w *World) restartAfter(h *Host, d time.Duration, keepDisk bool) {
	h.Kill(true)
	if !keepDisk || !h.Disk {
		h.LoseDisk()
	}
	w.after(d, nil, func() {
		if h.canRestart() {
			h.Restart()
		} else if !w.Mixed || !h.nameInUse() {
			w.sameSide(w.StartAs(h.Kind, h.Name, h.Zone), h)
		}
	})
}

// sameSide gives a new host the cut links of another.
func (w *World) sameSide(h, like *Host) {
	for _, other := range w.hosts {
		h.cutFrom[other] = like.cutFrom[other]
		other.cutFrom[h] = other.cutFrom[like]
	}
	delete(h.cutFrom, h)
}
