package redis

import (
	"crypto/sha1"
	"fmt"
	"runtime"
	"runtime/metrics"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/node"
	"github.com/murmurate/murmurate/testcluster"
)

func sha(source string) string { return fmt.Sprintf("%x", sha1.Sum([]byte(source))) }

// large returns a different source of 32 KB for each i.
func large(i int) string { return fmt.Sprint("return ", i, " --", strings.Repeat("x", 32_000)) }

func serveScripts(n *testcluster.Node) *scriptCache {
	c := newScriptCache()
	c.Serve((*node.Node)(n.Node).Calls())
	return c
}

func TestAdd(t *testing.T) {
	c := newScriptCache()
	first, _ := c.Add("return 1")
	if again, _ := c.Add("return 1"); first == nil || again != first || c.Get(sha("return 1")) != first {
		t.Error("the script was not cached")
	}
	if s, f := c.Load(t.Context(), "return ("); s != nil || f == "" || c.Find(t.Context(), sha("return (")) != nil {
		t.Errorf("a syntax error gives %v, %q", s, f)
	}
}

func TestOneOffScriptsDisplaceOnlyEachOther(t *testing.T) {
	c := newScriptCache()
	c.Load(t.Context(), "return 'loaded'")
	c.Add("return 'found'")
	c.Find(t.Context(), sha("return 'found'"))
	for range 10 {
		c.Add("return 'repeated'")
	}
	for i := range 600 {
		for range 3 { // by the listener, and by two runs at the owner
			c.Add(large(i))
		}
	}
	for _, source := range []string{"return 'loaded'", "return 'found'", "return 'repeated'", large(599)} {
		if c.Get(sha(source)) == nil {
			t.Errorf("%.20s was dropped", source)
		}
	}
	if n := len(c.bySource); n*32_000 > 5<<20 {
		t.Errorf("%d scripts remain", n)
	}
}

func TestLoadedScriptsAreBounded(t *testing.T) {
	c := newScriptCache()
	c.Load(t.Context(), "return 1")
	for i := range 1000 {
		c.Load(t.Context(), large(i))
		if i%50 == 0 && c.Get(sha("return 1")) == nil {
			t.Fatalf("a script in use was dropped after %d others", i)
		}
	}
	if n := len(c.bySource); n*32_000 > 16<<20 || len(c.bySHA) != n {
		t.Errorf("%d sources and %d SHAs remain", n, len(c.bySHA))
	}
}

func TestMembersShareScripts(t *testing.T) {
	testcluster.Run(t, 3, func(t *testing.T, c *testcluster.Cluster) {
		ctx := t.Context()
		a := serveScripts(c.Node("n1"))
		b := serveScripts(c.Node("n2")) // n3 has no cache, like a node without a Redis listener
		client := serveScripts(c.Start("client", testcluster.NodeOptions{Role: cluster.RoleClient}))
		time.Sleep(5 * time.Second)
		a.Load(ctx, large(1))
		a.Add("")
		for i, other := range []*scriptCache{b, client} {
			if other.Get(sha(large(1))) == nil || other.Get(sha("")) != nil || other.Find(ctx, sha("")) == nil {
				t.Errorf("member %d must be sent the loaded script, and find the other", i)
			}
		}
		b.Flush(ctx)
		if client.Find(ctx, sha(large(1))) != nil {
			t.Error("a script survived the flush")
		}
		a.Load(ctx, large(1))
		if b.Get(sha(large(1))) == nil {
			t.Error("a script was not sent again after the flush")
		}
	})
}

func TestUnusedScriptSurvivesRollingRestart(t *testing.T) {
	testcluster.Run(t, 2, func(t *testing.T, c *testcluster.Cluster) {
		serveScripts(c.Node("n2"))
		serveScripts(c.Node("n1")).Load(t.Context(), "return 1")
		for _, name := range []string{"n1", "n2", "n1"} {
			c.Stop(name)
			cache := serveScripts(c.Restart(name))
			c.Await(time.Minute, "the node to be ready", c.Agree)
			if cache.Get(sha("return 1")) == nil {
				t.Fatalf("%s is ready without the script", name)
			}
		}
	})
}

func TestHungMemberAndUnknownScriptsCostLittle(t *testing.T) {
	testcluster.Run(t, 3, func(t *testing.T, c *testcluster.Cluster) {
		ctx := t.Context()
		a := serveScripts(c.Node("n1"))
		b := serveScripts(c.Node("n3"))
		time.Sleep(time.Second)
		c.Delay(time.Millisecond, 0)
		c.Pause("n2")
		defer c.Resume("n2")
		within := func(limit time.Duration, what string, call func(i int) bool) {
			began := time.Now()
			for i := range 5000 {
				if !call(i) {
					t.Fatalf("%s: wrong result of call %d", what, i)
				}
			}
			if took := time.Since(began); took > limit {
				t.Errorf("%s took %v of virtual time, want at most %v", what, took, limit)
			}
		}
		b.Add("return 1")
		within(5*time.Millisecond, "finds", func(int) bool { return a.Find(ctx, sha("return 1")) != nil })
		within(100*time.Millisecond, "loads", func(int) bool { _, f := b.Load(ctx, "return 2"); return f == "" })
		within(500*time.Millisecond, "unknown SHAs", func(i int) bool {
			return a.Find(ctx, sha(fmt.Sprint(i))) == nil && a.Find(ctx, sha("return 2")) != nil
		})
		time.Sleep(3 * time.Second)
		b.Add("return 3")
		within(5*time.Millisecond, "later finds", func(int) bool { return a.Find(ctx, sha("return 3")) != nil })
	})
}

func TestManyLargeScriptsAtOnceTakeLittleMemory(t *testing.T) {
	liveBytes := func() int64 {
		live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
		metrics.Read(live)
		return int64(live[0].Value.Uint64())
	}
	runtime.GC()
	c := newScriptCache()
	before := liveBytes()
	body := "local a, f = 1 " + strings.Repeat("f = function() return a+a+a+a+a+a+a+a+a+a+a+a end ", 990)
	samples := make([]int64, 12)
	var all sync.WaitGroup
	for i := range samples {
		all.Go(func() {
			if _, f := c.Add(fmt.Sprint(body, "return ", i)); f != "" {
				t.Error(f)
			}
			samples[i] = liveBytes()
		})
	}
	all.Wait()
	peak := (slices.Max(samples) - before) >> 20
	t.Logf("%d MiB", peak)
	if peak > 64 {
		t.Error("want at most 64 MiB")
	}
}
