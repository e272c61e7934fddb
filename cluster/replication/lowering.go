package replication

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/limiter"
	plain "github.com/murmurate/murmurate/limiter/keyspace"
	"github.com/murmurate/murmurate/ring"
)

// A failover may forget an owner's last charges of ordinary limits, which favors the caller. It must
// not forget a refund, a reset or a release, so those are answered once the replicas have them.

// lowers reports whether call is a reset, a release, or the refund of an ordinary limit by a
// settlement, an adjustment or a denied request.
func lowers(call *limiter.Call) bool {
	if call.Op == limiter.Settle {
		isRefund := func(c limiter.Charge) bool { return c.Cost < call.Charged && isOrdinary(c) }
		return slices.ContainsFunc(call.Charges, isRefund)
	}
	if call.Op == limiter.Adjust {
		return ledger.AdjustsOrdinary(call) // it may subtract
	}
	if call.Op == limiter.Refund {
		return call.Tentative
	}
	return call.Op == limiter.Reset || call.Op == limiter.Release
}

// mayLower reports whether call can lower a counter. Besides the calls that lowers accepts, those are
// the refunds that a node makes by itself, and Redis commands.
func mayLower(call *limiter.Call) bool {
	return call.Op == limiter.Refund || call.Op == limiter.Update || call.Op == limiter.Execute || lowers(call)
}

// onlyAdds reports whether call reads or raises a plain counter, and does nothing else to its value.
func onlyAdds(call *limiter.Call) bool {
	return call.Op == limiter.Update && !slices.ContainsFunc(call.Counter, func(op plain.CounterOp) bool {
		return op.Kind == plain.OpSet || op.Kind == plain.OpDelete || op.Kind == plain.OpMerge || op.Value < 0
	})
}

// noteLoweredKey keeps a checkpoint from bringing back the higher counts of the call's key; see hole.
func (d *Driver) noteLoweredKey(call *limiter.Call) {
	if onlyAdds(call) {
		return
	}
	lowered := &d.holdings.lineages[d.scale.partitionOf(call.Subject)].lowered
	if call.Op == limiter.Execute && call.Program.Action == plain.Flush {
		lowered.addAll()
	} else {
		lowered.add(call.Subject.Lo)
	}
}

// noteLowering records that a counter of the subject's partition may be lowered in this term. A former
// owner that returns then cannot bring the higher count back; see [ownership.Merge]. The replicas are
// told once in each term, because one of them may be the owner by then.
func (d *Driver) noteLowering(r *routing, subject limiter.Subject) {
	if r == nil {
		return
	}

	p := d.scale.partitionOf(subject)
	write, _, owns := r.Header(ownership.Primary, p, ownership.Available)
	if !owns || d.holdings.loweredIn[p].Load() == write.Term {
		return
	}

	d.update(func() {
		d.holdings.noteLowered(p, write.Term)
		d.confirmer.requestLocked(ownership.Primary, p, ownership.Available)
	})
}

// survivesFailover reports whether the answer to call waits until the replicas have its ordinary limits.
func survivesFailover(call *limiter.Call) bool {
	if !lowers(call) {
		return false
	}
	if call.Op == limiter.Adjust {
		return false // the replicas have those before they confirm its record; see askLedger
	}
	awaited := call.Purpose == limiter.ForCheck && !call.Unawaited
	return awaited && slices.ContainsFunc(call.Charges, isOrdinary)
}

// A replica that takes no edits gets all of a counter's open receipts or slots with each change. The calls
// of a key that has thousands must then share their flushes, which are limited to about 10 MB a second.
const (
	flushTimePerByte = 100 * time.Nanosecond
	maxFlushPause    = 20 * time.Millisecond
	worthAPause      = 2 << 10 // bytes
)

// noteFlushed delays the next flush by awaitReplicas in proportion to the bytes of whole lists that a
// partition has just sent.
func (rp *replicator) noteFlushed(bytes int) {
	pause := min(time.Duration(bytes)*flushTimePerByte, maxFlushPause)
	rp.flushPaidAt.Store(int64(rp.now() + pause))
}

// awaitReplicas returns a function that waits for decided, which may be nil, and then until the
// replicas have confirmed the call's change.
func (d *Driver) awaitReplicas(call *limiter.Call, decided cluster.Kept) cluster.Kept {
	p := ring.Partition(call.Subject.Point())
	r := d.published.Load()
	write, replicas, _ := r.Header(ownership.Primary, p, ownership.Available)
	if len(replicas) == 0 || !r.HasLease(ownership.Primary, d.now()) {
		return decided
	}

	return func(within time.Duration) error {
		deadline := time.Now().Add(within)
		if decided != nil {
			if err := decided(within); err != nil {
				return err
			}
		}

		pause := ownership.Time(d.replicator.flushPaidAt.Load()) - d.now()
		time.Sleep(min(pause, time.Until(deadline)/4))

		var asked *confirmation
		d.update(func() {
			d.replicator.flushLocked(ownership.Primary)
			asked = d.confirmer.requestLocked(ownership.Primary, p, ownership.Available)
		})
		// Half of the time is left for the answer, or for another owner.
		confirmed := asked != nil && asked.wait(time.Until(deadline)/2) == nil
		if confirmed {
			return nil
		}

		// If this node still has its lease and has not been removed, it is the replica that has failed.
		// No failover will undo the change, so the call succeeds.
		latest := d.published.Load()
		if latest.HasLease(ownership.Primary, d.now()) && latest.Continues(write, write.From) {
			return nil
		}
		return d.tryAgain() // at the next owner
	}
}
