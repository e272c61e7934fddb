package ledgersim

import (
	"context"
	"strings"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/ring"
)

// gossip is a model of the membership. It tells every process, a moment later, which others run.
func (w *world) gossip() {
	for _, h := range w.running() {
		n := h.node
		n.within(w.latency, func() { n.followView(w.running()) })
	}
}

// followView gives the driver a view with sessions to the other hosts.
func (n *node) followView(running []*host) {
	v := &cluster.View{
		Self: n.Name, Role: cluster.RoleOwner, Ring: n.ringOfItself(), Settings: n.settings(),
		Sessions: make(map[string]cluster.Peer), Addresses: make(map[string]string),
		AwaitsCluster: true, // the scenario says who founds one
	}

	previous := n.sessions
	n.sessions = make(map[string]*session)
	for _, other := range running {
		if other == n.host {
			continue
		}
		s := previous[other.Name]
		if s == nil || s.to != other.node {
			s = n.connect(other.Name, other.node)
		}
		n.sessions[other.Name] = s
		v.Sessions[other.Name] = s
		v.Addresses[other.Name] = other.Name
	}
	n.driver.Follow(v)
}

func (n *node) ringOfItself() *ring.Ring {
	r, err := n.w.buildRing([]string{n.Name})
	if err != nil {
		panic(err)
	}
	return r
}

func (n *node) settings() *cluster.Settings {
	return &cluster.Settings{
		MemberID:      uint64(n.ID),
		Address:       n.Name,
		Connect:       func(m cluster.Member) cluster.Peer { return n.connect(m.Address, nil) },
		Attach:        func(cluster.Core) {},
		Assign:        func(*ring.Ring) {},
		SetRole:       func(cluster.Role) { n.exits = true },
		AnswersGossip: func(context.Context, string, string) bool { return false },
	}
}

// buildRing builds each ring only once for all nodes, because that is slow.
func (w *world) buildRing(names []string) (r *ring.Ring, err error) {
	key := strings.Join(names, " ")
	if w.rings[key] == nil {
		w.rings[key], err = ring.Build(names)
	}
	return w.rings[key], err
}
