package integration

import (
	"math/rand/v2"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/observe"
	"github.com/murmurate/murmurate/policy"
)

// BenchmarkMetricsCost reports the time of a check without and with metrics, as one caller
// sees it, with one caller and with GOMAXPROCS of them. All callers switch between the
// two nodes together, and the figures are medians, so other load affects both alike.
func BenchmarkMetricsCost(b *testing.B) {
	quota := func(count int64) limiter.Limit {
		return limiter.Limit{Algorithm: limiter.Quota, Count: count, Period: time.Hour, InMemory: true}
	}
	for _, tc := range []struct {
		name  string
		limit limiter.Limit
	}{
		{"allowed", hourly(limiter.MaxCount)},
		{"denied", hourly(1)},
		{"quota", quota(limiter.MaxCount)},
		{"quota-denied", quota(1)},
	} {
		set := policies(b, policy.Policy{Name: "api", Limits: []limiter.Limit{tc.limit}})
		without := start(b, murmurate.Options{Alone: true, Policies: set})
		with := start(b, murmurate.Options{Alone: true, Policies: set, Observer: observe.New(observe.Options{Policies: set.Names()})})
		for name, callers := range []int{1, runtime.GOMAXPROCS(0)} {
			b.Run(tc.name+"/"+[]string{"serial", "parallel"}[name], func(b *testing.B) {
				plain, observed := timeChecks(b, [2]*murmurate.Node{without, with}, callers)
				b.ReportMetric(0, "ns/op")
				b.ReportMetric(plain, "ns/without")
				b.ReportMetric(observed, "ns/with")
				b.ReportMetric(observed-plain, "ns/added")
			})
		}
	}
}

// timeChecks returns the median nanoseconds per check of each node, while that many callers use it.
func timeChecks(b *testing.B, nodes [2]*murmurate.Node, callers int) (first, second float64) {
	ctx := b.Context()
	list := keys(200)
	var turn atomic.Int64
	var done atomic.Bool
	check := func(i int) {
		if _, err := nodes[turn.Load()%2].Allow(ctx, "api", list[i%len(list)]); err != nil {
			b.Error(err)
		}
	}
	var others sync.WaitGroup
	for range callers - 1 {
		others.Go(func() {
			for !done.Load() {
				check(rand.IntN(len(list)))
			}
		})
	}
	var times [2][]float64
	for b.Loop() {
		for range nodes {
			node := turn.Add(1) % 2
			began := time.Now()
			for i := range list {
				check(i)
			}
			times[node] = append(times[node], float64(time.Since(began))/float64(len(list)))
		}
	}
	done.Store(true)
	others.Wait()
	return middle(times[0]), middle(times[1])
}

func middle(values []float64) float64 {
	slices.Sort(values)
	return values[len(values)/2]
}
