package ledgersim

import (
	"slices"
	"strconv"
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/cluster/replication"
	"github.com/murmurate/murmurate/internal/testkit/audit"
	"github.com/murmurate/murmurate/limiter"
)

// checkStored requires that a call which has just succeeded is on the disks of its owner and of the
// replicas that it still has. The books would show a breach only if a crash followed at once.
func (n *node) checkStored(call *limiter.Call, d *ownership.Decision, decidedAt time.Duration) {
	w := n.w
	p := d.Write.Partition
	w.confirmed[p] = true
	if w.missing[p] {
		w.failf("%s confirms a call of p%d, whose counts are on a missing volume", n.Name, p)
	}
	if call.Op == limiter.Settle || call.Op == limiter.Adjust {
		return // a repeated one stores no ticket
	}
	ticket := call.Stamp.Ticket
	for _, h := range w.hosts {
		// A replica that has dropped its copy since can only return with a snapshot, which has the call.
		stayedReplica := slices.Contains(d.Replicas, h.ID) && n.released[p][h.ID] < decidedAt
		needed := h == n.host || (stayedReplica && !h.Diskless())
		if needed && h.disk.highest[ticket.Slot] < int64(ticket.Number) {
			w.failf("%s confirms a call of p%d that is not on the disk of %s", n.Name, p, h.Name)
		}
	}
}

// checkReceiver requires that a node hands a partition only to one that would find it after a crash.
func (n *node) checkReceiver(transfer *ownership.Message, p int) {
	to := n.w.process(transfer.To.ID)
	if to == nil || to.Diskless() || transfer.Scope != ownership.Primary {
		return
	}
	stored := replication.ReadMemberRecord(to.disk.member).Copies
	if !slices.ContainsFunc(stored, func(c ownership.Copy) bool { return c.Partition == p }) {
		n.w.failf("%s hands p%d to %s, whose disk has no header of it", n.Name, p, to.Name)
	}
}

func (k *key) amounts(units int64) audit.Amounts {
	return audit.Amounts{k.accounts[0]: units, k.accounts[1]: units}
}

// judge compares the callers' books with the usage that the owners report.
func (w *world) judge() {
	if w.Err != nil {
		return
	}
	books := &audit.Books{Skew: w.skew + time.Millisecond} // a receipt has its time in milliseconds
	for number, p := range w.purchases {
		w.enter(books, strconv.Itoa(number+1), p)
	}
	for _, o := range w.resets {
		if o.Outcome == audit.Unanswered {
			o.End = latest(o.Start, o.lastSeen)
		}
		books.Reset(o.Attempt, o.key.accounts[0], o.key.accounts[1])
	}
	reported := make(audit.Amounts)
	for _, k := range w.keys {
		results := w.peek(k)
		for i := range results {
			reported[k.accounts[i]] = used(&results[i])
		}
		w.judgeUsage(k)
		w.count("key")
		daily := k.accounts[0]
		if least, most := books.Bounds(w.wall(), daily); least == most {
			w.count("key with one possible daily sum")
		}
		crossed := 100*reported[daily] >= thresholdPercent*results[0].Limit
		if crossed && !w.notified[k.subject] {
			w.failf("%v has crossed its threshold without an event", daily)
		}
	}
	for _, difference := range books.Compare(w.wall(), reported) {
		w.failf("%s", difference)
	}
}

// peek returns the owner's results for a key, as they are once all holds have lapsed.
func (w *world) peek(k *key) []limiter.Result {
	owner := w.running()[0].node.locate(partitionOf(k.subject))
	owner.table.Withdraw(owner.Now(), partitionOf(k.subject))
	owner.table.Open(partitionOf(k.subject))
	call := k.call(limiter.Peek, 0, limiter.Stamp{})
	results := make([]limiter.Result, len(call.Charges))
	if _, err := owner.ledger.Decide(owner.Now(), &call, results); err != nil {
		w.failf("%s cannot be read: %w", k.name(), err)
	}
	return results
}

func latest(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
