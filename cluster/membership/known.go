package membership

import (
	"encoding/json"
	"maps"
	"slices"

	"github.com/murmurate/murmurate/cluster"
)

// knownOwners is where this node last saw the other owners. It is kept across restarts, as JSON, so that
// the node finds its cluster after the members have moved away from the addresses in Options.Join.
type knownOwners struct {
	// Seeds is the seedsHash of the run that saw them.
	Seeds uint32                `json:"seeds"`
	ByID  map[string]knownOwner `json:"owners"`
}

// knownOwner has the name and the gossip address of a boot.
type knownOwner struct {
	Boot   string `json:"boot"`
	Gossip string `json:"gossip"`
}

// restoreKnown decodes Options.Known. It drops the owners if the seeds have changed: an operator who starts a
// copied directory with other seeds wants another cluster.
func restoreKnown(saved []byte, seeds []string) knownOwners {
	var known knownOwners
	if err := json.Unmarshal(saved, &known); err != nil || known.Seeds != seedsHash(seeds) {
		return knownOwners{Seeds: seedsHash(seeds)}
	}
	return known
}

// updateKnownLocked adds the live owners to the known ones, drops those that are no longer members, and saves
// any change.
func (m *Membership) updateKnownLocked(boots []boot) {
	if m.o.SaveKnown == nil {
		return
	}
	if m.self.State >= cluster.StateLeaving {
		return // nodes that stop together would see each other leave, and forget each other
	}
	if !m.progress.contacted {
		return // a node that has met no other cannot tell who has left
	}

	next := make(map[string]knownOwner)
	for _, id := range m.placement.holders(m.self.ID) {
		if owner, known := m.known.ByID[id]; known {
			next[id] = owner
		}
	}
	for id, b := range currentBoots(boots) {
		if id != m.self.ID && b.Role == cluster.RoleOwner && b.State < cluster.StateLeaving {
			next[id] = knownOwner{Boot: b.name, Gossip: b.gossip}
		}
	}
	if maps.Equal(next, m.known.ByID) {
		return
	}
	m.known.ByID = next
	saved, _ := json.Marshal(m.known) // text and numbers cannot fail
	m.o.SaveKnown(saved)
}

// addKnownTargets appends the known owners that gossip does not list, unless their addresses are
// among the targets already.
func (m *Membership) addKnownTargets(targets []target) []target {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.updateKnownLocked(m.table.ownerBoots())
	for _, id := range slices.Sorted(maps.Keys(m.known.ByID)) {
		owner := m.known.ByID[id]
		tried := slices.ContainsFunc(targets, func(t target) bool { return t.addr == owner.Gossip })
		if !tried && !m.table.alive(id, 0) {
			targets = append(targets, target{addr: owner.Gossip, recipient: owner.Boot})
		}
	}
	return targets
}

// JoinedWithoutSeeds reports whether this node has met other nodes, although none of its seeds has led to one.
func (m *Membership) JoinedWithoutSeeds() bool {
	return m.seedsTried.Load() && m.table.size() > 0 && m.seeds.noneAnswered()
}
