package replication

import (
	"slices"

	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/ring"
)

// inlineRing is the number of members up to which a ring is built under the lock. A larger ring takes
// too long, and is built in the background.
const inlineRing = 8

// rings builds the rings that the machine asks for, one at a time.
type rings struct {
	*env

	last     *ring.Ring
	primary  *ring.Ring          // the latest of the primary scope
	wanted   [2]*ownership.Place // by scope
	building bool
}

// placeLocked handles the machine's request for a ring. It replaces any earlier request of the same scope.
func (rs *rings) placeLocked(request ownership.Place) {
	slices.Sort(request.Names)
	rs.wanted[request.Scope] = &request
	rs.placeWantedLocked()
}

// placeWantedLocked answers each open request whose ring is known or small, and starts building a
// large one.
func (rs *rings) placeWantedLocked() {
	for scope, request := range rs.wanted {
		if request == nil {
			continue
		}

		v := rs.view.Load()
		r := ringOf(request.Names, v.Ring, v.Placement, rs.last)
		if r == nil {
			if len(request.Names) > inlineRing {
				rs.buildLaterLocked(request)
				continue
			}
			r = rs.build(request.Names)
		}
		rs.wanted[scope] = nil
		if r == nil {
			continue
		}
		rs.last = r
		rs.parent.postLocked(rs.placed(request, r))
		if request.Scope == ownership.Primary {
			rs.primary = r
			rs.assign(r)
		}
	}
}

// ringOf returns the first of the known rings that has exactly the named members, or nil.
func ringOf(names []string, known ...*ring.Ring) *ring.Ring {
	for _, r := range known {
		if r != nil && slices.Equal(r.Members(), names) {
			return r
		}
	}
	return nil
}

// assign has the membership put r into its views, for routing and status.
func (rs *rings) assign(r *ring.Ring) {
	if settings := rs.view.Load().Settings; settings != nil {
		settings.Assign(r)
	}
}

// currentOwnersLocked returns answer.Owners. Without a lease, the node's configuration may be out of date.
func (rs *rings) currentOwnersLocked() []string {
	if rs.primary == nil || !rs.parent.authorityLocked().HasLease(ownership.Primary, rs.now()) {
		return nil
	}
	return rs.primary.Members()
}

// buildLaterLocked builds a ring in the background. If another build is running, it does nothing: the open
// requests are examined again when that build ends.
func (rs *rings) buildLaterLocked(request *ownership.Place) {
	if rs.building {
		return
	}

	rs.building = true
	rs.running.Go(func() {
		r := rs.build(request.Names)
		rs.parent.update(func() {
			rs.last = r
			rs.building = false

			// Drop a request that has failed, or it would be retried forever.
			if r == nil && rs.wanted[request.Scope] == request {
				rs.wanted[request.Scope] = nil
			}
			rs.placeWantedLocked()
		})
	})
}

// build returns the ring of the named members. On an error it logs that, and returns nil.
func (rs *rings) build(names []string) *ring.Ring {
	r, err := rs.scale.BuildRing(names)
	if err != nil {
		rs.log.Error("cannot assign partitions to the members", "error", err)
		return nil
	}
	return r
}

// placed returns the event that answers request with the ring r.
func (rs *rings) placed(request *ownership.Place, r *ring.Ring) ownership.Placed {
	homes := make([]string, rs.scale.Partitions)
	for p := range homes {
		homes[p] = r.Members()[r.Owner(p)]
	}
	return ownership.Placed{Scope: request.Scope, Version: request.Version, Homes: homes}
}
