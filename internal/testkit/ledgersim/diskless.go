package ledgersim

import (
	"io"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
)

// Mixed is [Random] with members that have no disk. In half of the runs they own partitions when the
// first quota is added. More of them start during the faults. No operator ever evicts one, and the
// audit makes no allowance for them.
func Mixed(seed uint64, tracer io.Writer) Report {
	w := newWorld(seed, tracer)
	w.beforeQuotas = w.oneIn(2)
	return w.play(func() {
		if w.beforeQuotas {
			w.addInstances()
			w.await("the members without a disk", w.settled)
			w.addQuotas()
		}
		w.after(w.upTo(faultsFor), nil, w.addInstances)
		w.after(w.upTo(w.milliseconds(20, 200, 1000)), nil, func() { w.endInstances(w.oneIn(2)) })
		w.disturb(w.request)
	})
}

// instanceFaults lists what can happen to a running host without a disk.
var instanceFaults = []func(*host){
	(*host).stall, (*host).isolate, (*host).splitNetwork, (*host).breakConnection, (*host).breakStream, (*host).holdStream,
	(*host).crash, (*host).crashWithOthers, (*host).leave, (*host).isolateCopies,
}

func (w *world) disks() []*host { return slices.DeleteFunc(slices.Clone(w.hosts), (*host).Diskless) }

// addInstances starts hosts without a disk. They get no requests, which they would only forward.
func (w *world) addInstances() {
	for range pick(w, []int{1, 2, 3, 6}) {
		h := w.addHost(w.newName())
		h.Instance = ownership.OnlyInstance
		h.unready = true
		h.start()
	}
}

// endInstances ends most hosts without a disk at once. Unless refuse is set, they only fall silent.
func (w *world) endInstances(refuse bool) {
	for _, h := range w.running() {
		if !h.Diskless() || w.oneIn(5) {
			continue
		}
		if h.node.authority.IsVoter() {
			h.note("end of a voter without a disk")
		}
		h.kill()
		h.refuses = refuse
	}
}

// addQuotas is a reload at each node that has a disk.
func (w *world) addQuotas() {
	w.beforeQuotas = false
	for _, h := range w.running() {
		h.node.within(50*time.Millisecond, h.node.noteQuotas)
	}
}

func (n *node) noteQuotas() {
	if !n.w.beforeQuotas && !n.Diskless() {
		n.driver.SetDurableLimits(true)
	}
}
