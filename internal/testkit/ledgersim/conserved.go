package ledgersim

import (
	"io"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/limiter"
)

// Conserved plays the faults of [Random], and more network splits, while callers try to exceed limits
// that have on_cut: conserve. conservation.go judges them. tracer may be nil.
func Conserved(seed uint64, tracer io.Writer) Report {
	w := newWorld(seed, tracer)
	w.conserves = true
	return w.play(func() {
		for range 1 + w.rand.IntN(3) {
			w.after(w.upTo(faultsFor), nil, w.isolateForALease)
		}
		w.disturb(func(*node) { w.press() })
	})
}

// isolateForALease cuts a host off until it can spend its escrow. The others may remove it just before it
// returns, or not at all.
func (w *world) isolateForALease() {
	h := pick(w, w.hosts)
	h.note("split of about a lease")
	h.moveTo(int(h.ID))
	d := 250*time.Millisecond + w.upTo(w.milliseconds(100, 100, 600))
	w.quietAt = max(w.quietAt, w.now+d)
	w.after(d, nil, func() { h.moveTo(0) })
}

// conservedCount is the size of each conserved limit. It divides evenly among up to six members.
const conservedCount = 60

// A limit's period is so long that no unit returns during a run.
var conservedAlgorithms = []limiter.Algorithm{
	limiter.FixedWindow, limiter.SlidingWindow, limiter.SlidingLog, limiter.TokenBucket,
}

func (w *world) addConservedKey() *conservedKey {
	k := &conservedKey{
		subject: limiter.Subject{Hi: uint64(len(w.conservedKeys)), Lo: w.rand.Uint64()},
		limit:   &limiter.Limit{Algorithm: pick(w, conservedAlgorithms), Count: conservedCount, Period: day},
	}
	w.conservedKeys = append(w.conservedKeys, k)
	return k
}

func (k *conservedKey) call(op limiter.Op, cost int64) *limiter.Call {
	charge := limiter.Charge{Limit: k.limit, Tag: k.limit.Tag(), Cost: cost, Group: policyGroup}
	return &limiter.Call{Op: op, Subject: k.subject, Charges: []limiter.Charge{charge}, Conserve: true}
}

// press sends a call to every node, as routers with different views of the cluster would. A key that is
// mostly used up gets no escrow, so new keys keep coming.
func (w *world) press() {
	if len(w.conservedKeys) == 0 || w.oneIn(3) {
		w.addConservedKey()
	}
	recent := w.conservedKeys[max(len(w.conservedKeys)-pick(w, []int{2, 6, 100}), 0):]
	k := pick(w, recent)
	for _, h := range w.running() {
		n := h.node
		n.within(w.latency, func() { n.spend(k) })
	}
}

// spend asks for a few units of a key, or for all that the node says are left.
func (n *node) spend(k *conservedKey) {
	w := n.w
	n.decideInMemory(k.call(limiter.Peek, 1), func(results []limiter.Result, err error) {
		if err != nil {
			return
		}
		cost := 1 + w.rand.Int64N(conservedCount/6)
		if w.oneIn(2) {
			cost = max(results[0].Remaining, 1)
		}
		if w.oneIn(3) {
			n.holdAndConfirm(k, cost)
		} else {
			n.charge(k, k.call(limiter.Take, cost))
		}
	})
}

// holdAndConfirm is a key's part in a check of several policies. If the owner changes meanwhile,
// the confirmation goes to a node that does not have the hold.
func (n *node) holdAndConfirm(k *conservedKey, cost int64) {
	w := n.w
	hold := k.call(limiter.Hold, cost)
	hold.Hold = limiter.HoldID{Lo: w.rand.Uint64()}
	hold.Lapse = w.upTo(patience)
	n.decideInMemory(hold, func(results []limiter.Result, err error) {
		if !isAdmitted(results, err) {
			return
		}
		confirm := k.call(limiter.Confirm, cost)
		confirm.Hold = hold.Hold
		confirm.Recheck = true
		pause := w.upTo(w.milliseconds(20, 500))
		w.quietAt = max(w.quietAt, w.now+pause)
		w.after(pause, nil, func() {
			if n.alive() && w.oneIn(2) {
				n.update(func() { n.charge(k, confirm) })
			} else {
				w.atAnyNode(func(other *node) { other.charge(k, confirm) })
			}
		})
	})
}

// charge has the node decide a Take or a Confirm, and enters an admission in the books.
func (n *node) charge(k *conservedKey, call *limiter.Call) {
	n.decideInMemory(call, func(results []limiter.Result, err error) {
		if isAdmitted(results, err) {
			n.noteAdmission(k, call.Charges[0].Cost, results[0].Source)
		}
	})
}

func isAdmitted(results []limiter.Result, err error) bool {
	return err == nil && !slices.ContainsFunc(results, cluster.Denied)
}
