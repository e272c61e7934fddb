package ownership

import (
	"cmp"
	"slices"
	"time"
)

// opinions holds the latest Health of each reachable voter that is in this epoch, in the
// order of Config.Members. The entries of other members are nil.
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
	o := opinions{config: c, health: make([]*Health, len(c.Members))}
	for i := range c.Members {
		o.health[i] = g.currentHealth(&c.Members[i])
	}

	next = &Config{
		Version: Version{Chain: c.Chain, Epoch: c.Epoch + 1},
		Members: make([]Member, 0, len(c.Members)),
	}
	for _, m := range c.Members {
		if m.Status == Left || g.evictable(&m) {
			continue
		}
		// If only its disk keeps a member listed, ordinary limits need not wait for it any more.
		m.Replaced = m.Replaced || g.overdue(&m)
		next.Members = append(next.Members, m)
	}
	silenced := g.silencedToRemove(o)
	for i := range next.Members {
		if m := &next.Members[i]; m.votes() {
			g.reviewVoter(next, m, o, slices.Contains(silenced, m.ID))
		}
	}

	// A member that has exited and left nothing to wait for is evicted in the same epoch as it is removed.
	goneForGood := func(m Member) bool {
		if m.Status != Down || !g.leftNothing(m.ID) {
			return false
		}
		return !m.Guest || !g.gapAwaitsGuest(&m)
	}
	next.Members = slices.DeleteFunc(next.Members, goneForGood)

	g.admit(next, o)
	g.reviewPace(next, o)
	g.keepDiskActive(next)
	g.reviewGuests(next, o)
	divideEscrow(next, o)
	next.Lease = g.nextLease(next, o)
	next.Holdoff = max(c.Lease, next.Lease, g.holdoffEnd-g.now)

	// Dropping the members that have left is not worth an epoch of its own.
	before := c.Members
	if c.has(Left) {
		before = slices.DeleteFunc(slices.Clone(before), func(m Member) bool { return m.Status == Left })
	}
	changed := !slices.Equal(before, next.Members) || next.Lease != c.Lease
	requested := slices.ContainsFunc(o.health, func(h *Health) bool { return h.is(WantsEpoch) })
	return next, changed || requested
}

// reviewVoter updates m, an entry of next, if that voter has fallen silent, restarted, made progress
// in leaving or caught up. It never removes the last voter.
func (g *group) reviewVoter(next *Config, m *Member, o opinions, silenced bool) {
	process, latest := g.reach(m.ID)
	h := o.of(m.ID)
	another := func(match func(*Member) bool) bool {
		return next.count(func(other *Member) bool { return other != m && match(other) }) > 0
	}
	mustGo := silenced || g.suspected(m.ID) || g.dismissed(m, o)
	restarted := process.Instance > m.Instance && (g.scope == Provisional || g.reachesVoter(m))

	switch {
	case mustGo && another((*Member).inQuorum):
		m.Status = Down
		// If it has not caught up since an earlier removal, the gaps of that time still wait for it.
		m.Removed = cmp.Or(m.Removed, next.Epoch)
	case restarted:
		// Since stays: no durable write was confirmed without it, so the copies on its disk are current.
		m.Process = process
		m.Zone = latest.Zone
		m.Address = latest.Address
		m.Status = Active
		if next.named(latest.Name) == nil {
			m.Name = latest.Name
		}
	case m.Status == Leaving && h.is(Drained) && another((*Member).inQuorum):
		m.Status = Left
		m.Escrow = 0
		m.Removed = 0
	case m.Status == Active && h.is(WantsLeave) && another((*Member).isActive):
		m.Status = Leaving
	case h.is(CaughtUp):
		m.Removed = 0
	}
}

// silencedToRemove returns the silenced voters that the next configuration removes.
//
// When all nodes are overloaded, most of them can miss each other's heartbeats for a moment, and withdraw.
// Removing them together would take both copies of most partitions away. If another member has just
// crashed, those partitions would then wait for it until its eviction. So a voter that still takes part
// in the vote is removed in an epoch of its own, after the others, and only if it is still silenced then.
func (g *group) silencedToRemove(o opinions) []ID {
	var unheard, heard []ID
	for i := range g.config.Members {
		m := &g.config.Members[i]
		switch {
		case !m.votes() || !g.silenced(m.ID, o):
		case o.of(m.ID) == nil:
			unheard = append(unheard, m.ID)
		default:
			heard = append(heard, m.ID)
		}
	}
	if len(unheard) > 0 || len(heard) == 0 {
		return unheard
	}
	return heard[:1]
}

// silenced reports whether both this node and a quorum have stopped granting a voter its lease.
// A voter that has withdrawn counts toward that quorum itself.
func (g *group) silenced(id ID, o opinions) bool {
	agrees := func(m *Member) bool {
		h := o.of(m.ID)
		if h == nil {
			return false
		}
		return slices.Contains(h.Silent, id) || (m.ID == id && h.is(Withdrawn))
	}
	return slices.Contains(g.health.Silent, id) && g.config.quorum(agrees)
}

// admit adds the candidates that reach every voter and each other.
func (g *group) admit(next *Config, o opinions) {
	for _, id := range g.health.Candidates {
		process, h := g.reach(id)
		applies := h.is(Connected) && g.peer(id).version == g.config.Version
		if !applies || !g.endorsedByAll(id, next, o) || g.tooBusyToJoin(h, next) {
			continue
		}
		if h.Storage == Yields && g.needsDisks() && !g.hasRoomForYielder(next, id) {
			continue
		}

		switch namesake := next.named(h.Name); {
		case namesake == nil || namesake.ID == id:
			// No other member has the name.
		case namesake.Status != Down:
			continue // names are unique, so the candidate waits until the other member is down or gone
		case g.mayHaveOnlyCopy(namesake):
			namesake.Replaced = true // the candidate may only have started without that member's volume
		case namesake.Instance == 0 || g.knownDead(namesake.ID):
			next.remove(namesake.ID) // a placeholder, or a process that has made way
		default:
			namesake.Replaced = true // it may be running on the other side of a split
		}

		m := Member{Identity: h.identity(process), Since: next.Epoch}
		if down := next.Member(id); down != nil {
			// It may have spent its escrow, which stays reserved until it has caught up.
			m.Escrow = down.Escrow
			m.Removed = down.Removed
			next.remove(id)
		}
		if h.is(WantsLeave) || h.Disk != DiskWorks {
			m.Status = Leaving // it joins only to hand in its strays, and gets no partition
		}
		next.add(m)

		if g.awaited(id, h.Name) {
			// The cluster has waited for this member's counters, but it may have handed them to others.
			g.await(next, h.Successors)
		}
		if listed := g.config.Member(id); h.StoppedLast && listed != nil && listed.downSinceFounding() {
			// The others had left before this member stopped, so their disks have nothing.
			next.Members = slices.DeleteFunc(next.Members, func(m Member) bool {
				return m.downSinceFounding() && g.mayStoreCounts(m.Identity)
			})
		}
	}
}

// endorsedByAll reports whether every voter of next reaches a candidate.
func (g *group) endorsedByAll(id ID, next *Config, o opinions) bool {
	objects := func(m *Member) bool {
		h := o.of(m.ID)
		if m.Since == next.Epoch {
			_, h = g.reach(m.ID) // it has only just been admitted, so o lacks its health
		}
		return m.votes() && (h == nil || !slices.Contains(h.Candidates, id))
	}
	return next.count(objects) == 0
}

// awaited reports whether a member has been down since the chain was founded.
func (g *group) awaited(id ID, name string) bool {
	m := cmp.Or(g.config.Member(id), g.config.named(name))
	return m != nil && m.downSinceFounding()
}

// nextLease returns the longest lease that a voter needs. A voter that has not been heard in this
// epoch is assumed to need the current one.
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
