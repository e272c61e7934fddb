package custody

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster/internal/base"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// Every partition has a standby: the member that would act for its holder if that were
// lost, too, besides those who are. It is brought a copy of the counters, first all of
// them and then, every 20 ms, those that have changed.

const (
	copyEvery = 20 * time.Millisecond
	// copyAgain is when to try again to copy what could not be.
	copyAgain = 250 * time.Millisecond
	// auditEvery is how often, at least, standbys say whether they have their copies; after a
	// change it is copyAgain, and doubles. While two nodes have a partition, as after a cut,
	// the copy of one takes the place of the other's, who does not hear of that.
	auditEvery = 8 * time.Second
	// copyBytes is how much of whole partitions goes at one time to one member, and
	// queueBytes how much waits for one. If it is more, its partitions are copied anew
	// when there is room.
	copyBytes  = 256 << 10
	queueBytes = 4 * copyBytes
)

// scribe keeps the copies of this node's partitions up to date. One goroutine has
// it.
type scribe struct {
	*guard
	// written is the side that it writes for, and ring says who on it would have what
	// without this node. Nil: there is nobody else.
	written *side
	ring    *ring.Ring
	posts   map[base.Peer]*post
	// boot is this node's incarnation. When it takes its place anew its standbys bring
	// it the copies.
	boot uint64
	// copied says which partitions have a whole copy, or one on its way, and over which
	// session they get it: another session is another boot, or a loss.
	copied [ring.Partitions]base.Peer
	// stamped is the generation of each of those, and whether it began with that copy.
	stamped [ring.Partitions]struct {
		generation uint64
		raised     bool
	}
	// lacking is set if some may have none, and again is when to look for those.
	lacking bool
	again   *time.Timer
	// asked are those who wait for a witness, and have no letter to wait for yet. stuck
	// is set while there is no use in writing for them at once.
	asked     []question
	stuck     bool
	delivered chan delivery
}

func newScribe(g *guard) *scribe {
	return &scribe{guard: g, posts: make(map[base.Peer]*post), delivered: make(chan delivery)}
}

func (w *scribe) run() {
	w.again = time.NewTimer(copyEvery)
	defer w.again.Stop()
	audit, auditIn := time.NewTimer(auditEvery), auditEvery
	defer audit.Stop()
	// gathered ends the time for which changes are waited for, so that few letters
	// tell many. Nil: there are none.
	var gathered <-chan time.Time
	for {
		compose, news := false, w.c.table.News()
		if gathered != nil {
			news = nil // or nearly every check would wake this goroutine
		}
		select {
		case <-w.c.ending:
			return
		case d := <-w.delivered:
			w.deliver(d)
		case <-gathered:
			compose = true
		case q := <-w.questions:
			w.asked = append(w.asked, q)
		case <-w.due: // partitions have come or gone, or members
			w.lacking, auditIn = true, copyAgain
			audit.Reset(auditIn)
			gathered = later(gathered)
		case <-audit.C:
			for _, to := range w.posts {
				to.told, w.lacking = false, true
				gathered = later(gathered)
			}
			auditIn = min(2*auditIn, auditEvery)
			audit.Reset(auditIn)
		case <-news:
			gathered = later(gathered)
		case <-w.again.C:
			compose = true
		}
		switch {
		case compose || len(w.asked) > 0 && !w.stuck && !w.busy():
			gathered, w.stuck = nil, false
			w.compose()
		case len(w.asked) > 0:
			gathered = later(gathered)
		}
	}
}

// later is when gathering ends that has begun by now.
func later(gathered <-chan time.Time) <-chan time.Time {
	if gathered == nil {
		return time.After(copyEvery)
	}
	return gathered
}

// compose writes what there is to tell.
func (w *scribe) compose() {
	c := w.c
	c.mu.Lock()
	defer c.mu.Unlock()
	now := c.clock.Now()
	if !w.turn() {
		w.lacking = false
		w.answer(now, nil, nil)
		return
	}
	letters, standbys := make(map[*post]*letter), w.standbys()
	add := func(to *post, p int, state []byte) *letter {
		l := letters[to]
		if l == nil {
			l = &letter{parcel: parcel{kind: parcelCopy, epoch: c.view.Epoch}}
			letters[to] = l
		}
		l.partitions, l.states, l.size = append(l.partitions, p), append(l.states, state), l.size+len(state)
		return l
	}
	c.table.Changed(now, func(p int, state []byte) {
		if to := standbys[w.ring.Owner(p)]; to != nil && w.copied[p] == to.peer {
			add(to, p, state)
		} else if w.copied[p] != nil { // that copy is out of date from now on
			w.copied[p], w.lacking = nil, true
		}
	})
	lacked := w.lacking
	if lacked {
		w.lacking = false
		w.complete(now, standbys, add)
	}
	w.answer(now, standbys, letters)
	for to, l := range letters {
		w.send(to, l)
	}
	if lacked && !w.lacking {
		w.release(standbys)
	}
}

// complete adds the whole of partitions that have no copy, as far as there is room.
func (w *scribe) complete(now limiter.Instant, standbys []*post, add func(*post, int, []byte) *letter) {
	room := make(map[*post]int, len(standbys))
	for _, to := range standbys {
		if to != nil {
			room[to] = min(batchBytes, copyBytes-to.size) // frozen partitions wait meanwhile, here and there
		}
	}
	stranded := false // some standby is out of reach
	for p := range ring.Partitions {
		to := standbys[w.ring.Owner(p)]
		switch {
		case !w.c.table.Has(p):
			if w.copied[p] != nil && w.c.moving[p] == "" && !w.c.kept[p] { // what is on its way may not arrive
				w.copied[p] = nil
			}
		case to == nil:
			stranded = true
		case w.current(now, p, to):
		case room[to] <= 0:
			w.lacking = true // until there is, which is when a letter has arrived
		default:
			state := w.c.table.Copy(now, p)
			w.stamp(now, p, add(to, p, state))
			room[to] -= len(state)
			w.copied[p], to.told = to.peer, false // if it is not to keep this one after all, it must hear that
		}
	}
	if stranded {
		w.lack()
	}
}

// current reports whether the member has a whole copy of the partition, or is about to, that says
// which generation it is.
func (w *scribe) current(now limiter.Instant, p int, to *post) bool {
	last := w.stamped[p]
	return w.copied[p] == to.peer && last.generation == w.lineage[p].held && (last.raised || !w.leads(now, p))
}

// stamp marks the whole copy of a partition in a letter. If this node decides for it, all other
// copies are outdated by that.
func (w *scribe) stamp(now limiter.Instant, p int, l *letter) {
	last := &w.stamped[p]
	if last.raised = w.leads(now, p); last.raised {
		w.raise(now, p)
	}
	last.generation, l.marked[p] = w.lineage[p].held, true
	l.stamp(p, last.generation)
}

// lack notes that some partition has no copy, and cannot have one for now.
func (w *scribe) lack() {
	w.lacking = true
	w.again.Reset(copyAgain)
}

// release tells the standbys which copies they are to keep, if those are not the ones
// that they were told last. They drop the others.
func (w *scribe) release(standbys []*post) {
	keeps := make(map[base.Peer]*partitions, len(standbys))
	for _, to := range standbys {
		if to != nil {
			keeps[to.peer] = new(partitions)
		}
	}
	for p, peer := range &w.copied {
		if peer == nil {
			continue
		}
		if kept := keeps[peer]; kept != nil {
			kept[p] = true
		}
	}
	for _, to := range standbys {
		if to == nil || to.told && *keeps[to.peer] == to.keeps {
			continue
		}
		to.keeps, to.told = *keeps[to.peer], true
		l := &letter{parcel: parcel{kind: parcelKeeps, epoch: w.c.view.Epoch}}
		for p, kept := range to.keeps {
			if kept {
				l.partitions = append(l.partitions, p)
				l.stamp(p, w.stamped[p].generation)
			}
		}
		w.send(to, l)
	}
}

// turn goes by the side that this node is on, and reports whether there is anybody to
// write to.
func (w *scribe) turn() bool {
	s := w.side.Load()
	if s == nil || s == w.written {
		return w.ring != nil
	}
	w.written, w.ring, w.lacking = s, nil, true
	if boot, placed := w.c.view.Incarnations[w.c.view.Self]; placed && boot != w.boot {
		w.boot = boot
		clear(w.copied[:])
	}
	others := slices.DeleteFunc(slices.Clone(s.members), func(id string) bool { return id == w.c.view.Self })
	if len(others) > 0 {
		w.ring, _ = w.rings.of(others) // fewer members than a ring that there is
	}
	if w.c.table.Track(w.ring != nil); w.ring == nil {
		clear(w.copied[:])
	}
	for peer := range w.posts {
		if !slices.ContainsFunc(others, func(id string) bool { return w.c.view.Sessions[id] == peer }) {
			delete(w.posts, peer)
		}
	}
	return w.ring != nil
}

// standbys are the ways to the members of the ring, nil for one out of reach.
func (w *scribe) standbys() []*post {
	posts := make([]*post, len(w.ring.Members()))
	for i, id := range w.ring.Members() {
		if peer := w.c.view.Sessions[id]; w.c.view.Present(id) {
			if w.posts[peer] == nil {
				w.posts[peer] = &post{peer: peer}
			}
			posts[i] = w.posts[peer]
		}
	}
	return posts
}
