package envoy_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/server/envoy"
	"github.com/murmurate/murmurate/testcluster"
)

const daily = `
- {key: a, rate_limit: {unit: day, requests_per_unit: 30}}
- {key: b, rate_limit: {unit: day, requests_per_unit: 300}}
- {key: t, rate_limit: {algorithm: sliding_window, unit: day, requests_per_unit: 30}}
- {key: q, quota_mode: true, rate_limit: {unit: day, requests_per_unit: 30}}
`

func serveAll(t *testing.T, c *testcluster.Cluster, allOrNothing bool) (services []*service) {
	t.Helper()
	for _, node := range c.Nodes() {
		s := serve(t, node.Node, envoy.Options{Settings: envoy.Settings{AllOrNothing: allOrNothing}})
		s.load(daily)
		services = append(services, s)
	}
	return services
}

func TestClusterAdmitsExactlyTheLimit(t *testing.T) {
	bothWays(t, func(t *testing.T, allOrNothing bool) {
		testcluster.Run(t, 3, func(t *testing.T, c *testcluster.Cluster) {
			services := serveAll(t, c, allOrNothing)
			var admitted atomic.Int32
			var callers sync.WaitGroup
			for i := range 90 {
				callers.Go(func() {
					response, err := services[i%3].client.ShouldRateLimit(t.Context(), request(desc("a=1"), desc("b=1")))
					if err != nil {
						t.Error(err)
					} else if response.GetOverallCode() == rls.RateLimitResponse_OK {
						admitted.Add(1)
					}
				})
			}
			callers.Wait()
			if admitted.Load() != 30 {
				t.Errorf("admitted %d, want 30", admitted.Load())
			}
			services[0].expect(map[bool]string{false: "OK: OK 210/300", true: "OK: OK 270/300"}[allOrNothing], costing("b=1", 0))
		})
	})
}

// callWithin20ms calls with Envoy's default deadline, and returns how long the answer took.
func (s *service) callWithin20ms(descriptors ...*descriptor) time.Duration {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), 20*time.Millisecond)
	defer cancel()
	began := time.Now()
	response, err := s.client.ShouldRateLimit(ctx, request(descriptors...))
	if err != nil || response.GetOverallCode() != rls.RateLimitResponse_OK {
		s.t.Fatalf("%v: %v, %v", descriptors, response, err)
	}
	return time.Since(began)
}

func TestDeadlineIsMetWhenAnOwnerDoesNotAnswer(t *testing.T) {
	testkit.FullOnly(t)
	bothWays(t, func(t *testing.T, allOrNothing bool) {
		testcluster.Run(t, 2, func(t *testing.T, c *testcluster.Cluster) {
			s := serveAll(t, c, allOrNothing)[0]
			c.Pause("n2")
			var slowest time.Duration
			for i := range 10 {
				slowest = max(slowest, s.callWithin20ms(desc(fmt.Sprint("a=", i)), desc(fmt.Sprint("t=", i)), desc(fmt.Sprint("q=", i))))
			}
			if slowest < 10*time.Millisecond || slowest > 15*time.Millisecond {
				t.Errorf("the slowest call took %v, want it to wait for the owner, but for at most 15ms", slowest)
			}
			for i := range 10 { // the calls were counted
				if summary(s.call(request(costing(fmt.Sprint("a=", i), 30)))) != "OVER: OVER 0/30" {
					t.Errorf("key %d still has its whole limit", i)
				}
			}
		})
	})
}

// The owner charges nothing for a hold that it answers too late, so the node must report it.
func TestDeadlineMissedByAHoldIsReconciled(t *testing.T) {
	t.Parallel()
	testcluster.Run(t, 2, func(t *testing.T, c *testcluster.Cluster) {
		s := serveAll(t, c, true)[0]
		c.Pause("n2")
		for i := range 10 {
			s.callWithin20ms(desc(fmt.Sprint("a=", i)), desc(fmt.Sprint("b=", i))) // the smaller limit is held
		}
		c.Resume("n2")
		time.Sleep(time.Second)
		for i := range 10 {
			s.expect("OK: OK 29/30", costing(fmt.Sprint("a=", i), 0))
		}
	})
}

// A late owner can use up the time of a request, so that the next owner is never asked.
func TestDescriptorsThatWereNeverSentAreReconciled(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	testcluster.Run(t, 3, func(t *testing.T, c *testcluster.Cluster) {
		s := serveAll(t, c, true)[0]
		time.Sleep(2 * time.Second)
		for i := range 20 {
			c.Pause("n2")
			s.callWithin20ms(desc(fmt.Sprint("a=", i)), desc(fmt.Sprint("b=", i)))
			c.Resume("n2")
			time.Sleep(time.Second)
			if got := s.call(request(costing(fmt.Sprint("a=", i), 0), costing(fmt.Sprint("b=", i), 0))); got.Statuses[0].LimitRemaining != 29 ||
				got.Statuses[1].LimitRemaining != got.Statuses[1].CurrentLimit.RequestsPerUnit-1 {
				t.Errorf("request %d left %s", i, summary(got))
			}
		}
	})
}
