package transport

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/limiter/keyspace"
)

// progress is the state of a call. The session's lock guards it.
//
//	queued -> sent -> done        an answer, or the end of the session
//	queued -> done                the session ended, or too late to send
//	queued -> abandoned           the caller left; it is never sent
//	sent   -> abandoned           the caller left; the session keeps its index
type progress uint8

const (
	queued progress = iota
	sent
	done
	abandoned
)

// pending is a call that is queued or in flight.
type pending struct {
	next, prev *pending // in the session's queue
	group      *callGroup
	progress   progress
	call       []byte // encoded
	sentAt     time.Duration
	results    []limiter.Result // the caller's; must not be written once the call is abandoned
	// ops receives the results of an Update. It is replaced when the caller leaves.
	ops []keyspace.CounterOp
	// program receives the outcome of an Execute. It is replaced when the caller leaves.
	program *keyspace.Program
	err     error
	// late receives the outcome in place of results and err, once the caller has left.
	late *limiter.LateReplyError
}

// finish completes the call with results or err, unless it was abandoned. After the last call of
// a group, the group belongs to the caller again.
func (p *pending) finish(results []limiter.Result, err error) {
	if p.late != nil {
		p.late.Finish(slices.Clone(results), NotReceived(err))
		return
	}
	if p.progress == abandoned {
		return
	}
	copy(p.results, results)
	p.progress = done
	p.err = err
	p.group.open--
	if p.group.open == 0 {
		p.group.finished <- struct{}{}
	}
}

// callQueue is a list of pending calls in order of arrival, from which any
// can be withdrawn. The zero value is empty.
type callQueue struct {
	first, last *pending
	n           int
}

func (q *callQueue) push(p *pending) {
	p.next = nil
	p.prev = q.last
	if q.last == nil {
		q.first = p
	} else {
		q.last.next = p
	}
	q.last = p
	q.n++
}

func (q *callQueue) remove(p *pending) {
	if p.prev == nil {
		q.first = p.next
	} else {
		p.prev.next = p.next
	}
	if p.next == nil {
		q.last = p.prev
	} else {
		p.next.prev = p.prev
	}
	p.next = nil
	p.prev = nil
	q.n--
}

// sentCalls numbers the calls that await a reply. An index is freed only when its reply arrives,
// so a reply cannot be matched with the wrong call.
type sentCalls struct {
	calls []*pending
	free  []uint32
	used  int
}

// put stores p at a free index and returns that index.
func (t *sentCalls) put(p *pending) uint32 {
	t.used++
	if n := len(t.free); n > 0 {
		index := t.free[n-1]
		t.free = t.free[:n-1]
		t.calls[index] = p
		return index
	}
	t.calls = append(t.calls, p)
	return uint32(len(t.calls) - 1)
}

// take frees an index and returns its call, or nil if there is none.
func (t *sentCalls) take(index uint64) *pending {
	if index >= uint64(len(t.calls)) || t.calls[index] == nil {
		return nil
	}
	p := t.calls[index]
	t.calls[index] = nil
	t.free = append(t.free, uint32(index))
	t.used--
	return p
}
