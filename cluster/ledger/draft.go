package ledger

import (
	"slices"

	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/limiter"
)

// draft is a record in the making. Its changes take effect in the owner's book at once.
//
// These invariants hold:
//
//   - A Machine has one draft, which the next begin reuses. So a draft with changes is published before that,
//     and within the same step.
//   - A call that fails must do so before its first change, because nothing would undo that.
//   - Putting back replaced in reverse order undoes the call. Descriptions and the origin are only in changed,
//     so they outlast a rollback.
type draft struct {
	m   *Machine
	h   *holding
	now limiter.Instant
	// write and replicas say in which term and to whom the record is sent.
	write    ownership.Write
	replicas []ownership.ID
	// changed has the new values, and replaced the earlier ones.
	changed, replaced []Entry

	// The other fields are set if the record is for a call.
	call    *limiter.Call
	results []limiter.Result
	stamp   limiter.Stamp
	// limits has an element for each charge of the call.
	limits []limiter.DurableChange
	// rows is empty unless the call changes usage. It then has an element for each charge, and after those
	// any periods from which a settlement moves its check.
	rows []row
	// charged is set if the call is a check that was charged.
	charged bool
}

// begin starts a record. It returns limiter.ErrElsewhere unless this node may decide the partition.
func (m *Machine) begin(now limiter.Instant, p int) (*draft, error) {
	if m.options.Alone {
		return m.beginAs(now, ownership.Write{Partition: p}, nil), nil
	}
	if m.authority == nil || !m.options.Table.Has(p) {
		return nil, limiter.ErrElsewhere
	}
	decision := m.authority.Decide(p, ownership.Durable, ownership.Time(now.Mono))
	if decision.Mode != ownership.Full {
		return nil, limiter.ErrElsewhere
	}
	return m.beginAs(now, decision.Write, decision.Replicas), nil
}

// beginWithoutLease is like begin, but needs no ownership lease. It is for a record that nobody waits for.
// It returns nil if this node is not the owner, or has closed the partition for a merge.
func (m *Machine) beginWithoutLease(now limiter.Instant, p int) *draft {
	if m.options.Alone {
		return m.beginAs(now, ownership.Write{Partition: p}, nil)
	}
	if !m.options.Table.Has(p) {
		return nil
	}
	write, replicas, owns := m.authority.Header(ownership.Primary, p, ownership.Durable)
	if !owns {
		return nil
	}
	return m.beginAs(now, write, replicas)
}

func (m *Machine) beginAs(now limiter.Instant, write ownership.Write, replicas []ownership.ID) *draft {
	d := &m.draft
	*d = draft{
		m: m, h: m.holding(write.Partition), now: now, write: write, replicas: replicas,
		changed: d.changed[:0], replaced: d.replaced[:0], limits: d.limits[:0], rows: d.rows[:0],
	}
	m.lead(d.h, m.chain, write.Term)
	return d
}

// get returns an entry, even if it has expired.
func (d *draft) get(key Key) Value { return d.h.entries.get(key) }

// hasID reports whether the caller has given the call an ID.
func (d *draft) hasID() bool { return d.call.ID != limiter.CallID{} }

func (d *draft) hasReceipt() bool { return d.call.Receipt != limiter.ReceiptID{} }

// isReconciled reports whether a share has answered the call already, and now reports it to the owner.
func (d *draft) isReconciled() bool { return d.call.Purpose == limiter.ForReconcile }

// settlesShareCheck reports whether the call is the settlement of a check that a share has admitted.
func (d *draft) settlesShareCheck() bool { return d.stamp.Estimates != nil }

// live returns an entry, unless it has expired.
func (d *draft) live(key Key) Value {
	if value := d.get(key); value.End > d.now.Wall {
		return value
	}
	return Value{}
}

func (d *draft) set(key Key, value Value) {
	old := d.m.set(&d.h.storedBook, key, value)
	if old == value {
		return
	}
	d.changed = append(d.changed, Entry{key, value})
	d.replaced = append(d.replaced, Entry{key, old})

	opensPeriod := isCounter(key) && value.End > old.End
	if opensPeriod || kindOf(key) == kindUsage {
		d.storeDescription(Entry{key, value}.policy())
	}
}

// setAndPin is set for a change that the table has not made itself.
func (d *draft) setAndPin(key Key, value Value) {
	d.set(key, value)
	if isCounter(key) {
		d.m.pin(d.now, key, value)
	}
}

// publish numbers the record, and queues it for the disk and the replicas. A record without changes
// takes no number, and only asks them to confirm the earlier ones.
func (d *draft) publish() {
	h := d.h
	h.version.head.Epoch = max(h.version.head.Epoch, d.m.removalEpochs[h.partition])

	// A merge is a change too. A repeat may rely on it, so the replicas must confirm that they have it.
	bringsMerge := h.merged && len(d.replicas) > 0
	if len(d.changed) > 0 || bringsMerge {
		if d.m.isBlank(h) {
			d.noteBeginning()
		}
		h.advance(len(d.replicas) > 0)
		if h.version.damaged {
			// The damaged book lacks nothing of the branch that it writes now, so its version names only that.
			// A book of an earlier branch may still have counts that this one has lost.
			h.version = version{head: h.version.head}
			h.merged = true
			d.noteImport()
		}
	}
	d.m.saveVersion(&h.storedBook)
	if len(d.replicas) > 0 {
		d.sendToReplicas()
	}
	h.merged = false
}

// sendToReplicas queues the record, with the whole book if a merge has changed that.
func (d *draft) sendToReplicas() {
	h := d.h
	r := Record{Partition: h.partition, Position: h.version.head, Changes: slices.Clone(d.changed)}
	if h.merged {
		r.Book = h.Append(nil)
	}
	config := d.m.authority.Config(ownership.Primary)
	for _, id := range d.replicas {
		message := d.m.messageTo(config.Member(id).Process)
		message.Records = append(message.Records, r)
	}
}

// advance gives the book the position of a further record. Records that no other node sees can share
// one, which saves a lone node a write of the version for each call.
func (h *holding) advance(replicated bool) {
	head := &h.version.head
	if replicated || *head != h.unseen {
		head.Sequence++
	}
	if !replicated {
		h.unseen = *head
	}
}
