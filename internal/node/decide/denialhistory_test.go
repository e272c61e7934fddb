package decide_test

import (
	"context"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/node"
	"github.com/murmurate/murmurate/internal/node/denials"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// BenchmarkDenialHistory times checks of a lone node with and without the history, in turns, and reports the ratio.
func BenchmarkDenialHistory(b *testing.B) {
	b.Run("admitted", func(b *testing.B) { compareHistory(b, 1e9, 1) })
	b.Run("denied", func(b *testing.B) { compareHistory(b, 1, 1) })
	b.Run("denied crowd", func(b *testing.B) { compareHistory(b, 1, 1000) })
	b.Run("denied flood", func(b *testing.B) { compareHistory(b, 1, 500_000) })
}

func compareHistory(b *testing.B, perDay int64, keyCount int) {
	limit := limiter.Limit{Algorithm: limiter.TokenBucket, Count: perDay, Period: 24 * time.Hour}
	set := testkit.Value(policy.NewSet(policy.Policy{Name: "api", Limits: []limiter.Limit{limit}}))
	ctx := context.Background()
	n := testkit.Value(murmurate.Start(ctx, murmurate.Options{Alone: true, Policies: set}))
	defer n.Close(ctx)
	keys := make([]string, keyCount)
	for i := range keys {
		keys[i] = "user:" + strconv.Itoa(i)
	}

	next := 0
	timeChecks := func(h *denials.History, checks int) float64 {
		(*node.Node)(n).Engine().SetHistory(h)
		began := time.Now()
		for range checks {
			n.Check(ctx, policy.Request{Policy: "api", Key: keys[next%keyCount]})
			next++
		}
		return float64(time.Since(began)) / float64(checks)
	}
	history := denials.New()
	timeChecks(history, 2*keyCount)

	var with, without []float64
	for b.Loop() {
		with = append(with, timeChecks(history, 1024))
		without = append(without, timeChecks(nil, 1024))
	}
	slices.Sort(with)
	slices.Sort(without)
	undisturbed := len(with) / 10 // other processes interrupt the slower turns
	b.ReportMetric(with[undisturbed], "ns/op")
	b.ReportMetric(with[undisturbed]/without[undisturbed], "with/without")
}
