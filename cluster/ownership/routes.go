package ownership

import "slices"

// route is what a check needs to know of a partition.
// It is immutable, and partitions with equal routes share one, so that the routes of a small
// cluster stay in the CPU cache.
type route struct {
	routeKey
	// replicas are those of an owner, or those that a former owner had at the end of formerTerm.
	replicas []ID
}

// routeKey is the comparable part of a route.
type routeKey struct {
	owner, standby, target ID
	Term, formerTerm       uint64
	gapSince               Time // 0 without a gap
	Role                   Role
	Gap                    Gap
	acting, hasStray       bool
	// ofOtherChain is set if the copy or the stray comes from a chain that the node has left.
	ofOtherChain bool
	// unsynced is set at an owner while a replica is out of sync.
	unsynced bool
}

// routeTable holds the routes in immutable chunks, so that a change of one
// partition does not copy all.
type routeTable []*[routeChunk]*route

const routeChunk = 32

func (t routeTable) at(partition int) *route { return t[partition/routeChunk][partition%routeChunk] }

// routeCache has the routes of the latest Authority.
//
// Invariant: the route of each partition that has not been invalidated is up to date.
type routeCache struct {
	table routeTable
	// invalid lists the partitions whose routes may have changed, unless allInvalid is set.
	invalid    []int
	allInvalid bool
	// shared holds the latest route with each key.
	shared map[routeKey]*route
}

func newRouteCache(partitions int) routeCache {
	chunks := (partitions + routeChunk - 1) / routeChunk
	return routeCache{
		table:      slices.Repeat(routeTable{new([routeChunk]*route)}, chunks),
		allInvalid: true,
		shared:     make(map[routeKey]*route),
	}
}

func (c *routeCache) invalidate(partition int) {
	if len(c.invalid) == len(c.table)*routeChunk {
		c.invalidateAll() // which bounds the list
		return
	}
	c.invalid = append(c.invalid, partition)
}

func (c *routeCache) invalidateAll() { c.allInvalid = true }

// matches reports whether r, which may be nil, has that key and those replicas.
func (r *route) matches(key routeKey, replicas []replica) bool {
	sameID := func(id ID, other replica) bool { return id == other.id }
	return r != nil && r.routeKey == key && slices.EqualFunc(r.replicas, replicas, sameID)
}

// routeOf returns the route of partition i. That is the cached one if nothing has changed, and otherwise
// that of another partition if possible.
func (g *group) routeOf(i int) *route {
	p := &g.partitions[i]
	key := routeKey{
		owner:    p.owner,
		standby:  p.standby,
		target:   p.target,
		Term:     p.Term,
		Role:     p.Role,
		Gap:      p.Gap,
		acting:   p.acting,
		hasStray: p.stray != nil,
		unsynced: !p.inSync(),
	}
	key.ofOtherChain = p.hasCountsFromOutside(g.config.Chain)
	if p.Gap != Complete {
		key.gapSince = p.gapSince
	}

	replicas := p.replicas
	if p.Role == Replica {
		key.formerTerm = p.former.term
		replicas = p.former.replicas
	}

	if r := g.routes.table.at(i); r.matches(key, replicas) {
		return r
	}
	if r := g.routes.shared[key]; r.matches(key, replicas) {
		return r
	}

	r := &route{routeKey: key}
	for _, replica := range replicas {
		r.replicas = append(r.replicas, replica.id)
	}

	// With more routes than partitions, some are no longer in use. Starting again bounds the map.
	if len(g.routes.shared) > len(g.partitions) {
		clear(g.routes.shared)
	}
	g.routes.shared[key] = r
	return r
}

// buildRoutes replaces the routes that have changed, and updates hasGaps. Later steps do not change
// the table that it returns.
func (g *group) buildRoutes() routeTable {
	c := &g.routes
	if c.allInvalid {
		c.invalid = c.invalid[:0]
		for i := range g.partitions {
			c.invalid = append(c.invalid, i)
		}
	}
	if len(c.invalid) == 0 {
		return c.table
	}

	published := c.table
	c.table = slices.Clone(published)
	mayHaveGaps := g.hasGaps
	for _, i := range c.invalid {
		r := g.routeOf(i)
		if r.Gap != Complete {
			mayHaveGaps = true
		}
		if r == c.table.at(i) {
			continue
		}

		chunk := i / routeChunk
		if c.table[chunk] == published[chunk] {
			c.table[chunk] = new(*published[chunk])
		}
		c.table[chunk][i%routeChunk] = r
	}
	c.invalid = c.invalid[:0]
	c.allInvalid = false

	// If there was no gap before, only a rebuilt route can have one. That usually saves the scan.
	if mayHaveGaps {
		g.hasGaps = g.anyGap()
	}
	return c.table
}

func (g *group) anyGap() bool {
	for i := range g.partitions {
		if g.routes.table.at(i).Gap != Complete {
			return true
		}
	}
	return false
}
