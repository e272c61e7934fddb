package custody

import (
	"time"

	"github.com/murmurate/murmurate/cluster/internal/base"
	"github.com/murmurate/murmurate/ring"
)

// letter is what one member is brought at one time.
type letter struct {
	parcel
	size int
	// asked wait until it has arrived.
	asked []question
}

// post is the way to one standby: letters go one after the other, so that what is
// newer comes later. A slow member holds up its own alone.
type post struct {
	peer  base.Peer
	queue []*letter // the first is on its way
	size  int       // of all in the queue
	// keeps are the copies that the member was told to keep, if told is set.
	keeps partitions
	told  bool
}

// delivery is what became of the first letter of a queue.
type delivery struct {
	to     *post
	answer byte // 0: none
}

// busy reports whether any letter is on its way.
func (w *scribe) busy() bool {
	for _, to := range w.posts {
		if len(to.queue) > 0 {
			return true
		}
	}
	return false
}

// send puts l into the queue, or gives up what waits there if that is too much.
func (w *scribe) send(to *post, l *letter) {
	if to.size+l.size > queueBytes && len(to.queue) > 1 {
		for _, waiting := range append(to.queue[1:], l) {
			w.lose(to, waiting)
		}
		to.queue, to.size = to.queue[:1], to.queue[0].size
		return
	}
	to.size += l.size
	if n := len(to.queue); n > 1 && to.queue[n-1].join(l) {
		return
	}
	if to.queue = append(to.queue, l); len(to.queue) == 1 {
		w.dispatch(to)
	}
}

// join adds what a later letter tells, if there is room: over a slow way few long letters
// keep up where many short ones would not.
func (l *letter) join(later *letter) bool {
	if l.kind != parcelCopy || later.kind != parcelCopy || l.epoch != later.epoch ||
		l.size+later.size > copyBytes || len(l.partitions)+len(later.partitions) > ring.Partitions {
		return false
	}
	l.partitions, l.states = append(l.partitions, later.partitions...), append(l.states, later.states...)
	for p, whole := range later.marked {
		l.marked[p] = l.marked[p] || whole
	}
	for p, generation := range later.generations {
		l.stamp(p, generation)
	}
	l.size, l.asked = l.size+later.size, append(l.asked, later.asked...)
	return true
}

// dispatch sends the first letter on its way.
func (w *scribe) dispatch(to *post) {
	first := to.queue[0].encode()
	w.c.running.Go(func() {
		answer := posted(to.peer, time.Now().Add(parcelDeadline), first)
		select {
		case w.delivered <- delivery{to, answer}:
		case <-w.c.ending:
		}
	})
}

// deliver takes in what became of a letter, and sends the next.
func (w *scribe) deliver(d delivery) {
	l := d.to.queue[0]
	d.to.queue, d.to.size = d.to.queue[1:], d.to.size-l.size
	switch d.answer {
	case answerTaken:
		if l.kind == parcelCopy {
			w.announce(l.generations)
		}
		for _, q := range l.asked {
			q.answer <- struct{}{}
		}
	case answerLacks:
		w.copyAnew(d.to)
	default:
		w.lose(d.to, l)
	}
	if len(d.to.queue) > 0 {
		w.dispatch(d.to)
	}
	if w.lacking && d.answer == answerTaken {
		w.again.Reset(copyEvery / 4) // there may be room now
	}
}

// lose has the partitions of a letter that may not have come copied anew.
func (w *scribe) lose(to *post, l *letter) {
	for _, p := range l.partitions {
		if l.kind == parcelCopy && w.copied[p] == to.peer {
			w.copied[p] = nil
		}
	}
	w.asked, w.stuck = append(w.asked, l.asked...), true
	to.told = to.told && l.kind != parcelKeeps
	w.lack()
}

// copyAnew has all that a member stands by for copied once more.
func (w *scribe) copyAnew(to *post) {
	for p, peer := range &w.copied {
		if peer == to.peer && w.c.table.Has(p) {
			w.copied[p] = nil
		}
	}
	w.lack()
}
