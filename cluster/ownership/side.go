package ownership

// smallLimit is the largest available limit that shares do not divide. A part of it would deny
// users who stay well within it.
const smallLimit = 10

// side describes the nodes that reach each other but no quorum. One of them counts each partition,
// against the sum of their shares. They need no agreement for that: nodes that reach the same peers
// choose the same one.
type side struct {
	// nodes can count a partition whose target and standby are both elsewhere.
	nodes []choice
	// shares is the number of shares in the pool.
	shares int
}

// side returns this node's side of a network split. It returns nil if the node reaches a quorum,
// knows no cluster, or has no standbys.
func (g *group) side() *side {
	if g.hasQuorum || g.config.Epoch == 0 || g.unreplicated {
		return nil
	}

	var members, newcomers []choice
	add := func(id ID, name string) {
		identity := Identity{Process: Process{ID: id}, Name: name}
		node := choiceOf(&Member{Identity: identity})
		if g.config.Member(id).remains() {
			members = append(members, node)
		} else {
			newcomers = append(newcomers, node)
		}
	}
	add(g.self.ID, g.self.Name)
	for _, p := range g.peers {
		if p.reachable && p.version.Chain == g.config.Chain {
			add(p.ID, p.beat.Health.Name)
		}
	}

	if len(members) == 0 {
		return &side{nodes: newcomers}
	}
	// Newcomers only forward, so that a count does not move each time one arrives.
	s := &side{nodes: members, shares: len(members)}

	// If the sides keep changing, each new side may choose another node to count, whose pool is still
	// unused. The pool is then only one share, so that the excess stays bounded.
	flapping := g.healedAt != 0 && g.quorumChanged-g.healedAt < g.timing.DeadAfter
	if flapping {
		s.shares = 1
	}
	return s
}

// onSide says how a node without a quorum handles an available call. The choice of the node that
// counts ignores who was last known as the owner, because the nodes may disagree about that.
func (a *Authority) onSide(v *view, partition int) Decision {
	r := v.routes.at(partition)
	switch self := v.self.ID; {
	case r.target == self:
		// This node counts.
	case v.reaches(r.target):
		return Decision{Mode: Redirect, To: r.target, Pooled: r.Role == Owner}
	case r.standby == self:
		// This node counts, because the target is on another side.
	case v.reaches(r.standby):
		return Decision{Mode: Redirect, To: r.standby, Pooled: r.Role != None}
	case v.scope == Primary:
		// Both are on another side.
		chosen := standbyFor(new(Member), partition, v.side.nodes)
		if chosen.ID != v.self.ID {
			return Decision{Mode: Redirect, To: chosen.ID, Pooled: true}
		}
	}

	d := a.share(v, partition, Available)
	d.Pooled = true
	d.Part = min(v.share*Fraction(v.side.shares), Whole/2)
	return d
}

// NewcomerName returns the name of a node that Decide redirects to although it is no member, or "".
func (a *Authority) NewcomerName(id ID) string {
	if a.primary.side == nil {
		return ""
	}
	for _, node := range a.primary.side.nodes {
		if node.ID == id {
			return node.Name
		}
	}
	return ""
}
