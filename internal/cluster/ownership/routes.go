package ownership

import "slices"

// route is what a check needs to know of a partition.
// It is immutable, and partitions with equal routes share one, so that the routes of a small
// cluster stay in the CPU cache.
type route struct {
	routeKey
	replicas []ID
}

// routeKey is the comparable part of a route.
type routeKey struct {
	owner, standby, target ID
	Term                   uint64
	gapSince               Time // 0 without a gap
	Role                   Role
	Gap                    Gap
	acting, hasStray       bool
}

// routeTable holds the routes in immutable chunks, so that a change of one
// partition does not copy all.
type routeTable [][]*route

const routeChunk = 32

func (t routeTable) at(partition int) *route { return t[partition/routeChunk][partition%routeChunk] }

func (t routeTable) invalidate(partition int) {
	if t != nil {
		t[partition/routeChunk] = nil
	}
}

// routeOf returns the route of p, reusing an equal one if possible.
func (g *group) routeOf(p *partition) *route {
	key := routeKey{
		owner: p.owner, standby: p.standby, target: p.target,
		Term: p.Term, Role: p.Role, Gap: p.Gap, acting: p.acting, hasStray: p.stray != nil,
	}
	if p.Gap != Complete {
		key.gapSince = p.gapSince
	}
	r := g.sharedRoutes[key]
	if r != nil && slices.EqualFunc(r.replicas, p.replicas, func(id ID, other replica) bool { return id == other.id }) {
		return r
	}
	r = &route{routeKey: key}
	for _, replica := range p.replicas {
		r.replicas = append(r.replicas, replica.id)
	}
	if g.sharedRoutes == nil || len(g.sharedRoutes) > len(g.partitions) { // some are no longer in use
		g.sharedRoutes = make(map[routeKey]*route)
	}
	g.sharedRoutes[key] = r
	return r
}

// buildRoutes returns a table that later changes leave alone.
func (g *group) buildRoutes() routeTable {
	if g.routes == nil {
		g.routes = make(routeTable, (len(g.partitions)+routeChunk-1)/routeChunk)
	}
	changed := false
	for i, chunk := range g.routes {
		if chunk != nil {
			continue
		}
		changed = true
		partitions := g.partitions[i*routeChunk : min((i+1)*routeChunk, len(g.partitions))]
		g.routes[i] = make([]*route, len(partitions))
		for j := range partitions {
			g.routes[i][j] = g.routeOf(&partitions[j])
		}
	}
	for i := 0; changed && i < len(g.partitions); i++ {
		g.hasGaps = g.partitions[i].Gap != Complete
		if g.hasGaps {
			break
		}
	}
	return slices.Clone(g.routes)
}
