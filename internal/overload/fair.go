package overload

import "container/list"

// quantum is the work that a flow may start in one rotation.
const quantum = 8

// fairQueue has a line of waiters for each flow, and serves the lines in rotation. The zero value is empty.
//
// Invariant: rotation holds exactly the elements of lines, and none of those is empty.
type fairQueue struct {
	lines    map[flow]*line
	rotation list.List // of *line, the next to be served first
}

// flow selects a line. A policy's single checks do not wait behind its batches.
type flow struct {
	id   uint64
	bulk bool
}

func flowOf(d *Demand) flow { return flow{id: d.Flow, bulk: d.isBulk()} }

// line holds the waiters of one flow.
type line struct {
	waiters list.List     // of *waiter, oldest first
	place   *list.Element // in fairQueue.rotation
	credit  int           // the work that it may still start in this rotation
}

func (q *fairQueue) empty() bool { return q.rotation.Len() == 0 }

func (q *fairQueue) push(w *waiter) {
	if q.lines == nil {
		q.lines = make(map[flow]*line)
	}

	f := flowOf(&w.demand)
	l := q.lines[f]
	if l == nil {
		l = &line{credit: quantum}
		l.place = q.rotation.PushBack(l)
		q.lines[f] = l
	}
	w.place = l.waiters.PushBack(w)
}

// popOldest removes the oldest waiter of the next flow. The queue must not be empty.
func (q *fairQueue) popOldest() *waiter {
	l := q.nextLine()
	return q.serve(l, l.waiters.Front())
}

// popNewest is like popOldest for the flow's newest waiter.
func (q *fairQueue) popNewest() *waiter {
	l := q.nextLine()
	return q.serve(l, l.waiters.Back())
}

// nextLine rotates the lines until one has credit. So each flow gets the same amount of work, whatever the
// size of its batches. This is known as deficit round robin.
func (q *fairQueue) nextLine() *line {
	for {
		next := q.rotation.Front()
		l := next.Value.(*line)
		if l.credit > 0 {
			return l
		}
		l.credit += quantum
		q.rotation.MoveToBack(next)
	}
}

// serve removes a waiter of l, and charges l for its work.
func (q *fairQueue) serve(l *line, place *list.Element) *waiter {
	w := place.Value.(*waiter)
	l.credit -= w.demand.work()
	q.remove(w)
	return w
}

// remove takes w out of the queue, and reports whether it was there.
func (q *fairQueue) remove(w *waiter) bool {
	if w.place == nil {
		return false
	}

	f := flowOf(&w.demand)
	l := q.lines[f]
	l.waiters.Remove(w.place)
	w.place = nil
	if l.waiters.Len() == 0 {
		q.rotation.Remove(l.place)
		delete(q.lines, f)
	}
	return true
}
