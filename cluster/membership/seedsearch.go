package membership

import (
	"slices"

	"github.com/murmurate/murmurate/cluster"
)

// A seed that does not answer may be a member of a cluster that has counts. The seeds are therefore
// pending until this node has met one of the nodes that they list, or has seen that they list no other.
// The driver refuses the durable calls of a new node meanwhile.

// loneBatches is how many times checkForLoneNode takes balancerSamples. A load balancer that has one more
// node behind it chooses this one every time with a chance of 2^-32.
const loneBatches = 4

// noteSeedsMetLocked ends seedsPending if gossip lists a node to which a seed has led.
func (m *Membership) noteSeedsMetLocked() {
	if !m.seedsPending {
		return
	}
	lookup := m.seeds.lastLookup()
	boots := m.table.boots()
	isListed := func(b boot) bool { return slices.Contains(lookup.others, b.gossip) }

	// Nothing shows which nodes are behind a load balancer, or a name that DNS has yet to publish.
	// Any owner may be one of them.
	hidesNodes := m.seedExchanged.Load() || (lookup.incomplete && len(lookup.others) == 0)
	if slices.ContainsFunc(boots, isListed) || (hidesNodes && slices.ContainsFunc(boots, isOwner)) {
		m.seedsPending = false
	}
}

// checkForLoneNode ends seedsPending if no listed node is out of reach: each seed has been resolved, and
// each address is this node's or answers. That is so in a cluster of one. Call it after the exchanges of a round.
func (m *Membership) checkForLoneNode(seeds []target) {
	if !m.View().SeedsPending || !m.seeds.allAnswered() {
		return
	}
	for _, t := range seeds {
		if t.twin {
			continue
		}
		// A load balancer may have led back to this node by chance.
		for range loneBatches {
			if !m.sampleBalancer(t) {
				return
			}
		}
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	if !slices.ContainsFunc(m.table.boots(), isOwner) { // otherwise noteSeedsMetLocked decides
		m.seedsPending = false
		cluster.Signal(m.table.changed)
	}
}

func isOwner(b boot) bool { return b.Role == cluster.RoleOwner }
