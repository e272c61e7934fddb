package node

import (
	"context"
	"math"
	"time"

	"github.com/murmurate/murmurate/internal/doctor"
	"github.com/murmurate/murmurate/internal/node/inlinelist"
	"github.com/murmurate/murmurate/policy"
)

// OverrideSilences implements murmurate.Node.OverrideSilences.
func (n *Node) OverrideSilences(ctx context.Context) []policy.Silence {
	ages := make(map[string]time.Duration) // of each policy's latest override
	for _, o := range n.index.All() {
		if !policy.IsInline(o.Policy()) {
			continue
		}
		age := time.Duration(math.MaxInt64)
		if created := o.Created(); !created.IsZero() {
			age = time.Since(created)
		}
		if other, found := ages[o.Policy()]; !found || age < other {
			ages[o.Policy()] = age
		}
	}
	if len(ages) == 0 || n.speaksForCluster() != nil {
		return nil
	}
	return inlinelist.Silences(ctx, n.calls, ages)
}

// abandonedOverrides returns a finding for each one-line limit that has overrides but seems to get no more checks.
// It is a note, because a route may just be quiet.
func (n *Node) abandonedOverrides(ctx context.Context) (found []doctor.Finding) {
	for _, s := range n.OverrideSilences(ctx) {
		if s.Abandoned {
			found = append(found, doctor.Finding{
				Level: doctor.Note, Check: "overrides", Problem: policy.SilenceProblem(s), Fix: policy.SilenceFix,
			})
		}
	}
	return found
}
