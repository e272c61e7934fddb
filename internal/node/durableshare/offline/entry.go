package offline

import (
	"container/list"
	"math/bits"
	"slices"

	"github.com/murmurate/murmurate/limiter"
)

// usage is a number of units in the period that ends at end.
type usage struct{ units, end int64 }

// entry is a call for an owner: a Confirm for a check, a Settle, or a Refund for a void.
type entry struct {
	serial uint64
	// call must not change once it has a Number. It has no Stamp if an
	// earlier release has stored it.
	call limiter.Call
	// usage is what each charge takes from the share.
	usage []usage
	// at is the time of a check, or when another call was added.
	at        int64
	delivered bool

	// The other fields are not stored.

	// claims counts the unanswered attempts of a check. It is final once one of them is admitted.
	claims int
	final  bool
	// keptClaims counts those that want it on disk.
	keptClaims int
	// write is the number of the write that has the entry's latest change, or 0.
	write uint64
	// queue and place say where the entry is listed. A check is listed only once it is final.
	queue *list.List
	place *list.Element
}

// newEntry returns an entry with a deep copy of what the owner needs of call.
func (m *Machine) newEntry(op limiter.Op, call *limiter.Call, at int64) *entry {
	m.lastSerial++
	e := &entry{serial: m.lastSerial, at: at, usage: make([]usage, len(call.Charges))}
	e.call = limiter.Call{
		Op: op, Subject: call.Subject, ID: call.ID, Receipt: call.Receipt, Conserve: call.Conserve,
		Charged: call.Charged, Charges: slices.Clone(call.Charges),
	}
	for i := range e.call.Charges {
		c := &e.call.Charges[i]
		c.Limit = m.intern(*c.Limit)
		c.Escalation = nil // the call denies nothing
	}
	if call.Stamp != nil {
		e.call.Stamp = new(*call.Stamp)
		e.call.Stamp.Estimates = slices.Clone(call.Stamp.Estimates)
	}
	return e
}

func (m *Machine) intern(l limiter.Limit) *limiter.Limit {
	if m.limits[l] == nil {
		if len(m.limits) == maxLimits {
			clear(m.limits)
		}
		m.limits[l] = new(l)
	}
	return m.limits[l]
}

// add indexes an entry, and takes its usage from the share.
func (m *Machine) add(e *entry) {
	c := &e.call
	if c.Op == limiter.Confirm && c.ID != (limiter.CallID{}) {
		m.byID[idKey{c.Subject, c.ID}] = e
	}
	if e.delivered {
		return
	}
	m.pending++
	if c.Op == limiter.Refund {
		m.voids++
		m.voidsOf[c.Subject]++
		return
	}
	m.held.Add(groupOf(c), 1)
	if c.Receipt != (limiter.ReceiptID{}) {
		m.byReceipt[receiptKey{c.Op, c.Subject, c.Receipt}] = e
	}
	for i, u := range e.usage {
		id := c.Charges[i].ID(c.Subject)
		sum := m.spent[id]
		if u.end == 0 || u.end < sum.end {
			e.usage[i].units = 0 // its period is over
			continue
		}
		if u.end > sum.end {
			sum = spending{usage: usage{end: u.end}}
		}
		if u.units != 0 {
			sum.units += u.units
			sum.entries++
			m.spent[id] = sum
		}
	}
}

// release undoes add for a pending entry, except that its ID stays known.
func (m *Machine) release(e *entry) {
	c := &e.call
	m.pending--
	if c.Op == limiter.Refund {
		m.voids--
		m.voidsOf[c.Subject]--
		deleteIf(m.voidsOf, c.Subject, 0)
		return
	}
	m.held.Add(groupOf(c), -1)
	deleteIf(m.byReceipt, receiptKey{c.Op, c.Subject, c.Receipt}, e)
	deleteIf(m.mergeable, c.Subject, e)
	for i, u := range e.usage {
		id := c.Charges[i].ID(c.Subject)
		sum := m.spent[id]
		if u.units == 0 || u.end != sum.end {
			continue
		}
		sum.units -= u.units
		sum.entries--
		m.spent[id] = sum
		if sum.entries == 0 {
			delete(m.spent, id)
		}
	}
}

// remove forgets an entry, also on disk.
func (m *Machine) remove(e *entry) {
	if !e.delivered {
		m.release(e)
	}
	deleteIf(m.byID, idKey{e.call.Subject, e.call.ID}, e)
	e.unlist()
	m.unsave(e)
}

func deleteIf[K, V comparable](index map[K]V, key K, value V) {
	if index[key] == value {
		delete(index, key)
	}
}

// enqueue moves an entry to the end of the queue for its state.
func (m *Machine) enqueue(e *entry) {
	p, _ := bits.Mul64(e.call.Subject.Point(), uint64(len(m.outboxes)))
	if m.outboxes[p] == nil {
		m.outboxes[p] = new(outbox)
	}
	e.final = true
	e.unlist()
	switch box := m.outboxes[p]; {
	case e.delivered:
		e.queue = &m.delivered
	case e.call.Op == limiter.Refund:
		e.queue = &box.voids
	case e.call.Op == limiter.Settle:
		e.queue = &box.settlements
	case !e.call.Number.IsZero():
		e.queue = &box.numbered
	default:
		e.queue = &box.checks
	}
	e.place = e.queue.PushBack(e)
}

func (e *entry) unlist() {
	if e.queue != nil {
		e.queue.Remove(e.place)
		e.queue = nil
	}
}

// front returns the first n entries of a queue.
func front(queue *list.List, n int) (entries []*entry) {
	for place := queue.Front(); place != nil && len(entries) < n; place = place.Next() {
		entries = append(entries, place.Value.(*entry))
	}
	return entries
}

// submit adds an entry that is final, and stores it.
func (m *Machine) submit(e *entry) {
	m.add(e)
	m.enqueue(e)
	m.save(e)
}
