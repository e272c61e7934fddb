package acceptance_test

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

var (
	plan = policy.Policy{Name: "plan", Limits: []limiter.Limit{
		{Algorithm: limiter.Quota, Count: limit, Period: 24 * time.Hour, Align: limiter.AlignFirst, Durable: true},
	}}
	perMinute = policy.Policy{Name: "minute", Limits: []limiter.Limit{{Algorithm: limiter.SlidingLog, Count: limit, Period: time.Minute}}}
	workers   = policy.Policy{Name: "workers", Limits: []limiter.Limit{{Algorithm: limiter.Concurrency, Count: 3, Period: time.Minute}}}
)

// throttled runs test with one node of three throttled, and with all of them. Each has
// its own phase, and is stopped for 60 to 80 ms of every 100.
func throttled(t *testing.T, deadline time.Duration, test func(c *trial)) {
	t.Helper()
	t.Parallel()
	for name, stops := range map[string][]int{"one": {0, 80, 0}, "all": {60, 80, 70}} {
		t.Run(name, func(t *testing.T) {
			if name == "one" {
				testkit.FullOnly(t)
			}
			o := testcluster.Options{Policies: []policy.Policy{login, workers, perMinute, conserved, plan}, Disks: true, Deadline: deadline}
			run(t, 3, o, func(c *trial) {
				for i, ms := range stops {
					c.Throttle(fmt.Sprint("n", i+1), time.Duration(ms)*time.Millisecond, 100*time.Millisecond)
					time.Sleep(37 * time.Millisecond)
				}
				probes := c.ask(c.named("n1"), login, c.KeysOf(login, 10, "n2"), 1, 100*time.Millisecond)
				c.requireDelay(probes, 40*time.Millisecond)
				test(c)
			})
		})
	}
}

// throttledPolicies returns a rate limit, and in a full run also a conserved limit and a quota.
func throttledPolicies(t testing.TB) []policy.Policy {
	return testkit.Pick(t, []policy.Policy{perMinute}, []policy.Policy{perMinute, conserved, plan})
}

// keyOfEach returns an unused key of each node.
func (c *trial) keyOfEach(p policy.Policy) (keys []string) {
	for _, n := range c.Nodes() {
		keys = append(keys, c.KeysOf(p, 1, n.Name())...)
	}
	return keys
}

// drain waits until late replies have arrived and no node has usage pending.
func (c *trial) drain() {
	c.t.Helper()
	time.Sleep(2 * time.Second)
	c.Await(10*time.Second, "pending usage to be charged", func() bool {
		return !slices.ContainsFunc(c.Nodes(), func(n *testcluster.Node) bool { return n.Status().PendingUsage > 0 })
	})
}

// charged returns what the first limit of p has counted for key, on a healthy cluster.
func (c *trial) charged(p policy.Policy, key string) int {
	c.t.Helper()
	d, err := c.Nodes()[0].Peek(c.t.Context(), p.Name, key)
	if err != nil {
		c.t.Fatal(err)
	}
	return int(p.Limits[0].Capacity() - d.Remaining)
}

// requireCharged ends all throttling, and requires that each key was charged what it was admitted.
func (c *trial) requireCharged(p policy.Policy, admitted map[string]int) {
	c.t.Helper()
	for _, n := range c.Nodes() {
		c.Throttle(n.Name(), 0, 0)
	}
	c.drain()
	for key, want := range admitted {
		got := c.charged(p, key)
		c.Require(got == want, "%s: %d charged for %d admitted", p.Name, got, want)
	}
}

func TestThrottledLogins(t *testing.T) {
	testkit.FullOnly(t)
	throttled(t, 0, func(c *trial) {
		got := c.ask(c.Nodes(), login, slices.Repeat(c.FreshKeys(101), 3), 1, 2*time.Second)
		c.Require(got.Denied+got.Errors == 0, "3 logins each where 5 are allowed: %+v, want no denial and no error", got)
	})
}

// A check that prefers a share gets no overtime, so the deadline alone must outlast a throttled owner.
func TestThrottledOwnersAnswerByTheDeadline(t *testing.T) {
	testkit.FullOnly(t)
	throttled(t, 0, func(c *trial) {
		missed := 0
		for _, key := range c.KeysOf(perMinute, 20, "n2") {
			request := policy.Request{Policy: perMinute.Name, Key: key, OnUnreachable: new(policy.Share)}
			d, err := c.Node("n1").Check(c.t.Context(), request)
			if err != nil || !d.Source.Whole() {
				missed++
			}
			time.Sleep(13 * time.Millisecond)
		}
		c.Require(missed == 0, "%d checks did not wait for their owner, want 0", missed)
	})
}

func TestThrottledWorkers(t *testing.T) {
	throttled(t, 0, func(c *trial) {
		var running sync.WaitGroup
		for _, key := range c.keyOfEach(workers) {
			running.Go(func() {
				const jobs = 21
				failed := 0
				for i := range jobs {
					n := c.Nodes()[i%3]
					g, err := n.Grant(c.t.Context(), policy.Request{Policy: workers.Name, Key: key})
					if err == nil && g.Decision.Allowed {
						time.Sleep(13 * time.Millisecond)
						_, err = n.Release(c.t.Context(), g.Token)
					}
					if err != nil || !g.Decision.Allowed {
						failed++
					}
				}
				c.Require(failed == 0, "%d of %d jobs of a worker that uses 1 of 3 slots were denied or failed, want 0", failed, jobs)
			})
		}
		running.Wait()
	})
}

// A key that asks for three times its limit gets exactly the limit, and no error.
func TestThrottledLimitsAreExact(t *testing.T) {
	t.Parallel()
	for _, p := range throttledPolicies(t) {
		t.Run(p.Name, func(t *testing.T) {
			throttled(t, 0, func(c *trial) {
				admitted := make(map[string]int)
				for _, key := range c.keyOfEach(p) {
					got := c.ask(c.Nodes(), p, slices.Repeat([]string{key}, 3*limit), 1, time.Second)
					c.Require(got.Admitted == limit && got.Errors == 0, "%+v, want %d admitted and no error", got, limit)
					admitted[key] = got.Admitted
				}
				c.requireCharged(p, admitted)
			})
		})
	}
}

// With a deadline that throttled nodes miss, calls may be refused, but the counts end up
// right. The keys stay below their limit, so that a double charge would show.
func TestThrottledPastTheDeadline(t *testing.T) {
	t.Parallel()
	for _, p := range throttledPolicies(t) {
		t.Run(p.Name, func(t *testing.T) {
			throttled(t, 50*time.Millisecond, func(c *trial) {
				admitted := make(map[string]int)
				late := 0
				for _, key := range c.keyOfEach(p) {
					got := c.ask(c.Nodes(), p, slices.Repeat([]string{key}, 61), 1, time.Second)
					admitted[key] = got.Admitted
					late += got.Errors
				}
				c.Require(late > 0, "%d calls missed the deadline, want some", late)
				c.requireCharged(p, admitted)
			})
		})
	}
}

// A slot whose grant came too late is not held until its TTL ends.
func TestThrottledPastTheDeadlineHoldsNoSlot(t *testing.T) {
	throttled(t, 50*time.Millisecond, func(c *trial) {
		held := make(map[string]int)
		for i, key := range c.FreshKeys(61) {
			held[key] = 0
			r := policy.Request{Policy: workers.Name, Key: key, OnUnreachable: new(policy.Deny)}
			if g, _ := c.Nodes()[i%3].Grant(c.t.Context(), r); g.Decision.Allowed {
				held[key] = 1
			}
			time.Sleep(7 * time.Millisecond)
		}
		c.requireCharged(workers, held)
	})
}
