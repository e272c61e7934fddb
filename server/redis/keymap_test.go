package redis

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/node"
	"github.com/murmurate/murmurate/internal/node/decide"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/limiter/keyspace"
	"github.com/murmurate/murmurate/testcluster"
)

func newMap(n *murmurate.Node, oneOwner ...int) *keyMap {
	return newKeyMap(keyMapOptions{Engine: (*node.Node)(n).Engine(), OneOwner: oneOwner, MaxLife: time.Hour.Milliseconds})
}

// startMoving tells m of a member whose counters may be in their old places for another hour.
func startMoving(m *keyMap) {
	now := func() int64 { return time.Now().UnixMilli() }
	upgraded := decide.NewKeyLayout(decide.KeyLayoutOptions{Until: now() + time.Hour.Milliseconds(), Now: now})
	m.layout.Exchange(map[string]string{"upgraded": upgraded.Exchange(nil)})
}

func TestSubjects(t *testing.T) {
	testcluster.Lone(t, func(t *testing.T, n *murmurate.Node) {
		m := newMap(n, 15)
		for key, tag := range map[string]string{
			"": "", "a": "a", "{a}": "a", "x{a}y": "a", "{a}{b}": "a", "{{a}}": "{a", "}{a}": "a", "{\xff\x00}": "\xff\x00",
			"{}": "{}", "{}{a}": "{}{a}", "{a": "{a", "a}": "a}", "}a{": "}a{",
		} {
			want := limiter.Subject{Hi: m.engine.Key(decide.NamespaceOf("redis/3"), key).Hi, Lo: m.engine.Key(decide.NamespaceOf("redis/3"), tag).Lo}
			if got := m.Subject(t.Context(), 3, key); got != want {
				t.Errorf("%q is not placed by %q", key, tag)
			}
			if got, other := m.Subject(t.Context(), 15, key), m.Subject(t.Context(), 15, "other"); got.Lo != other.Lo || got == other {
				t.Errorf("with one owner, %q is %v and another key %v", key, got, other)
			}
		}

		synctest.Wait() // the count includes other goroutines, and the node's allocate as they start
		if allocs := testing.AllocsPerRun(10, func() { m.Subject(t.Context(), 0, "{a}b") }); allocs != 0 {
			t.Errorf("%v allocations", allocs)
		}
	})
}

func TestUpgradeMovesCounters(t *testing.T) {
	testcluster.Lone(t, func(t *testing.T, n *murmurate.Node) {
		ctx := t.Context()
		m := newMap(n, 1)
		cases := []struct {
			database int
			key      string
			// stray was counted at the new subject, by a node that knew of no old counters.
			value, stray, want, ttl int64
		}{
			{0, "{a}expires", 7, 0, 7, 60_000},
			{0, "{a}negative", -7, 0, -7, keyspace.NoExpiry},
			{0, "{a}lower stray", 7, 2, 7, 60_000},
			{0, "{a}higher stray", 7, 9, 9, keyspace.NoExpiry},
			{1, "one owner", 7, 0, 7, 60_000},
		}
		for _, c := range cases {
			if c.stray != 0 {
				testkit.Value(m.count(ctx, m.Subject(ctx, c.database, c.key), keyspace.CounterOp{Kind: keyspace.OpSet, Value: c.stray}))
			}
		}
		for _, c := range cases {
			subject := m.engine.Key(m.namespaces[c.database], c.key) // where release 0.2 has it
			set := keyspace.CounterOp{Kind: keyspace.OpSet, Value: c.value}
			if c.ttl > 0 {
				set.Expiry = keyspace.Expiry{When: keyspace.ExpireAfter, Millis: c.ttl + 1000}
			}
			testkit.Value(m.count(ctx, subject, set))
		}
		startMoving(m)
		time.Sleep(time.Second)
		for _, c := range cases {
			do := func(kind keyspace.OpKind) keyspace.CounterResult {
				return testkit.Value(m.count(ctx, m.Subject(ctx, c.database, c.key), keyspace.CounterOp{Kind: kind}))
			}
			if got := do(keyspace.OpGet); got.Value != c.want || got.TTL != c.ttl {
				t.Errorf("%s is %+v, want %d with TTL %d", c.key, got, c.want, c.ttl)
			}
			do(keyspace.OpDelete)
			if do(keyspace.OpGet).Existed {
				t.Errorf("%s came back after it was deleted", c.key)
			}
		}
	})
}

// Only one node knows of the old counters. The others learn of them by gossip, even after it has gone.
func TestParallelMovesAreExact(t *testing.T) {
	testcluster.Run(t, 1, func(t *testing.T, c *testcluster.Cluster) {
		ctx := t.Context()
		first := newMap(c.Node("n1").Node)
		steps := map[string]int64{"{a}up": 1, "{b}up": 3, "{c}down": -1, "{d}down": -3}
		for key := range steps {
			testkit.Value(first.count(ctx, first.engine.Key(decide.NamespaceOf("redis/0"), key), keyspace.CounterOp{Kind: keyspace.OpSet, Value: 1000}))
		}
		startMoving(first)
		var maps []*keyMap
		for _, name := range []string{"n2", "n3", "n4"} {
			maps = append(maps, newMap(c.Start(name, testcluster.NodeOptions{}).Node))
		}
		c.Await(time.Minute, "the nodes to join", c.Agree)
		c.Stop("n1")
		time.Sleep(10 * time.Second)
		c.Delay(time.Millisecond, 3*time.Millisecond)

		for key, step := range steps {
			var callers sync.WaitGroup
			for i := range 30 {
				m := maps[i%3]
				callers.Go(func() {
					time.Sleep(time.Duration(i) * time.Millisecond / 2)
					testkit.Value(m.count(ctx, m.Subject(ctx, 0, key), keyspace.CounterOp{Kind: keyspace.OpAdd, Value: step}))
				})
			}
			callers.Wait()
			if got := testkit.Value(maps[0].count(ctx, maps[0].Subject(ctx, 0, key), keyspace.CounterOp{})); got.Value != 1000+30*step {
				t.Errorf("%s is %d, want %d", key, got.Value, 1000+30*step)
			}
		}
	})
}
