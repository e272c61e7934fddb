package budget

import (
	"context"
	"slices"
	"time"
)

// expansion is how many times its size a request may take while it is decoded and answered. The
// worst cases are lists of empty strings, and objects with very short names.
const expansion = 24

const (
	// smallBatch is the size up to which a bulk batch fits in the estimate for its connection, once it is decoded.
	smallBatch = 512
	// freeBulk is how many bulk batches may be in progress before small ones are counted, which takes time.
	freeBulk = 32
	// maxBulk is the most bulk batches that are decoded at once.
	maxBulk = 1024
)

// workQueue hands out the memory for decoding and answering, mostly in the order of arrival.
type workQueue struct {
	limit, used int64
	overtaking  int64 // the part of used that requests have got out of order
	waiting     []*Hold
}

// Work waits for the memory to decode and answer a complete request of size bytes, and then acts
// as Run. It reports false if the hold is evicted or ctx ends first. The owner must call Release
// in either case, and before it waits for its client again.
func (h *Hold) Work(ctx context.Context, size int) bool { return h.workWithin(ctx, size, 0) }

// bulkSize returns the size with which a bulk batch counts. Its first checks go on to wait in the node's queue,
// which refuses at once if too many do. So they count three times, and the excess waits here, undecoded.
func (q *workQueue) bulkSize(size int) int {
	return max(size+2*min(size, Small), int(q.limit/expansion/maxBulk))
}

// workWithin is Work, and also gives up after patience, unless that is 0.
func (h *Hold) workWithin(ctx context.Context, size int, patience time.Duration) bool {
	p := h.pool
	q := &h.pool.budget.work
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.move(h, queued) {
		return false
	}
	turn := make(chan struct{})
	h.work = min(int64(size)*expansion, q.limit-q.limit/4)
	h.turn = turn
	q.add(h)
	q.advance()
	if h.turn != nil {
		p.mu.Unlock()
		var expired <-chan time.Time
		if patience > 0 {
			expired = time.After(patience)
		}
		select {
		case <-expired:
		case <-turn:
		case <-ctx.Done():
		}
		p.mu.Lock()
		q.cancel(h)
	}
	return h.state == running
}

// add puts h in line. Other requests go before bulk batches, because their callers soon time out.
func (q *workQueue) add(h *Hold) {
	place := len(q.waiting)
	for !h.bulk && place > 0 && q.waiting[place-1].bulk {
		place--
	}
	q.waiting = slices.Insert(q.waiting, place, h)
}

// advance starts the requests that fit. Those that overtake another may have a quarter of the
// memory, and none needs more than the rest. So neither large nor small requests can starve.
func (q *workQueue) advance() {
	for i := 0; i < len(q.waiting); {
		h := q.waiting[i]
		if q.used+h.work > q.limit || (i > 0 && q.overtaking+h.work > q.limit/4) {
			i++
			continue
		}
		h.overtook = i > 0
		if h.overtook {
			q.overtaking += h.work
		}
		q.used += h.work
		h.pool.move(h, running)
		q.remove(i)
	}
}

func (q *workQueue) remove(i int) {
	h := q.waiting[i]
	close(h.turn)
	h.turn = nil
	q.waiting = slices.Delete(q.waiting, i, i+1)
}

// cancel takes h out of the queue, if it is there.
func (q *workQueue) cancel(h *Hold) {
	if h.turn != nil {
		h.work = 0
		q.remove(slices.Index(q.waiting, h))
		q.advance()
	}
}

// finish frees what h was given.
func (q *workQueue) finish(h *Hold) {
	q.used -= h.work
	if h.overtook {
		q.overtaking -= h.work
	}
	h.work = 0
	q.advance()
}
