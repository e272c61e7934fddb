package ledger

import (
	"cmp"
	"slices"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// A call's intent is part of its ticket's entry. So it goes when the node reuses the slot, which it does
// only after the request is over. The owner passes any other intent to package intent once that is due.

// The pause between two attempts at an intent grows with its age, within these bounds.
const (
	minIntentPause = int64(time.Second)
	maxIntentPause = int64(30 * time.Second)
)

// DueIntent is the intent of a request that its node may not have finished.
type DueIntent struct {
	limiter.Intent
	// Voided is set if the intent has come with a void.
	Voided bool

	entry Entry
}

// Slot returns the slot of the call with which the intent is stored.
func (in *DueIntent) Slot() uint64 { return slotOfTicket(in.entry.Key) }

// indexIntent follows the change of a ticket's entry in a book that is not set aside.
func (m *Machine) indexIntent(key Key, old, value Value) {
	switch {
	case hasIntent(value):
		m.intents[key] = ticketOf(value).intent.DueAt
	case hasIntent(old):
		delete(m.intents, key)
	}
}

// Intents returns the number of intents that the node has, as their owner or not.
func (m *Machine) Intents() int { return len(m.intents) }

// TakeDueIntents returns at most n intents of the partitions that this node owns. Each is due again
// after a pause, unless it is passed to [Machine.DropIntent].
func (m *Machine) TakeDueIntents(now limiter.Instant, n int) (due []DueIntent) {
	var keys []Key
	for key, dueAt := range m.intents {
		if dueAt <= now.Wall && m.mayOwn(m.partitionOf(key.Subject)) {
			keys = append(keys, key)
		}
	}
	slices.SortFunc(keys, func(a, b Key) int {
		return cmp.Or(cmp.Compare(m.intents[a], m.intents[b]), cmp.Compare(slotOfTicket(a), slotOfTicket(b)))
	})
	keys = keys[:min(len(keys), n)]
	for _, key := range keys {
		value := m.holdingOf(key).entries.get(key)
		t := ticketOf(value)
		overdue := now.Wall - t.intent.DueAt
		pause := max(overdue/4, minIntentPause)
		m.intents[key] = now.Wall + min(pause, maxIntentPause)

		due = append(due, DueIntent{Intent: t.intent, Voided: t.state == ticketVoided, entry: Entry{key, value}})
	}
	return due
}

// DropIntent removes a completed intent. Nothing waits for that record: if it is lost, the completion
// is only repeated.
func (m *Machine) DropIntent(now limiter.Instant, in DueIntent) {
	key := in.entry.Key
	value := in.entry.Value
	d, err := m.begin(now, m.partitionOf(key.Subject))
	if err != nil {
		return
	}
	if d.get(key) != value {
		return // the call was voided meanwhile, or its slot reused
	}
	t := ticketOf(value)
	t.intent = limiter.Intent{}
	d.set(key, t.value())
	d.publish()
}

// probe answers whether a check is charged, by admitting or denying. A check that has not arrived is
// voided, so that a denial stays true.
func (d *draft) probe() error {
	if err := d.acknowledge(); err != nil {
		return err
	}
	if d.ticketState() == ticketNew {
		d.setTicket(ticketVoided, nil)
	}
	if d.ticketState() == ticketVoided {
		d.denyPermanently()
	}
	return nil
}

// OldestIntent returns the earliest DueAt of the node's intents, or the end of time.
func (m *Machine) OldestIntent() int64 {
	oldest := never
	for key := range m.intents {
		value := m.holdingOf(key).entries.get(key)
		oldest = min(oldest, ticketOf(value).intent.DueAt)
	}
	return oldest
}
