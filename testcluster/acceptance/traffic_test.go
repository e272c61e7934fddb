package acceptance_test

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// limit is the count of every policy but the logins.
const limit = 100

var (
	perDay    = []limiter.Limit{{Algorithm: limiter.FixedWindow, Count: limit, Period: 24 * time.Hour, Align: limiter.AlignFirst}}
	daily     = policy.Policy{Name: "daily", Limits: perDay}
	conserved = policy.Policy{Name: "conserved", Limits: perDay, OnCut: policy.Conserve}
	login     = policy.Policy{Name: "login", Limits: []limiter.Limit{{Algorithm: limiter.SlidingLog, Count: 5, Period: time.Minute}}}
	ordinary  = []policy.Policy{daily, login}
)

type nodes = []*testcluster.Node

// form starts one node in each of the given zones and waits until all nodes
// are a cluster.
func (c *trial) form(zones ...string) {
	c.t.Helper()
	if len(zones) == 0 {
		return
	}
	for _, zone := range zones {
		c.Start(c.FreshName(), testcluster.NodeOptions{Zone: zone})
	}
	c.Await(time.Minute, "the cluster to form", func() bool { return c.Agree() && c.Connected() })
	time.Sleep(2 * time.Second)
}

func (c *trial) named(names ...string) (found nodes) {
	for _, name := range names {
		found = append(found, c.Node(name))
	}
	return found
}

// keys returns n keys that have never been used.
func (c *trial) keys(n int) []string {
	keys := make([]string, n)
	for i := range keys {
		c.keysMade++
		keys[i] = fmt.Sprint("user-", c.keysMade)
	}
	return keys
}

// keysOf returns n unused keys that belong to the given owners.
func (c *trial) keysOf(p policy.Policy, n int, owners ...string) (keys []string) {
	c.t.Helper()
	for tries := 0; len(keys) < n; tries++ {
		if tries > 100*n {
			c.t.Fatalf("%v own too few keys", owners)
		}
		if key := c.keys(1)[0]; slices.Contains(owners, c.ownerOf(p, key)) {
			keys = append(keys, key)
		}
	}
	return keys
}

func (c *trial) ownerOf(p policy.Policy, key string) string {
	c.t.Helper()
	owner, err := c.Nodes()[0].OwnerOf(p.Name, key)
	if err != nil {
		c.t.Fatal(err)
	}
	return owner
}

// tally counts answers. An answer with an error is also admitted or denied,
// by the policy's failure mode.
type tally struct {
	calls, admitted, denied, errors int
	shared                          int // the answers that came from a share
	slowest                         time.Duration
}

func (a *tally) add(b tally) {
	a.calls += b.calls
	a.admitted += b.admitted
	a.denied += b.denied
	a.errors += b.errors
	a.shared += b.shared
	a.slowest = max(a.slowest, b.slowest)
}

// ask checks each key once, through the nodes in turn, spread evenly over the
// given time. Calls do not wait for each other.
func (c *trial) ask(via nodes, p policy.Policy, keys []string, cost int64, over time.Duration) (total tally) {
	var mu sync.Mutex
	var calls sync.WaitGroup
	for i, key := range keys {
		calls.Go(func() {
			began := time.Now()
			d, err := via[i%len(via)].AllowN(c.t.Context(), p.Name, key, cost)
			mu.Lock()
			defer mu.Unlock()
			total.calls++
			total.slowest = max(total.slowest, time.Since(began))
			if d.Source == limiter.SourceShare {
				total.shared++
			}
			if d.Allowed {
				total.admitted++
			} else {
				total.denied++
			}
			if err != nil {
				total.errors++
			}
		})
		time.Sleep(over / time.Duration(len(keys)))
	}
	calls.Wait()
	return total
}

// spend returns n new keys that have each used cost, a second ago.
func (c *trial) spend(p policy.Policy, n int, cost int64) []string {
	c.t.Helper()
	return c.spendOn(p, c.keys(n), cost)
}

func (c *trial) spendOn(p policy.Policy, keys []string, cost int64) []string {
	c.t.Helper()
	if got := c.ask(c.Nodes(), p, keys, cost, 0); got.denied > 0 || got.errors > 0 {
		c.t.Fatalf("spending on a healthy cluster: %+v", got)
	}
	time.Sleep(time.Second)
	return keys
}

// spendShares returns n of the candidates, for each of which a node has admitted a call from its share.
func (c *trial) spendShares(via string, p policy.Policy, candidates []string, n int) (spent []string) {
	c.t.Helper()
	for _, key := range candidates {
		got := c.ask(c.named(via), p, []string{key}, 1, 0)
		if got.admitted == 1 && got.shared == 1 {
			spent = append(spent, key)
		}
		if len(spent) == n {
			return spent
		}
	}
	c.t.Fatalf("the share of %s admitted only %d of %d first calls", via, len(spent), len(candidates))
	return nil
}

// logins lets new users log in, 50 a second, through all running nodes.
func (c *trial) logins(over time.Duration) tally {
	return c.ask(c.Nodes(), login, c.keys(int(50*over.Seconds())), 1, over)
}

// exhaust checks each key through the nodes in turn until all of them deny
// it, and returns how often each key was admitted.
func (c *trial) exhaust(via nodes, p policy.Policy, keys []string) []int {
	admitted := make([]int, len(keys))
	var calls sync.WaitGroup
	for k, key := range keys {
		calls.Go(func() {
			for i, denials := 0, 0; denials < len(via) && admitted[k] < 4*limit; i++ {
				denials++
				if d, _ := via[i%len(via)].Allow(c.t.Context(), p.Name, key); d.Allowed {
					admitted[k]++
					denials = 0
				}
			}
		})
	}
	calls.Wait()
	return admitted
}

// allowance is the least and the most that new keys were admitted.
type allowance struct{ least, most int }

func (a allowance) whole() bool { return a == allowance{limit, limit} }

func (a allowance) String() string {
	return fmt.Sprintf("fresh keys get %d to %d of %d", a.least, a.most, limit)
}

// allowance measures what n new keys get through all running nodes.
func (c *trial) allowance(n int) allowance {
	admitted := c.exhaust(c.Nodes(), daily, c.keys(n))
	return allowance{slices.Min(admitted), slices.Max(admitted)}
}

// requireWhole requires that new keys get exactly their limit at the given
// time from now. It samples until then, to report when they first did.
func (c *trial) requireWhole(within time.Duration, after string) {
	c.t.Helper()
	start := time.Now()
	first := "no earlier sample was whole"
	for time.Since(start) < within-2*time.Second {
		time.Sleep(2 * time.Second)
		if c.allowance(8).whole() {
			first = fmt.Sprint("a sample was whole after ", time.Since(start))
			break
		}
	}
	time.Sleep(within - time.Since(start))
	got := c.allowance(40)
	c.require(got.whole(), "%v after %s, %v, want all (%s)", within, after, got, first)
}

// requireCounts requires that keys that have used so much have neither got it
// back nor lost the rest. It uses up the rest.
func (c *trial) requireCounts(p policy.Policy, keys []string, used int64) {
	c.t.Helper()
	over := c.ask(c.Nodes(), p, keys, limit-used+1, 0)
	c.require(over.admitted == 0, "%d of %d keys were admitted beyond their limit, want 0", over.admitted, over.calls)
	rest := c.ask(c.Nodes(), p, keys, limit-used, 0)
	lost := max(rest.denied-over.admitted, 0)
	c.require(lost == 0, "%d of %d keys were denied what they had left, want 0", lost, rest.calls)
}

// requireSpent requires that keys that have used their limit are denied.
func (c *trial) requireSpent(p policy.Policy, keys []string) {
	c.t.Helper()
	got := c.ask(c.Nodes(), p, keys, 1, 0)
	c.require(got.admitted == 0, "%d of %d spent keys were admitted again, want 0", got.admitted, got.calls)
}

// requireFirstCalls requires that no new user was denied.
func (c *trial) requireFirstCalls(got tally, when string) {
	c.t.Helper()
	c.require(got.denied == 0, "%s, %d of %d first calls were denied (%.1f%%), want 0", when, got.denied, got.calls, percent(got.denied, got.calls))
}

// requireShares requires that a fault made shares decide at least so many calls.
func (c *trial) requireShares(got tally, least int) {
	c.t.Helper()
	c.require(got.shared >= least, "shares decided %d of %d calls, want at least %d", got.shared, got.calls, least)
}

// requireDelay requires that a fault made some call wait at least so long.
func (c *trial) requireDelay(got tally, least time.Duration) {
	c.t.Helper()
	c.require(got.slowest >= least, "the slowest call took %v, want at least %v", got.slowest, least)
}

func percent(part, all int) float64 { return 100 * float64(part) / float64(all) }
