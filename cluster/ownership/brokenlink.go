package ownership

import "slices"

// BrokenLink is a member that this node does not reach, although it runs.
type BrokenLink struct {
	// To names that member, and Witness a voter that reaches both it and this node.
	To, Witness string
}

// BrokenLinks returns the members that only this node fails to reach, in the order of the configuration.
func (m *Machine) BrokenLinks() (links []BrokenLink) {
	g := m.primary
	for i := range g.config.Members {
		member := &g.config.Members[i]
		if member.ID == m.self.ID || !g.missing(member.ID) {
			continue
		}
		if witness := g.witnessOf(member); witness != nil {
			links = append(links, BrokenLink{To: member.Name, Witness: witness.Name})
		}
	}
	return links
}

// witnessOf returns another voter that says that it hears a member, or nil.
func (g *group) witnessOf(member *Member) *Member {
	for i := range g.config.Members {
		voter := &g.config.Members[i]
		if voter.ID == g.self.ID || !voter.votes() {
			continue
		}
		h := g.currentHealth(voter)
		if h == nil {
			continue
		}
		hearsVoter := member.votes() && !slices.Contains(h.Silent, member.ID)
		if hearsVoter || slices.Contains(h.Candidates, member.ID) {
			return voter
		}
	}
	return nil
}
