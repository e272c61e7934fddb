package replication

import (
	"cmp"
	linked "container/list"
	"slices"

	"github.com/murmurate/murmurate/cluster/ownership"
)

// deferredQueue holds the ownership messages that wait for a batch. The zero value is empty.
//
// A new epoch repeats every unfinished step of a handoff, with a snapshot, and the load of a handoff often
// causes one. So the messages that finish a step go before those that begin one. The machine sends none of
// them before the steps that it depends on have been answered, which makes that order safe.
//
// The queue can have thousands of messages, and every call that waits for a replica looks for those of its
// partition. So they are indexed: a search would slow the calls most when the peer is already behind.
type deferredQueue struct {
	finishing, beginning linked.List // each oldest first
	// awaited has the elements of the messages that a call can wait for, oldest first.
	awaited map[scopedPartition][]*linked.Element
}

type scopedPartition struct {
	scope     ownership.Scope
	partition int
}

// indexKey returns the partition whose calls wait for m, and whether there is one.
func indexKey(m *ownership.Message) (scopedPartition, bool) {
	if ack, isAck := m.Body.(ownership.Ack); isAck {
		return scopedPartition{m.Scope, ack.Partition}, true
	}
	p, carries := carriesCounters(m.Body)
	return scopedPartition{m.Scope, p}, carries
}

func (q *deferredQueue) len() int { return q.finishing.Len() + q.beginning.Len() }

func (q *deferredQueue) listFor(m *ownership.Message) *linked.List {
	switch m.Body.(type) {
	case ownership.Ack, ownership.Drop, ownership.Discard:
		return &q.finishing
	default:
		return &q.beginning
	}
}

func (q *deferredQueue) push(m *ownership.Message) {
	element := q.listFor(m).PushBack(m)
	key, isAwaited := indexKey(m)
	if !isAwaited {
		return
	}
	if q.awaited == nil {
		q.awaited = make(map[scopedPartition][]*linked.Element)
	}
	q.awaited[key] = append(q.awaited[key], element)
}

// pop removes and returns the next message. The queue must not be empty.
func (q *deferredQueue) pop() *ownership.Message {
	return q.remove(cmp.Or(q.finishing.Front(), q.beginning.Front()))
}

// takeAwaited removes and returns the messages that the calls of a partition wait for, oldest first.
func (q *deferredQueue) takeAwaited(key scopedPartition) (taken []*ownership.Message) {
	for len(q.awaited[key]) > 0 {
		taken = append(taken, q.remove(q.awaited[key][0]))
	}
	return taken
}

func (q *deferredQueue) remove(element *linked.Element) *ownership.Message {
	m := element.Value.(*ownership.Message)
	q.listFor(m).Remove(element)
	if key, isAwaited := indexKey(m); isAwaited {
		q.unindex(key, element)
	}
	return m
}

func (q *deferredQueue) unindex(key scopedPartition, element *linked.Element) {
	rest := slices.DeleteFunc(q.awaited[key], func(e *linked.Element) bool { return e == element })
	if len(rest) > 0 {
		q.awaited[key] = rest
		return
	}

	delete(q.awaited, key)
	if len(q.awaited) == 0 {
		q.awaited = nil // a map does not shrink, and the next handoff may be days away
	}
}
