package node

import (
	"slices"

	"github.com/murmurate/murmurate/ring"
)

// TakenOver returns the fractions of all keys, from 0 to 1, that this node decides in place of
// unreachable owners, by the name of the owner.
func (n *Node) TakenOver() map[string]float64 {
	if n.driver == nil {
		return nil
	}
	placement := n.view().Ring
	shares := make(map[string]float64)
	for _, m := range n.Members() {
		if m.Reachable || m.Owned == 0 {
			continue
		}
		owner := slices.Index(placement.Members(), m.ID)
		for p := range ring.Partitions {
			if placement.Owner(p) == owner && n.driver.Rules(p) {
				shares[m.ID] += 1.0 / ring.Partitions
			}
		}
	}
	return shares
}
