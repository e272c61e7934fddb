package replication

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
)

// One cluster takes many inputs here, since forming one for each makes FuzzReceive slow.
func TestReceiveSurvivesCorruptItems(t *testing.T) {
	inPair(t, func(m *mesh, a, b *meshNode) {
		random := rand.New(rand.NewPCG(1, 2))
		seeds := seedItems()
		for _, it := range sampleItems() {
			if m, is := it.(*ownershipItem); is { // with replicas and members that the cluster lacks
				m.Scope = ownership.Primary
				m.Config = nil
				seeds = append(seeds, appendItem(nil, m))
			}
		}
		for range 5000 {
			input := slices.Clone(seeds[random.IntN(len(seeds))])
			for range 1 + random.IntN(3) {
				input[random.IntN(len(input))] = byte(random.IntN(256) >> random.IntN(8))
			}
			receive(m.t, a, b, input)
			time.Sleep(oneWay)
		}
	})
}
