package doctor

import (
	"fmt"
	"time"
)

// NearRoundTrip is the longest round trip to a member that is not distant. It leaves room for the
// few milliseconds between the zones of a region.
const NearRoundTrip = 10 * time.Millisecond

// distantMembers finds the members that are far from the one that makes the report.
func distantMembers(members []Member) []Finding {
	var self string
	var distant []string
	var farthest time.Duration
	for _, m := range members {
		if m.Self {
			self = m.Name
		}
		if m.Distance > 0 {
			distant = append(distant, m.Name)
			farthest = max(farthest, m.Distance)
		}
	}
	if len(distant) == 0 {
		return nil
	}
	return []Finding{{
		Level: Warning, Check: "distance", Nodes: distant, Setting: "cluster.join",
		Problem: fmt.Sprintf("checks are delayed: a round trip from %s should take at most %v, but takes up to %v",
			self, NearRoundTrip, farthest.Round(time.Millisecond)),
		Fix: "remove any proxy between the nodes; if they are in several regions, run one cluster in each, " +
			"and list only that region's nodes in cluster.join (Options.Join in Go); see docs/guides/recipes.md#limit-across-regions",
	}}
}
