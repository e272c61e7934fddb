package ownership

import (
	"cmp"
	"slices"
	"time"
)

// opinions are the healths of the reachable voters that are in this epoch, in the
// order of Config.Members. Other entries are nil.
type opinions struct {
	config *Config
	health []*Health
}

func (o opinions) of(id ID) *Health {
	if i, ok := o.config.search(id); ok {
		return o.health[i]
	}
	return nil
}

// nextConfig derives the next configuration from the voters' heartbeats, and
// reports whether there is a reason to propose it.
func (g *group) nextConfig() (next *Config, needed bool) {
	c := g.config
	o := opinions{c, make([]*Health, len(c.Members))}
	for i := range c.Members {
		o.health[i] = g.current(&c.Members[i])
	}
	next = &Config{Version: Version{c.Chain, c.Epoch + 1}, Members: make([]Member, 0, len(c.Members))}
	for _, m := range c.Members {
		if m.Status != Left && !g.overdue(&m) {
			next.Members = append(next.Members, m)
		}
	}
	for i := range next.Members {
		if m := &next.Members[i]; m.votes() {
			g.reviewVoter(next, m, o)
		}
	}
	next.Members = slices.DeleteFunc(next.Members, func(m Member) bool { return m.Status == Down && g.leftNothing(m.ID) })
	g.admit(next, o)
	g.reviewPace(next, o)
	divideEscrow(next, o)
	next.Lease = g.nextLease(next, o)
	next.Holdoff = max(c.Lease, next.Lease, g.holdoffEnd-g.now)

	before := c.Members
	if c.has(Left) {
		before = slices.DeleteFunc(slices.Clone(before), func(m Member) bool { return m.Status == Left })
	}
	return next, !slices.Equal(before, next.Members) || next.Lease != c.Lease ||
		slices.ContainsFunc(o.health, func(h *Health) bool { return h.is(WantsEpoch) })
}

// reviewVoter applies a restart, a silence or a step of leaving to m.
func (g *group) reviewVoter(next *Config, m *Member, o opinions) {
	process, latest := g.reach(m.ID)
	h := o.of(m.ID)
	another := func(match func(*Member) bool) bool {
		return next.count(func(other *Member) bool { return other != m && match(other) }) > 0
	}
	switch {
	case (g.silenced(m.ID, o) || g.suspected(m.ID) || g.dismissed(m, o)) && another((*Member).votes):
		m.Status, m.Removed = Down, cmp.Or(m.Removed, next.Epoch)
	case process.Instance > m.Instance && (g.scope == Provisional || g.reachesVoter(m)):
		m.Process = process
		m.Zone = latest.Zone
		m.Address = latest.Address
		m.Status = Active
		if next.named(latest.Name) == nil {
			m.Name = latest.Name
		}
	case m.Status == Leaving && h.is(Drained) && another((*Member).votes):
		m.Status = Left
		m.Escrow = 0
		m.Removed = 0
	case m.Status == Active && h.is(WantsLeave) && another(func(other *Member) bool { return other.Status == Active }):
		m.Status = Leaving
	case h.is(CaughtUp):
		m.Removed = 0
	}
}

// silenced reports whether a quorum with this node has stopped granting a voter its lease.
func (g *group) silenced(id ID, o opinions) bool {
	return slices.Contains(g.health.Silent, id) && g.config.quorum(func(m *Member) bool {
		h := o.of(m.ID)
		return h != nil && (slices.Contains(h.Silent, id) || (m.ID == id && h.is(Withdrawn)))
	})
}

// admit adds the candidates that reach every voter and each other.
func (g *group) admit(next *Config, o opinions) {
	for _, id := range g.health.Candidates {
		process, h := g.reach(id)
		if !h.is(Connected) || g.peer(id).version != g.config.Version || next.count(func(m *Member) bool {
			theirs := o.of(m.ID)
			if m.Since == next.Epoch {
				_, theirs = g.reach(m.ID) // an earlier candidate
			}
			return m.votes() && (theirs == nil || !slices.Contains(theirs.Candidates, id))
		}) > 0 {
			continue
		}
		switch namesake := next.named(h.Name); {
		case namesake == nil || namesake.ID == id:
		case namesake.Status != Down:
			continue
		case namesake.Instance == 0 || slices.Contains(g.members.Dead, namesake.ID):
			next.remove(namesake.ID) // a placeholder, or a process that has made way
		default:
			namesake.Replaced = true // it may be running on the other side of a split
		}
		m := Member{Identity: h.identity(process), Since: next.Epoch}
		if down := next.Member(id); down != nil {
			m.Escrow = down.Escrow
			m.Removed = down.Removed
			next.remove(id)
		}
		if h.is(WantsLeave) || h.Disk != DiskWorks {
			m.Status = Leaving
		}
		next.add(m)
		if g.awaited(id, h.Name) {
			next.await(h.Successors)
		}
	}
}

// awaited reports whether a member has been down since the chain was founded.
func (g *group) awaited(id ID, name string) bool {
	m := cmp.Or(g.config.Member(id), g.config.named(name))
	return m != nil && m.Status == Down && m.Removed == 1
}

// await adds the members that c lacks as down since its first epoch, which keeps gaps open.
func (c *Config) await(members []Identity) {
	for _, i := range members {
		if c.Member(i.ID) == nil && c.named(i.Name) == nil {
			c.add(Member{Identity: i, Status: Down, Since: 1, Removed: 1})
		}
	}
}

// nextLease is the longest lease that a voter needs. It does not shrink on the
// word of only some of them.
func (g *group) nextLease(next *Config, o opinions) time.Duration {
	d := g.timing.lease(next.voters(), 0).granted()
	for i := range next.Members {
		if m := &next.Members[i]; m.votes() {
			need := g.config.Lease
			if h := o.of(m.ID); h != nil {
				need = h.Lease
			}
			d = max(d, need)
		}
	}
	return d
}
