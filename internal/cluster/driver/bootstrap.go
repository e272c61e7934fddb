package driver

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/cluster/ownership"
	"github.com/murmurate/murmurate/ring"
)

// bootstrapAfter is how long a node waits for a peer to bring a cluster that gossip does not show.
const bootstrapAfter = 3 * time.Second

// active reports whether the node may talk to its peers. It may not while another
// node might have its name, nor after its membership has ended.
func (d *Driver) active() bool {
	v := d.view.Load()
	return d.machine != nil && d.activeSince != 0 && len(v.Ring.Members()) > 0 && !v.Ended
}

// InCluster reports whether this node has a configuration.
func (d *Driver) InCluster() bool {
	r := d.published.Load()
	return r != nil && r.Config(ownership.Primary).Epoch > 0
}

// bootstrap starts a cluster if there is none. Of nodes that start together, the one
// with the first name does that.
func (d *Driver) bootstrap() {
	if d.authority().Config(ownership.Primary).Epoch > 0 || !d.active() {
		return
	}
	v := d.view.Load()
	if v.AwaitsCluster {
		return
	}
	// A peer may have founded a cluster so recently that gossip does not show it yet.
	now := d.o.Clock.Now()
	for name, l := range d.links {
		mayBring := l.process.ID == 0 || l.inCluster || name < v.Self
		if mayBring && ownership.Time(now.Mono) < d.activeSince+bootstrapAfter {
			return
		}
	}
	e := ownership.Bootstrap{Wall: now.Wall}
	if d.store != nil && !d.hadState {
		e.Absent = v.Holders
	}
	d.post(e)
	d.run()
}

// inlineRing is the size up to which a ring is built at once. Larger ones take too long.
const inlineRing = 8

// rings builds the rings that the machine asks for, one at a time.
type rings struct {
	last     *ring.Ring
	wanted   [2]*ownership.Place // by scope
	building bool
}

func (d *Driver) place(request ownership.Place) {
	slices.Sort(request.Names)
	d.rings.wanted[request.Scope] = &request
	d.placeWanted()
}

// placeWanted answers the requests that it has a ring for, and starts on another.
func (d *Driver) placeWanted() {
	for scope, request := range d.rings.wanted {
		if request == nil {
			continue
		}
		r := d.view.Load().Ring
		if d.rings.last != nil && !slices.Equal(r.Members(), request.Names) {
			r = d.rings.last
		}
		if !slices.Equal(r.Members(), request.Names) {
			if len(request.Names) > inlineRing {
				d.buildLater(request)
				continue
			}
			r = d.buildRing(request.Names)
		}
		d.rings.wanted[scope] = nil
		if r != nil {
			d.rings.last = r
			d.post(placed(request, r))
		}
	}
}

func (d *Driver) buildLater(request *ownership.Place) {
	if d.rings.building {
		return
	}
	d.rings.building = true
	d.running.Go(func() {
		r := d.buildRing(request.Names)
		d.update(func() {
			d.rings.last = r
			d.rings.building = false
			if r == nil && d.rings.wanted[request.Scope] == request {
				d.rings.wanted[request.Scope] = nil
			}
			d.placeWanted()
		})
	})
}

func (d *Driver) buildRing(names []string) *ring.Ring {
	r, err := ring.Build(names)
	if err != nil {
		d.log.Error("cannot assign partitions to the members", "error", err)
		return nil
	}
	return r
}

func placed(request *ownership.Place, r *ring.Ring) ownership.Placed {
	homes := make([]string, ring.Partitions)
	for p := range homes {
		homes[p] = r.Members()[r.Owner(p)]
	}
	return ownership.Placed{Scope: request.Scope, Version: request.Version, Homes: homes}
}
