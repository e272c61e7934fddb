package driver

import (
	linked "container/list"

	"github.com/murmurate/murmurate/internal/cluster/ownership"
)

// deferredQueue holds the ownership messages that wait for a batch, oldest first. The zero value is empty.
//
// It can have thousands of messages, and every call that waits for a replica looks for those of its
// partition. So they are indexed: a search would slow the calls most when the peer is already behind.
type deferredQueue struct {
	messages linked.List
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

func (q *deferredQueue) len() int { return q.messages.Len() }

func (q *deferredQueue) push(m *ownership.Message) {
	element := q.messages.PushBack(m)
	key, isAwaited := indexKey(m)
	if !isAwaited {
		return
	}
	if q.awaited == nil {
		q.awaited = make(map[scopedPartition][]*linked.Element)
	}
	q.awaited[key] = append(q.awaited[key], element)
}

// pop removes and returns the oldest message. The queue must not be empty.
func (q *deferredQueue) pop() *ownership.Message {
	m := q.messages.Remove(q.messages.Front()).(*ownership.Message)
	if key, isAwaited := indexKey(m); isAwaited {
		q.unindex(key, 1)
	}
	return m
}

// takeAwaited removes and returns the messages that the calls of a partition wait for, oldest first.
func (q *deferredQueue) takeAwaited(key scopedPartition) (taken []*ownership.Message) {
	for _, element := range q.awaited[key] {
		taken = append(taken, q.messages.Remove(element).(*ownership.Message))
	}
	q.unindex(key, len(taken))
	return taken
}

// unindex removes the n oldest elements of a partition from the index.
func (q *deferredQueue) unindex(key scopedPartition, n int) {
	rest := q.awaited[key][n:]
	if len(rest) > 0 {
		q.awaited[key] = rest
		return
	}

	delete(q.awaited, key)
	if len(q.awaited) == 0 {
		q.awaited = nil // a map does not shrink, and the next handoff may be days away
	}
}
