package custody

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster/internal/base"
	"github.com/murmurate/murmurate/limiter"
)

// Most calls are answered before the standby has heard of them: a crash forgives those
// of the last 20 ms. Two kinds wait, because they promise more: a slot, which is held
// for long, and a call whose limit all sides of a cut together must not exceed.

// errNoWitness is the ErrNotKept of a counter that only this node has.
var errNoWitness = fmt.Errorf("%w: its standby does not answer", base.ErrNotKept)

// question asks to be told when the standby of a partition has what is here of it by
// now.
type question struct {
	partition int
	until     time.Time       // when nobody waits any more
	answer    chan<- struct{} // has room for it
}

// witnessed waits until the standby of a partition has what is here of it by now. It
// has nothing to wait for if this node has nobody else on its side.
func (g *guard) witnessed(partition int, within time.Duration) error {
	late := time.NewTimer(within)
	defer late.Stop()
	answer := make(chan struct{}, 1)
	select {
	case g.questions <- question{partition, time.Now().Add(within), answer}:
	case <-late.C:
		return errNoWitness
	case <-g.c.ending:
		return errNoWitness
	}
	select {
	case <-answer:
		return nil
	case <-late.C:
	case <-g.c.ending:
	}
	return errNoWitness
}

// witness is what to wait for before call, which this node has decided, is answered.
// Nil: nothing.
func (g *guard) witness(partition int, call *limiter.Call, results []limiter.Result) base.Kept {
	occupies := call.Op == limiter.Acquire || call.Op == limiter.Occupy
	charges := occupies || call.Op == limiter.Take || call.Op == limiter.Confirm
	if g == nil || !charges || !occupies && !call.Conserve || call.Op != limiter.Confirm && slices.ContainsFunc(results, base.Denied) {
		return nil
	}
	conserve, on := call.Conserve, g.side.Load() // the call's memory is another's by then
	followers := g.mandateFor(partition).followers.Load()
	return func(within time.Duration) error {
		deadline := time.Now().Add(within)
		err := g.witnessed(partition, within)
		switch {
		case !conserve:
			return nil // better a slot that a crash may forget than none
		case err == nil && !g.published(followers, deadline), err == nil && g.lostSince(on):
			return errNoWitness // the standby of then may be on another side, and not know
		}
		return err
	}
}

// published waits, while members are lost or just back, until the followers know which copies are
// outdated, and reports whether that was by the deadline. They might follow who has those next.
func (g *guard) published(to *following, deadline time.Time) bool {
	if !g.shaken() {
		return true
	}
	ctx, cancel := context.WithDeadline(context.Background(), deadline)
	defer cancel()
	untold := func(f follower) bool { return !g.knows(f.id, g.briefing.raised) }
	return g.c.await(ctx, func() bool { return g.c.closed || !slices.ContainsFunc(to.others, untold) }) == nil
}

// lostSince reports whether a member of that side is lost by now.
func (g *guard) lostSince(then *side) bool {
	now := g.side.Load()
	if then == nil || now == then || now.whole() {
		return false
	}
	return slices.ContainsFunc(then.members, func(id string) bool { return !now.has(id) })
}

// answer has those who ask wait for the letters that tell what they ask for, or
// answers them.
func (w *scribe) answer(at limiter.Instant, standbys []*post, letters map[*post]*letter) {
	asked, now := w.asked, time.Now()
	w.asked = nil
	for _, q := range asked {
		switch {
		case !now.Before(q.until):
			continue
		case standbys == nil:
			q.answer <- struct{}{}
			continue
		}
		gone := !w.c.table.Has(q.partition) && !w.c.kept[q.partition]
		switch to := standbys[w.ring.Owner(q.partition)]; {
		case gone && w.c.moving[q.partition] == "": // with what was charged
			q.answer <- struct{}{}
		case gone:
			w.asked, w.stuck = append(w.asked, q), true
		case to == nil: // it may be back, or another one's turn, in a moment
			w.asked, w.stuck = append(w.asked, q), true
		case !w.current(at, q.partition, to): // not yet
			w.asked, w.lacking = append(w.asked, q), true
			w.stuck = w.stuck || w.c.kept[q.partition] // which is not copied
		case letters[to] != nil:
			letters[to].asked = append(letters[to].asked, q)
		case len(to.queue) > 0:
			last := to.queue[len(to.queue)-1]
			last.asked = append(last.asked, q)
		default:
			q.answer <- struct{}{}
		}
	}
}
