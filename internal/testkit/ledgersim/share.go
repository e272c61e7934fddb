package ledgersim

import (
	"github.com/murmurate/murmurate/internal/node/durableshare/offline"
	"github.com/murmurate/murmurate/limiter"
)

// sharing is a node's share, with a model of package durableshare.
type sharing struct {
	share *offline.Machine
	// shareWaiters wait for the share's next write.
	shareWaiters              []func(error)
	writingShare, reconciling bool
	// completing counts the completions of intents that are under way.
	completing int
}

func (n *node) openShare() {
	var err error
	n.share, err = offline.Open(n.Now(), offline.Options{Partitions: partitions, Sender: n.w.rand.Uint64()}, n.disk.share)
	if err != nil {
		panic(err)
	}
}

// syncShare calls then after a write with all changes so far.
func (n *node) syncShare(then func(error)) {
	n.shareWaiters = append(n.shareWaiters, then)
	n.writeShare()
}

func (n *node) writeShare() {
	if n.writingShare || len(n.shareWaiters) == 0 {
		return
	}
	n.writingShare = true
	waiters := n.shareWaiters
	n.shareWaiters = nil
	changes := n.share.StartWrite()
	n.write(func() { replaceParts(n.disk.share, changes) }, func(err error) {
		n.share.EndWrite(err)
		n.writingShare = false
		for _, then := range waiters {
			then(err)
		}
		n.writeShare()
	})
}

// onceShareIsStored is syncShare for as many writes as it takes.
func (n *node) onceShareIsStored(then func()) {
	n.syncShare(func(err error) {
		if err == nil {
			then()
			return
		}
		n.within(choreInterval, func() { n.onceShareIsStored(then) })
	})
}

func (n *node) void(call limiter.Call) {
	n.w.count("void")
	call.Op = limiter.Refund
	call.Hold = limiter.HoldID{}
	if err := n.share.Void(n.Now(), &call); err != nil {
		n.w.failf("%s cannot void a call: %w", n.Name, err)
	}
}

// reconcile sends the share's next batch.
func (n *node) reconcile() {
	if n.reconciling {
		return
	}
	batch := n.share.Next(n.Now())
	if n.share.Dirty() {
		n.syncShare(func(err error) {
			if err == nil {
				n.reconcile()
			}
		})
	}
	n.reconciling = len(batch.Jobs) > 0
	n.askEach(batch.Jobs, func() {
		n.reconciling = false
		if n.share.Answered(n.Now(), batch) > 0 {
			n.reconcile()
		}
	})
}
