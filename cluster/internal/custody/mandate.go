package custody

import (
	"maps"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster/internal/base"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// A node decides by the whole limit only while it has a mandate: while more than
// half of the placed members follow it, and so nobody else.
//
// Members follow an owner for as long as they hear from it. One that they have not
// heard from for 300 ms is lost to them, and then they follow whoever acts for it
// on their side (vow.go). An owner counts those that have surely heard from it within
// the last 280 ms, and that have said since they were last out of reach that they do not
// follow anybody else in its place. So who is counted by one is not counted by another.
const (
	// pulseEvery is how often the members are looked at.
	pulseEvery = 25 * time.Millisecond
	// calmPulse is the same while nobody is lost, and quickPulse while members are within
	// reach that do not follow this node yet.
	calmPulse  = 50 * time.Millisecond
	quickPulse = 5 * time.Millisecond
	// lonePulse is that of a node without others: no lapse, when one comes.
	lonePulse = shortLapse / 2
	// freshFor is the age of what a follower of an owner has answered, and ownsFor how
	// long that is good for: together less than the 300 ms.
	freshFor = 200 * time.Millisecond
	ownsFor  = 80 * time.Millisecond
	// shortLapse is how long a mandate can lapse without anybody having taken this
	// node for lost: less than the second for which a session that was down must be
	// well before it counts as up.
	shortLapse = 900 * time.Millisecond
)

// pulse looks at the members again and again until the custody is closed.
func (g *guard) pulse() {
	timer := time.NewTimer(pulseEvery)
	defer timer.Stop()
	for {
		select {
		case <-g.c.ending:
			return
		case <-g.stir: // the pace may be another one
		case now := <-timer.C:
			g.beat(now)
		}
		switch s := g.side.Load(); {
		case s.all < 2:
			timer.Reset(lonePulse)
		case g.woos.Load():
			timer.Reset(quickPulse)
		case s.whole():
			timer.Reset(calmPulse)
		default:
			timer.Reset(pulseEvery)
		}
	}
}

func (g *guard) beat(now time.Time) {
	g.c.mu.Lock()
	defer g.c.mu.Unlock()
	if g.c.view != nil {
		g.beatLocked(now)
	}
}

// beatLocked looks who is there, and for whom this node may decide. The caller holds mu.
func (g *guard) beatLocked(now time.Time) {
	if g.c.closed {
		return
	}
	defer g.looked.Store(g.c.clock.Now().Mono)
	view := g.c.view
	s := sideOf(view, func(id string) bool { return view.Present(id) || g.Heard(id, view.Incarnations[id]) }, now)
	if before := g.side.Load(); before.same(s) {
		s = before
	} else if err := s.part(&g.rings, view.Self); err != nil {
		g.c.log.Error("cannot tell who acts for members out of reach", "error", err)
		return
	} else {
		if before != nil && slices.Equal(before.members, s.members) {
			s.since = before.since
		}
		g.changeSide(s)
	}
	if view.Role != base.RoleOwner {
		return
	}
	g.orphan(s, now)
	g.draw(s, now)
	g.pledge.encumbered = g.encumbered(view.Self)
	g.own(s, now)
	if !s.whole() {
		g.stayOn(s, now)
		g.campaign(s, now)
		g.takeOver(s)
	}
	g.catchUp(s, now)
	g.debrief(s)
}

// changeSide goes by another side from now on.
func (g *guard) changeSide(s *side) {
	now := g.c.clock.Now()
	if before := g.side.Load(); before != nil && !before.whole() {
		g.briefing.shaken.Store(now.Mono + int64(shakenFor))
		if slices.ContainsFunc(s.members, func(id string) bool { return !before.has(id) }) {
			g.unsettled.Store(now.Mono + int64(freshFor+ownsFor+calmPulse))
		}
	}
	g.side.Store(s)
	g.allotment = nil
	g.acts.until.Store(0) // which was for what others have now
	clear(g.vows)
	g.pledge = pledge{encumbered: g.encumbered(g.c.view.Self), since: now}
	g.acts.followers.Store(g.alone(s))
	g.publish()
	g.briefing.sided = g.briefing.edition
	maps.DeleteFunc(g.briefing.sides, func(id string, _ uint64) bool { return !s.has(id) && !g.c.view.Reaches(id) })
	base.Signal(g.stir)
	g.c.notify()
}

// own renews this node's mandate as an owner, if it can.
func (g *guard) own(s *side, now time.Time) {
	view, followers, woos := g.c.view, g.alone(s), false
	for _, id := range view.Ring.Members() {
		peer, word := view.Sessions[id], g.loyal[id]
		switch {
		case id == view.Self:
			continue
		case peer == nil || !peer.Fresh(freshFor):
			delete(g.loyal, id)
			continue
		case word.over != peer:
			woos = true
		default:
			followers.add(s, id, &word.pledge)
			if word.clear && word.encumbered.empty() && word.granted.number == g.lien.number {
				continue
			}
		}
		// A newcomer refuses until it knows the epoch. On a connection that stalls more questions do harm.
		if g.wooing[peer] == 0 || now.Sub(g.c.since) < mandateWithin {
			g.wooing[peer]++
			g.c.running.Go(func() { g.woo(view.Epoch, id, peer) })
		}
	}
	if g.woos.Swap(woos) != woos {
		base.Signal(g.stir)
	}
	g.owns.followers.Store(followers)
	mono, until := g.c.clock.Now().Mono, g.owns.until.Load()
	switch {
	case !s.prevails(followers, now):
	case s.all > 1 && until > 0 && (time.Duration(mono-until) > shortLapse || g.owns.presumed.Load() && !s.presumes(followers)):
		g.renew() // others may have acted for it
	default:
		g.extend(&g.owns, mono, ownsFor)
	}
}

// extend has a mandate last so long from now, of Instant.Mono, and reports whether it had lapsed.
func (g *guard) extend(m *mandate, now int64, by time.Duration) (lapsed bool) {
	m.presumed.Store(g.side.Load().presumes(m.followers.Load()))
	if lapsed = m.until.Swap(now+int64(by)) <= now; lapsed && g.side.Load().all > 1 {
		base.Signal(g.due) // copies that were written without one began no generation
	}
	return lapsed
}

// renew has this node take its place anew, and so be brought its counters from
// whoever has them, as when it starts. Until then, that is until the new epoch that
// Renew begins, it decides by its side's part.
func (g *guard) renew() {
	if g.renewing {
		return
	}
	g.renewing = true
	for p := range ring.Partitions {
		if g.c.table.Has(p) && g.c.ownerOf(p) == g.c.view.Self {
			g.c.shelve(p)
		}
	}
	g.c.claim(time.Now())
	g.c.running.Go(g.Renew)
}

// governs reports whether this node has a mandate for its own partitions, or none of
// them.
func (g *guard) governs() bool {
	s := g.side.Load()
	return g.c.view.Ring.Index(g.c.view.Self) < 0 || s != nil && s.all < 2 || g.c.clock.Now().Mono < g.owns.until.Load()
}

// strength is the part of a limit that this node may spend, for a partition that it has,
// if all sides of a cut together must not exceed it: that of the members who follow it
// and owe it nothing, and whose parts nobody else has spent.
func (g *guard) strength(partition int, call *limiter.Call, now limiter.Instant) (free, all int) {
	if g == nil {
		return 1, 1
	}
	s := g.side.Load()
	if s == nil || s.all < 2 {
		return 1, 1
	}
	return g.mandateFor(partition).followers.Load().parts(partition, call, now, false), s.all
}

// mandateFor is the one by which this node decides for a partition that it has.
func (g *guard) mandateFor(partition int) *mandate {
	if g.actsFor(partition) {
		return &g.acts
	}
	return &g.owns
}

// onCredit reports whether call is not charged to the counters, mandate or not: the other half of
// the members may charge theirs, and of two counters only one stays. Of slots all do.
func (g *guard) onCredit(partition int, call *limiter.Call) bool {
	return call.Conserve && g.mandateFor(partition).presumed.Load() && !base.Durable(call) && !base.HasSlots(call)
}

// decides reports whether this node charges call to its counters.
func (g *guard) decides(now limiter.Instant, partition int, call *limiter.Call) bool {
	// The mandate first, which that renews: with one, counters that are not here yet are asked for.
	return g.mandated(now, partition) && g.c.table.Has(partition) && !g.outdated(partition) && !g.onCredit(partition, call)
}

// mandated reports whether this node may decide by the whole limit for a partition,
// once it has it.
func (g *guard) mandated(now limiter.Instant, partition int) bool {
	if g.rules(now, partition) {
		return true
	}
	// This process may have been held up, and nobody else. But on the smaller side of a cut
	// every check comes here, and a look costs a hundred times as much as a check.
	if now.Mono-g.looked.Load() >= int64(quickPulse) {
		g.beat(time.Now())
	}
	return g.rules(now, partition)
}

// rules is mandated by the last look at the members. Of those on one side only the one
// whom its ring names decides.
func (g *guard) rules(now limiter.Instant, partition int) bool {
	if !g.actsFor(partition) {
		return now.Mono < g.owns.until.Load()
	}
	s := g.side.Load()
	return now.Mono < g.acts.until.Load() && !s.whole() && s.ring.Owner(partition) == s.self
}

// Rules reports whether this node decides for a partition by the whole limit at the
// moment, as far as it knows without a look at the members. No two nodes do.
func (c *Custody) Rules(partition int) bool {
	return c.table.Has(partition) && (c.guard == nil || c.guard.rules(c.clock.Now(), partition) && !c.guard.outdated(partition))
}
