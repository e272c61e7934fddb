package ownership

import "slices"

// route is what a check needs to know of a partition.
type route struct {
	owner, standby, target ID // target is next to the role, because every forwarded call reads both
	Copy
	gapSince         Time
	replicas         []ID
	acting, hasStray bool
}

// routeTable holds the routes in immutable chunks, so that a change of one
// partition does not copy all.
type routeTable [][]route

const routeChunk = 32

func (t routeTable) at(partition int) *route { return &t[partition/routeChunk][partition%routeChunk] }

func (t routeTable) invalidate(partition int) {
	if t != nil {
		t[partition/routeChunk] = nil
	}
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
		g.routes[i] = make([]route, len(partitions))
		for j, p := range partitions {
			r := route{Copy: p.Copy, gapSince: p.gapSince, owner: p.owner, target: p.target, standby: p.standby, acting: p.acting, hasStray: p.stray != nil}
			for _, replica := range p.replicas {
				r.replicas = append(r.replicas, replica.id)
			}
			g.routes[i][j] = r
		}
	}
	for i := 0; changed && i < len(g.partitions); i++ {
		if g.hasGaps = g.partitions[i].Gap != Complete; g.hasGaps {
			break
		}
	}
	return slices.Clone(g.routes)
}
