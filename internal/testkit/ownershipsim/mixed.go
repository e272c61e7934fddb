package ownershipsim

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
)

const (
	mixedFaultsFor = 5 * time.Second
	maxMixedNodes  = 9
)

var (
	daemon   = Kind{Disk: true, Quotas: true}
	instance = Kind{}
)

// Mixed plays the run of a seed for hosts with and without disks. Either kind starts first, and the
// quotas may come later. It has the faults of [Random], and those of mixedFaults. guests is Options.Guests.
func Mixed(seed uint64, guests bool, trace io.Writer) *World {
	r := rand.New(rand.NewPCG(seed, 3)) //nolint:gosec // runs must be repeatable
	ms := func(choices ...int) time.Duration { return time.Duration(pick(r, choices)) * time.Millisecond }
	o := Options{
		Seed: seed, Partitions: 4, Timing: quickTiming, Trace: trace, Mixed: true, Guests: guests, Drift: 0.03,
		Latency: ms(0, 1, 3) + 100*time.Microsecond, Jitter: ms(0, 1, 3), DiskLatency: ms(1, 5, 100),
	}
	w := NewWorld(o)
	late := w.formMixed()

	w.Latency = ms(1, 1, 5, 20)
	w.Jitter = ms(1, 1, 10, 60)
	w.DiskLatency = ms(1, 20, 200)
	w.Loss = pick(r, []float64{0, 0, 0.02, 0.2})
	w.Load(mixedFaultsFor+time.Second, 5*time.Millisecond)
	w.after(w.upTo(time.Second), nil, late)

	// Each run has only some kinds of fault, so that those are dense.
	faults := slices.DeleteFunc(w.faults(), func(func(*Host)) bool { return r.IntN(3) > 0 })
	faults = append(faults, slices.DeleteFunc(w.mixedFaults(), func(func(*Host)) bool { return r.IntN(2) == 0 })...)
	pause := ms(150, 400, 1000, 2000)
	for end := w.now + mixedFaultsFor; w.now < end && w.err == nil && len(faults) > 0; {
		w.Run(w.upTo(pause))
		if running := w.Running(); len(running) > 0 {
			pick(w.rand, faults)(pick(w.rand, running))
		}
	}
	w.Options = o
	w.recoverMixed()
	return w
}

// formMixed starts a cluster in which nobody yields yet. It returns the change that ends this.
func (w *World) formMixed() (late func()) {
	disks := pick(w.rand, []int{1, 1, 2, 3, 3})
	instances := pick(w.rand, []int{1, 2, 3, 3, 6})
	start := func(kind Kind, count int) (hosts []*Host) {
		for range count {
			hosts = append(hosts, w.StartAs(kind, "", ""))
		}
		return hosts
	}
	defer w.Await(time.Minute, w.complete)

	switch w.rand.IntN(4) {
	case 0:
		start(daemon, disks)
		return func() { start(instance, instances) }
	case 1:
		start(instance, instances)
		return func() { start(daemon, disks) }
	case 2:
		start(daemon, disks)
		return func() { w.foundApart(instances) }
	}
	hosts := start(Kind{Disk: true}, disks)
	start(instance, instances)
	return func() {
		for i, h := range hosts {
			if i == 0 || w.rand.IntN(3) > 0 { // the others stay without durable limits
				w.after(w.upTo(300*time.Millisecond), nil, h.AddQuotas)
			}
		}
	}
}

// foundApart starts instances that find no cluster, and so found their own. They meet the others later.
func (w *World) foundApart(count int) {
	var side []*Host
	for range count {
		side = append(side, w.StartAs(instance, "", ""))
	}
	w.Split(side...)
	side[0].hurry()
	w.after(w.upTo(2*time.Second), nil, w.Heal)
}

// mixedFaults lists what can happen to a mixed cluster besides the faults of any cluster.
func (w *World) mixedFaults() []func(*Host) {
	join := func(kind Kind, most int) func(*Host) {
		return func(h *Host) {
			for range min(1+w.rand.IntN(most), maxMixedNodes-len(w.Running())) {
				w.sameSide(w.StartAs(kind, "", h.Zone), h)
			}
		}
	}
	mostInstances := func(fault func(*Host)) func(*Host) {
		return func(*Host) {
			for _, h := range w.Running() {
				if !h.Disk && w.rand.IntN(6) > 0 {
					fault(h)
				}
			}
		}
	}
	// allDisks keeps the disks away for up to twice as long as the instances wait for them.
	allDisks := func(stop func(*Host)) func(*Host) {
		return func(*Host) {
			for _, h := range w.Running() {
				if h.Disk {
					stop(h)
					w.after(w.upTo(2*w.Timing.EvictAfter), nil, h.restartIfStopped)
				}
			}
		}
	}
	return []func(*Host){
		join(instance, 4), join(instance, 4), join(daemon, 1), join(Kind{Disk: true}, 1),
		mostInstances(func(h *Host) { h.Kill(false) }),
		mostInstances(func(h *Host) { h.Kill(true) }),
		mostInstances(func(h *Host) { h.Stall(w.upTo(2 * time.Second)) }),
		allDisks(func(h *Host) { h.Kill(w.rand.IntN(2) == 0) }),
		allDisks(func(h *Host) { h.LeaveWithin(w.upTo(time.Second), 2*time.Second) }),
		func(*Host) { w.Split(slices.DeleteFunc(w.Running(), func(h *Host) bool { return h.Disk })...) },
		func(*Host) {
			if room := maxMixedNodes - len(w.Running()); room > 0 {
				w.foundApart(min(1+w.rand.IntN(3), room))
			}
		},
		w.leaveInHaste,
		func(*Host) { w.Heal() },
	}
}

func (h *Host) restartIfStopped() {
	if h.canRestart() {
		h.Restart()
	}
}

// recoverMixed ends the faults. The cluster must first do what it can with the hosts that run. Then the
// other disks return, and all must be whole. An operator helps only if a disk cannot return.
func (w *World) recoverMixed() {
	w.Heal()
	if w.rand.IntN(2) == 0 {
		w.awaitStable(w.yieldedIfAble)
	}

	operatorAt := w.now + 2*w.Timing.EvictAfter
	w.awaitStable(func() error {
		for _, h := range w.hosts {
			h.restartIfStopped()
		}
		err := w.MixedHealed()
		if err != nil && w.now > operatorAt {
			w.evictLostDisk()
			operatorAt = w.now + w.Timing.EvictAfter/2
		}
		return err
	})
	w.Take(ownership.Durable, 0, 1, w.Running()...)
}

// evictLostDisk is an operator who gives up on one member whose disk cannot return.
func (w *World) evictLostDisk() {
	for _, h := range w.Running() {
		for _, m := range h.node.authority.Config(ownership.Primary).Members {
			if w.isStoppedDisk(m) && !h.node.stalled && h.Evict(m.Name, true) == nil {
				return
			}
		}
	}
}

// storesDurable reports whether a running host has a disk, and durable limits or counts.
func (w *World) storesDurable() bool {
	return slices.ContainsFunc(w.Running(), func(h *Host) bool { return h.Disk && h.node.keepsDurable })
}

// yieldedIfAble returns nil if available limits are whole, and the hosts without a disk have yielded
// where a quorum could arrange that. Neither is required while a gap waits for a disk, because spent escrow
// cannot be reconciled then.
func (w *World) yieldedIfAble() error {
	if slices.ContainsFunc(w.Running(), (*Host).waitsForDisk) {
		return nil
	}
	for _, h := range w.Running() {
		n := h.node
		if n.authority.HasLease(ownership.Primary, n.clock()) && n.machine.AwaitsYield() {
			return fmt.Errorf("%s has a voter that is still to yield", h.Name)
		}
	}
	return w.Whole(ownership.Available)
}

// waitsForDisk reports whether the host has a copy with a gap, while a member with a disk does not run.
func (h *Host) waitsForDisk() bool {
	hasGap := func(e entry) bool { return e.copyHeader != nil && e.copyHeader.Gap != ownership.Complete }
	members := h.node.authority.Config(ownership.Primary).Members
	return slices.ContainsFunc(h.tables[ownership.Primary], hasGap) && slices.ContainsFunc(members, h.w.isStoppedDisk)
}

func (w *World) isStoppedDisk(m ownership.Member) bool {
	return !m.Diskless() && w.host(m.ID).node == nil
}

// MixedHealed is Healed for a mixed world in which all disks run. While one of them stores durable
// counts, every host without a disk is a client, apart from the mirror of a single disk. Otherwise none is.
func (w *World) MixedHealed() error {
	running := w.Running()
	instances := slices.DeleteFunc(w.Running(), func(h *Host) bool { return h.Disk })
	mirrors := 0
	if w.Guests && len(running)-len(instances) == 1 {
		mirrors = min(len(instances)+len(w.clients), 1)
	}
	if w.storesDurable() && len(instances) != mirrors {
		return fmt.Errorf("%d hosts without a disk have not yielded, want %d", len(instances), mirrors)
	}
	if len(w.clients) > 0 && !w.storesDurable() {
		return errors.New("a client has not resumed")
	}
	return w.complete()
}
