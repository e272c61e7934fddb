package acceptance

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
)

// Trial is one test's cluster, with the calls that the test sends to it.
type Trial struct {
	Cluster
	t        *testing.T
	tuning   Tuning
	keysMade int
}

// NewTrial returns a trial that reports to t.
func NewTrial(t *testing.T, c Cluster, tuning Tuning) *Trial {
	return &Trial{Cluster: c, t: t, tuning: tuning}
}

// AllBut returns the running nodes, except those with the given names.
func (c *Trial) AllBut(names ...string) (nodes []Node) {
	for _, name := range c.Running() {
		if !slices.Contains(names, name) {
			nodes = append(nodes, c.Node(name))
		}
	}
	return nodes
}

// All returns the running nodes.
func (c *Trial) All() []Node { return c.AllBut() }

// FreshKeys returns n keys that have never been used.
func (c *Trial) FreshKeys(n int) []string {
	keys := make([]string, n)
	for i := range keys {
		c.keysMade++
		keys[i] = fmt.Sprint("user-", c.keysMade)
	}
	return keys
}

// KeysOf returns n unused keys that belong to the given owners.
func (c *Trial) KeysOf(p policy.Policy, n int, owners ...string) (keys []string) {
	c.t.Helper()
	first := c.All()[0]
	for tries := 0; len(keys) < n; tries++ {
		if tries > 100*n {
			c.t.Fatalf("%v own too few keys", owners)
		}
		key := c.FreshKeys(1)[0]
		if slices.Contains(owners, first.OwnerOf(p.Name, key)) {
			keys = append(keys, key)
		}
	}
	return keys
}

// Ask checks each key once, through the nodes in turn. See [Cluster.Pace] for over.
func (c *Trial) Ask(via []Node, p policy.Policy, keys []string, cost int64, over time.Duration) (total Tally) {
	var mu sync.Mutex
	c.Pace(len(keys), over, func(i int) {
		a := via[i%len(via)].Check(p.Name, keys[i], cost)
		mu.Lock()
		defer mu.Unlock()
		total.Count(a)
	})
	return total
}

// Logins lets new users log in, 50 a second, through all running nodes.
func (c *Trial) Logins(over time.Duration) Tally {
	return c.Ask(c.All(), Login, c.FreshKeys(int(50*over.Seconds())), 1, over)
}

// Spend returns n new keys that have each used cost, a second ago.
func (c *Trial) Spend(p policy.Policy, n int, cost int64) []string {
	c.t.Helper()
	return c.SpendOn(p, c.FreshKeys(n), cost)
}

// SpendOn is like Spend for the given unused keys. With [Tuning.SpendRetries], the cost must be
// over half the limit, so that a repeated check cannot be charged twice.
func (c *Trial) SpendOn(p policy.Policy, keys []string, cost int64) []string {
	c.t.Helper()
	via := c.All()
	answers := make([]Answer, len(keys))
	spend := func(i int) { answers[i] = via[i%len(via)].Check(p.Name, keys[i], cost) }
	charged := func(i int) bool { return answers[i].Exact && answers[i].Remaining == p.Limits[0].Count-cost }
	c.Pace(len(keys), 0, spend)
	for i, a := range answers {
		if a.Allowed && !a.Failed && charged(i) {
			continue
		}
		if !c.tuning.SpendRetries {
			c.t.Fatalf("spending %d of %s on a healthy cluster: %+v", cost, keys[i], a)
		}
		testkit.Eventually(c.t, "a key to be spent", func() bool {
			spend(i)
			return charged(i)
		})
	}
	time.Sleep(time.Second)
	return keys
}

// Exhaust checks each key through the nodes in turn until all of them deny it. It returns how
// often each key was admitted.
func (c *Trial) Exhaust(via []Node, p policy.Policy, keys []string) []int {
	admitted := make([]int, len(keys))
	c.Pace(len(keys), 0, func(k int) {
		for i, denials := 0, 0; denials < len(via) && admitted[k] < 4*Limit; i++ {
			denials++
			if via[i%len(via)].Check(p.Name, keys[k], 1).Allowed {
				admitted[k]++
				denials = 0
			}
		}
	})
	return admitted
}

// Allowance is the least and the most that new keys were admitted.
type Allowance struct{ Least, Most int }

func (a Allowance) whole() bool { return a == Allowance{Limit, Limit} }

func (a Allowance) String() string {
	return fmt.Sprintf("fresh keys get %d to %d of %d", a.Least, a.Most, Limit)
}

// Allowance measures what n new keys get of [Daily] through all running nodes.
func (c *Trial) Allowance(n int) Allowance {
	admitted := c.Exhaust(c.All(), Daily, c.FreshKeys(n))
	return Allowance{slices.Min(admitted), slices.Max(admitted)}
}
