package ledgersim

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/limiter"
)

// Ordinary counters bypass the ledger, and reach their replicas as changes of the table.

const ordinaryKeyCount = 4

// ordinaryLimits outlast a run. A window is replicated whole, and a log by its edits.
var ordinaryLimits = []limiter.Limit{
	{Algorithm: limiter.FixedWindow, Count: 10_000, Period: day},
	{Algorithm: limiter.SlidingLog, Count: 10_000, Period: day},
}

// ordinaryKey is a subject of the ordinary limits.
type ordinaryKey struct {
	subject  limiter.Subject
	admitted int64
}

func (w *world) addOrdinaryKey() {
	subject := limiter.Subject{Hi: w.rand.Uint64(), Lo: w.rand.Uint64()}
	w.ordinaryKeys = append(w.ordinaryKeys, &ordinaryKey{subject: subject})
}

func (k *ordinaryKey) call(op limiter.Op, cost int64) (*limiter.Call, []limiter.Result) {
	call := &limiter.Call{Op: op, Subject: k.subject}
	for i := range ordinaryLimits {
		limit := &ordinaryLimits[i]
		call.Charges = append(call.Charges, limiter.Charge{Limit: limit, Tag: limit.Tag(), Cost: cost, Group: policyGroup})
	}
	return call, make([]limiter.Result, len(call.Charges))
}

// takeOrdinary charges some key that the node may decide in full, as the fast path of a check does.
func (n *node) takeOrdinary() {
	for _, k := range n.w.ordinaryKeys {
		d := n.authority.Decide(partitionOf(k.subject), ownership.Available, n.clock())
		if d.Mode != ownership.Full || d.Scope != ownership.Primary || d.UsesShare || n.w.oneIn(2) {
			continue
		}
		call, results := k.call(limiter.Take, 1)
		if err := n.table.Do(n.Now(), call, results); err == nil { // the partition may be closed
			k.admitted++
			n.w.tracef("%s p%d admits unit %d of %04x: used %d", n.Name, partitionOf(k.subject), k.admitted, uint16(k.subject.Hi), used(&results[0]))
		}
	}
}

// judgeOrdinary requires that every replica has its owner's counts, and that only a failover has lost any.
func (w *world) judgeOrdinary() {
	if len(w.ordinaryKeys) == 0 || w.Err != nil {
		return
	}
	const repairTime = 300 * time.Millisecond
	w.await("all copies", func() bool { return w.settled() && w.inSync() })
	w.run(repairTime)
	w.await("all copies", func() bool { return w.settled() && w.inSync() })
	if w.Err != nil {
		return
	}

	for _, k := range w.ordinaryKeys {
		p := partitionOf(k.subject)
		owner := w.running()[0].node.locate(p)
		counts := owner.ordinaryCounts(owner.table, k)
		for _, count := range counts {
			if count > k.admitted || (count < k.admitted && !w.hadFailover) {
				w.failf("%s has counted %v units of %04x, of which %d were admitted", owner.Name, counts, uint16(k.subject.Hi), k.admitted)
			}
		}
		if !w.hadFailover {
			w.count("ordinary key without a failover")
		}

		_, replicas, _ := owner.authority.Header(ownership.Primary, p, ownership.Available)
		for _, id := range replicas {
			w.count("ordinary key with a replica")
			replica := w.process(id)
			if copied := replica.ordinaryCounts(replica.replicas, k); !slices.Equal(copied, counts) {
				w.failf("%s has counted %v units of %04x, and its replica %s %v", owner.Name, counts, uint16(k.subject.Hi), replica.Name, copied)
			}
		}
	}
}

// ordinaryCounts returns what one of the node's tables has counted in each limit.
func (n *node) ordinaryCounts(table *limiter.Table, k *ordinaryKey) (counts []int64) {
	call, results := k.call(limiter.Peek, 0)
	if err := table.Look(n.Now(), call, results); err != nil {
		n.w.failf("%s cannot read an ordinary key: %w", n.Name, err)
	}
	for i := range results {
		counts = append(counts, used(&results[i]))
	}
	return counts
}
