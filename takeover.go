package murmurate

import (
	"slices"

	"github.com/murmurate/murmurate/internal/node/takeover"
	"github.com/murmurate/murmurate/ring"
)

func init() { takeover.Of = func(node any) map[string]float64 { return node.(*Node).takenOver() } }

// takenOver implements takeover.Of.
func (n *Node) takenOver() map[string]float64 {
	if n.custody == nil {
		return nil
	}
	placement, shares := n.view().Ring, make(map[string]float64)
	for _, m := range n.Members() {
		if m.Reachable || m.Owned == 0 {
			continue
		}
		owner := slices.Index(placement.Members(), m.ID)
		for p := range ring.Partitions {
			if placement.Owner(p) == owner && n.custody.Rules(p) {
				shares[m.ID] += 1.0 / ring.Partitions
			}
		}
	}
	return shares
}
