package ledgersim

import (
	"io"
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/cluster/replication"
	"github.com/murmurate/murmurate/limiter"
)

// A script is a sequence of faults that random runs hardly ever meet. The seed still chooses the cluster, the keys
// and all delays, and the same judges decide. Each script counts the event "end of a script" if its faults took effect.

// playScript calls script with a calm cluster of at least three nodes. tracer may be nil.
func playScript(seed uint64, tracer io.Writer, script func(*world)) Report {
	w := newWorld(seed, tracer)
	w.conserves = true
	return w.play(func() {
		if len(w.hosts) < 3 {
			w.hosts[0].addPeer()
		}
		w.await("all copies", func() bool { return w.settled() && w.inSync() && w.reservesNothing() })
		if w.Err == nil {
			script(w)
		}
		w.intercept = nil
	})
}

// ownerAndStandby returns the nodes that have the copies of a subject, in a cluster that is in sync.
func (w *world) ownerAndStandby(subject limiter.Subject) (owner, standby *node) {
	p := partitionOf(subject)
	owner = w.running()[0].node.locate(p)
	return owner, w.process(owner.authority.Standby(p))
}

func (n *node) roleFor(subject limiter.Subject) ownership.Role {
	return n.authority.Role(ownership.Primary, partitionOf(subject))
}

// take has the node decide a Take of a conserved key, and waits for the outcome.
func (n *node) take(k *conservedKey, cost int64) {
	waitsBefore := n.openWaits
	n.update(func() { n.charge(k, k.call(limiter.Take, cost)) })
	n.w.await("a conserved call", func() bool { return n.openWaits <= waitsBefore })
}

// deliverAll hands over the intercepted messages in their order, and empties the list.
func deliverAll(messages *[]func()) {
	due := *messages
	*messages = nil
	for _, deliver := range due {
		deliver()
	}
}

// SlowBooks has a new standby crash as soon as its disk has the header of its copy, while the ledger's writes
// are slow. The owner's disk is lost in that crash, so the book must be on the standby's.
func SlowBooks(seed uint64, tracer io.Writer) Report {
	return playScript(seed, tracer, func(w *world) {
		k := pick(w, w.keys)
		owner, standby := w.ownerAndStandby(k.subject)
		w.purchases = append(w.purchases, w.buyAlone(owner, k))

		w.bookDelay = 200 * time.Millisecond
		w.await("other copies on disk", standby.giveUp)
		standby.replace()
		w.await("a new standby's header", owner.giveUp)

		owner.replace()
		owner.crashAll()
		w.bookDelay = 0
		w.count("end of a script")
	})
}

// LateRecords has an owner's last calls reach its standby only after that has taken over. The owner has yet to
// hear of its removal, and would answer its callers if the standby confirmed them.
func LateRecords(seed uint64, tracer io.Writer) Report {
	return playScript(seed, tracer, func(w *world) {
		k := pick(w, w.keys)
		owner, standby := w.ownerAndStandby(k.subject)

		var late []func()
		w.intercept = func(from, to *node, message []byte, deliver func()) bool {
			switch {
			case from != owner && to != owner:
				return false
			case !replication.InStream(message):
				return true // the owner's heartbeats are lost, and so are those that would tell it the news
			case from == owner && to == standby:
				late = append(late, deliver)
				return true
			}
			return false
		}

		// Some of these calls get the last moments of the owner's lease, and have the patience to wait for the takeover.
		w.await("the takeover", func() bool {
			for range 3 {
				p := &purchase{keys: []*key{k}, estimate: 1 + w.rand.Int64N(1000)}
				w.purchases = append(w.purchases, p)
				owner.update(func() { owner.check(p) })
			}
			return standby.roleFor(k.subject) == ownership.Owner
		})
		if len(late) > 0 && owner.roleFor(k.subject) == ownership.Owner {
			w.count("end of a script")
		}

		deliverAll(&late)
		w.run(patience)
	})
}

// LateChanges has a message from an evicted owner arrive at its standby, long after it was sent again and later
// ones have followed. The standby has forgotten that owner's stream, and has yet to take over.
func LateChanges(seed uint64, tracer io.Writer) Report {
	return playScript(seed, tracer, func(w *world) {
		k := w.addConservedKey()
		owner, standby := w.ownerAndStandby(k.subject)

		var outdated []func()
		w.intercept = func(from, to *node, message []byte, deliver func()) bool {
			isFirst := from == owner && to == standby && replication.InStream(message) && len(outdated) == 0
			if isFirst {
				outdated = append(outdated, deliver)
			}
			return isFirst
		}
		owner.take(k, 1)
		w.await("the repeat of the message", func() bool {
			owner.take(k, conservedCount/6)
			return k.admitted >= conservedCount/6
		})

		// Without the others' reports, the standby stays a replica in the owner's term.
		var reports []func()
		w.intercept = func(_, to *node, message []byte, deliver func()) bool {
			isHeld := to == standby && replication.InStream(message)
			if isHeld {
				reports = append(reports, deliver)
			}
			return isHeld
		}
		w.await("other copies on disk", owner.giveUp)
		owner.replace()
		w.await("the eviction", func() bool {
			standby.update(func() { standby.inspector.Post(ownership.Evict{Name: owner.Name}) })
			return standby.config().Member(owner.ID) == nil
		})

		if len(outdated) > 0 && standby.roleFor(k.subject) == ownership.Replica {
			w.count("end of a script")
		}
		w.intercept = nil
		deliverAll(&outdated)
		deliverAll(&reports)
	})
}

// splitAndSpend cuts a host off, and has it ask for its whole escrow of a key once the others have removed it.
func (h *host) splitAndSpend(k *conservedKey) {
	w := h.w
	n := h.node
	h.moveTo(int(h.ID))
	w.await("the split to be noticed", func() bool {
		decision := n.authority.Decide(partitionOf(k.subject), ownership.Conserved, n.clock())
		return decision.Mode == ownership.Share && w.latest.Member(h.ID).Status == ownership.Down
	})
	n.take(k, w.equalEscrow())
}

func (w *world) equalEscrow() int64 { return conservedCount / int64(len(w.hosts)) }

// RestartInDebt has a standby spend its escrow, restart, and get a new copy. It is cut off again before it has
// reported that escrow, and must not spend it a second time.
func RestartInDebt(seed uint64, tracer io.Writer) Report {
	return playScript(seed, tracer, func(w *world) {
		k := w.addConservedKey()
		owner, standby := w.ownerAndStandby(k.subject)
		h := standby.host
		h.splitAndSpend(k)
		w.await("the usage to be stored", func() bool { return h.stored > 0 })

		h.kill()
		w.loss = 1 // of the reports of usage; the drivers' messages still arrive
		h.moveTo(0)
		h.start()
		w.await("a new copy", func() bool { return h.node.hasAllCounts(partitionOf(k.subject)) })

		h.splitAndSpend(k)
		if h.node.escrow.PendingConserved() {
			w.count("end of a script")
		}
		owner.take(k, conservedCount-w.equalEscrow())
		h.moveTo(0)
	})
}

// ResignInDebt has a standby spend its escrow, return, and run out of time to leave before it has reported that
// escrow. The owner must go on reserving it.
func ResignInDebt(seed uint64, tracer io.Writer) Report {
	return playScript(seed, tracer, func(w *world) {
		k := w.addConservedKey()
		owner, standby := w.ownerAndStandby(k.subject)
		standby.splitAndSpend(k)

		w.loss = 1 // of the reports of usage; the drivers' messages still arrive
		standby.moveTo(0)
		w.await("a new copy", func() bool { return standby.hasAllCounts(partitionOf(k.subject)) })
		standby.update(standby.inspector.Resign)
		w.await("the standby's stop", func() bool { return !standby.alive() && w.inSync() })

		if standby.escrow.PendingConserved() {
			w.count("end of a script")
		}
		owner.take(k, conservedCount)
	})
}

// LostHandoff has an owner charge a conserved call and hand the partition off, but neither message arrives. Another
// node takes over without that charge, so a refund of it would take back the units of another call.
func LostHandoff(seed uint64, tracer io.Writer) Report {
	return playScript(seed, tracer, func(w *world) {
		k := w.addConservedKey()
		owner, _ := w.ownerAndStandby(k.subject)

		var incoming, outgoing []func()
		w.intercept = func(from, to *node, message []byte, deliver func()) bool {
			switch {
			case !replication.InStream(message):
				return false
			case to == owner:
				incoming = append(incoming, deliver)
			case from == owner:
				outgoing = append(outgoing, deliver)
			}
			return to == owner || from == owner
		}

		// The owner's streams advance in rounds. In each, its latest charge is still among the outgoing messages.
		owner.update(func() { owner.inspector.Post(ownership.Leave{}) })
		w.await("the handoff", func() bool {
			deliverAll(&incoming)
			if owner.roleFor(k.subject) != ownership.Owner {
				return true
			}
			deliverAll(&outgoing)
			owner.update(func() { owner.charge(k, k.call(limiter.Take, 1)) })
			return false
		})

		owner.moveTo(int(owner.ID))
		w.await("the takeover", func() bool {
			for _, h := range w.running() {
				h.node.update(func() { h.node.charge(k, k.call(limiter.Take, conservedCount/2)) })
			}
			return k.admitted >= conservedCount/2
		})
		w.run(patience)
		if w.Counts["unconfirmed charge"] > 0 {
			w.count("end of a script")
		}
		owner.moveTo(0)
	})
}
