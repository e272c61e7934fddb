package replica

import (
	"slices"
	"sort"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// changeLog numbers changes, from 1.
type changeLog struct {
	newest uint64
	log    []change // ascending
}

// change refers to the record of a subject, or to a range of ended serial numbers.
type change struct {
	number  uint64
	subject limiter.Subject
	isRange bool
	start   serial
}

func (l *changeLog) add(c change) uint64 {
	l.newest++
	c.number = l.newest
	l.log = append(l.log, c)
	return c.number
}

// since returns the changes after the given number.
func (l *changeLog) since(number uint64) []change {
	return l.log[sort.Search(len(l.log), func(i int) bool { return l.log[i].number > number }):]
}

// logRecord has the record of subject sent to the peers.
func (r *Replica) logRecord(subject limiter.Subject) {
	r.records[subject].change = r.changes.add(change{subject: subject})
}

// logRange has a range of r.ended sent to the peers.
func (r *Replica) logRange(s *serialRange) {
	s.change = r.changes.add(change{isRange: true, start: s.start()})
}

// isCurrent reports whether c is the latest change of something that the node still has.
func (r *Replica) isCurrent(c change) bool {
	if c.isRange {
		s := r.ended.find(c.start)
		return s != nil && s.change == c.number
	}
	held := r.records[c.subject]
	return held != nil && held.change == c.number
}

// endStep drops replaced changes from the log, once they are about half of it.
func (r *Replica) endStep() {
	r.checkInvariants()
	if len(r.changes.log) < 2*(len(r.records)+r.ended.count)+64 {
		return
	}
	r.changes.log = slices.DeleteFunc(r.changes.log, func(c change) bool { return !r.isCurrent(c) })
}

// Head returns the number of the newest change, or 0 if there is none. What was loaded from
// the store counts as changes, so peers receive it too.
func (r *Replica) Head() uint64 { return r.changes.newest }

// Since appends to b a message with the changes after the given number, oldest first. It
// appends at most limit bytes, except that the first change is always included. A peer that
// merges the message has every change up to upTo.
func (r *Replica) Since(now time.Duration, b []byte, after uint64, limit int) (out []byte, upTo uint64) {
	start := len(b)
	b = append(b, format)
	b = r.appendHeader(b)
	first := len(b)

	upTo = after
	for _, c := range r.changes.since(after) {
		if !r.isCurrent(c) {
			continue
		}
		before := len(b)
		b = r.appendChange(now, b, c)
		if len(b)-start > limit && before > first {
			return b[:before], upTo
		}
		upTo = c.number
	}
	if len(b) == first {
		b = b[:start]
	}
	return b, r.changes.newest
}

func (r *Replica) appendChange(now time.Duration, b []byte, c change) []byte {
	if c.isRange {
		return appendRange(b, r.ended.find(c.start))
	}
	if u, found := r.records[c.subject].toUpdate(c.subject, now); found {
		return appendUpdate(b, &u)
	}
	return b
}
