package redis

import (
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/redistest"
	"github.com/murmurate/murmurate/internal/testkit/testnode"
	"github.com/murmurate/murmurate/testcluster"
)

// serveAll starts a server on each node.
func serveAll(t *testing.T, c *testcluster.Cluster) (listeners []*pipes) {
	for _, n := range c.Nodes() {
		l := newPipes()
		serve(t, n.Node, l, Options{})
		listeners = append(listeners, l)
	}
	return listeners
}

func TestWatchAndFlushFollowRedis(t *testing.T) {
	l := testkit.Listen(t)
	serve(t, testnode.Start(t, murmurate.Options{}), l, Options{})
	ours := dial(t, l.Addr().String())
	theirs := dial(t, redistest.Start(t))
	for _, before := range []string{"ping", "set k 5", "set k text", "zadd k 1 a", "set k text; del k"} {
		for _, between := range []string{
			"get k; ttl k; zcard k", "incr k", "incr k | decr k", "set k 7 | del k", "set k x | del k", "del k", "expire k 100",
			"zadd k 2 b | zrem k b", "incr {k}other", "watch {k}other k; incr {k}other", "set k 7; watch k", "set k 7; unwatch",
			"set k 7; exec", "set k 7; multi; discard", "set k 7; reset", "flushdb", "select 1; incr k; flushdb async; select 0",
		} {
			for _, queued := range []string{"", "unwatch; incr {k}n; set k 9;", "watch other; incr {k}n;"} {
				commands := fmt.Sprintf("del k {k}n; %s; watch k; %s; multi; %s exec; mget k {k}n; multi; exec", before, between, queued)
				// Pipelined writes can be one step, and then change nothing if they cancel out.
				for pipeline := range strings.SplitSeq(commands, "|") {
					ours.expect(pipeline, theirs.do(pipeline))
				}
			}
		}
	}
	const others = "flushall now; flushdb sync sync; command getkeys mset a 1 b 2; command getkeys eval_ro x 1 a b; " +
		"command getkeys watch a b; command getkeys ping a; command getkeys get a b; command getkeys none a"
	ours.expect(others, theirs.do(others))
}

func TestExecAbortsAfterARefusedWatch(t *testing.T) {
	bubble(t, Options{}, func(t *testing.T, _ *Server, _ *pipes, p *peer) {
		for _, commands := range []string{
			"watch k other; multi", "watch k; watch other; watch k; multi", "watch; multi", "multi; watch",
			"watch" + numbered(" {k}#", maxWatched+1) + "; multi", "watch k; multi; incr other", "multi; flushall",
		} {
			p.do(commands + "; incr k")
			if got := p.do("exec"); !strings.HasPrefix(got, "-EXECABORT") {
				t.Errorf("%.50s: EXEC replies %s", commands, got)
			}
			p.expect("multi; exists k other; exec", "+OK; +QUEUED; *1 :0")
		}
	})
}

func TestWatchAcrossDatabasesNamesSelect(t *testing.T) {
	bubble(t, Options{}, func(_ *testing.T, _ *Server, _ *pipes, p *peer) {
		for _, commands := range []string{"select 5; multi; incr k", "multi; select 5; incr k", "select 5; multi; zadd k 1 a"} {
			p.do("select 0; watch k; " + commands)
			p.expect("exec", "-"+string(discarded(errOtherDatabase)))
		}
		p.expect("watch k; select 0; watch k; unwatch", "+OK; +OK; -"+string(errOtherDatabase)+"; +OK")
		p.expect("select 5; watch k; select 0; multi; select 5; incr k; exec", "+OK; +OK; +OK; +OK; +QUEUED; +QUEUED; *2 +OK :1")
	})
}

func TestWatchedKeyExpires(t *testing.T) {
	bubble(t, Options{}, func(_ *testing.T, _ *Server, _ *pipes, p *peer) {
		p.do("hello 3; set k 1 ex 1; watch k")
		time.Sleep(time.Second)
		p.expect("multi; incr k; exec", "+OK; +QUEUED; _")
		p.expect("watch k; multi; incr k; exec", "+OK; +OK; +QUEUED; *1 :1")
	})
}

func TestDrainWaitsBrieflyForAWatch(t *testing.T) {
	bubble(t, Options{}, func(_ *testing.T, s *Server, l *pipes, p *peer) {
		idle := l.dial(p.t)
		idle.expect("watch k", "+OK")
		p.expect("watch k", "+OK")
		s.Drain()
		time.Sleep(time.Second)
		p.expect("multi; incr k; exec", "+OK; +QUEUED; *1 :1")
		p.expectNext("EOF")
		idle.expectNext("EOF")
	})
}

// takeWatched admits a call if the count of key is below limit, and retries after a conflict.
func takeWatched(p *peer, key string, limit int) (admitted bool, conflicts int64) {
	for ; ; conflicts++ {
		count, _ := strconv.Atoi(strings.TrimPrefix(p.do("watch "+key+"; get "+key), "+OK; $"))
		if count >= limit {
			p.do("unwatch")
			return false, conflicts
		}
		time.Sleep(time.Millisecond)
		if got := p.do(fmt.Sprintf("multi; set %s %d; exec", key, count+1)); got != "+OK; +QUEUED; *-1" {
			return got == "+OK; +QUEUED; *1 +OK", conflicts
		}
	}
}

func TestWatchIsExactOnThreeNodes(t *testing.T) {
	t.Parallel()
	testcluster.Run(t, 3, func(t *testing.T, c *testcluster.Cluster) {
		listeners := serveAll(t, c)
		var admitted, conflicts atomic.Int64
		var clients sync.WaitGroup
		for i := range 15 {
			p := listeners[i%3].dial(t)
			clients.Go(func() {
				for range 10 {
					ok, n := takeWatched(p, "k", 50)
					conflicts.Add(n)
					if ok {
						admitted.Add(1)
					}
				}
			})
		}
		clients.Wait()
		if admitted.Load() != 50 || conflicts.Load() == 0 {
			t.Errorf("admitted %d of 50, with %d conflicts", admitted.Load(), conflicts.Load())
		}
	})
}

func TestWatchOutlastsItsOwner(t *testing.T) {
	t.Parallel()
	testcluster.Run(t, 3, func(t *testing.T, c *testcluster.Cluster) {
		l := serveAll(t, c)[0]
		var changed, unchanged []*peer
		for i := range 30 {
			changed = append(changed, l.dial(t))
			unchanged = append(unchanged, l.dial(t))
			changed[i].do(fmt.Sprintf("watch k%d; incr k%[1]d", i))
			changed[i].do(fmt.Sprintf("del k%d; multi; incr k%[1]d", i))
			unchanged[i].do(fmt.Sprintf("watch k%d; multi; incr k%[1]d", i))
		}
		time.Sleep(time.Second)
		c.Kill("n3")
		for i := range changed {
			changed[i].expect("exec", "*-1")
			unchanged[i].expect("exec", "*1 :1")
		}
	})
}

func TestReadFromACopyAbortsTheOwnersTransaction(t *testing.T) {
	t.Parallel()
	testcluster.Run(t, 1, func(t *testing.T, c *testcluster.Cluster) {
		client := c.Start("client", testcluster.NodeOptions{Role: cluster.RoleClient})
		c.Await(patience, "the nodes agree", func() bool { return c.Agree() && c.Connected() })
		l := newPipes()
		serve(t, client.Node, l, Options{})
		p := l.dial(t)
		p.expect("set k 49; watch k", "+OK; +OK")

		c.Cut([]string{"client"}, []string{"n1"})
		p.expect("get k", "nil")
		if admitted, _ := takeWatched(l.dial(t), "other", 1); !admitted {
			t.Error("a transaction that sees only the copy has failed")
		}
		c.Heal()
		c.Await(patience, "the owner answers", func() bool { return p.do("get k") == "$49" })
		p.expect("multi; set k 1; exec; get k", "+OK; +QUEUED; *-1; $49")
	})
}
