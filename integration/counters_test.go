package integration

import (
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/integration/internal/recovery"
	"github.com/murmurate/murmurate/internal/node"

	"github.com/murmurate/murmurate/internal/node/decide"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/limiter/keyspace"
	"github.com/murmurate/murmurate/testcluster"
)

var (
	opIncr = keyspace.CounterOp{Kind: keyspace.OpAdd, Value: 1}
	opGet  = keyspace.CounterOp{Kind: keyspace.OpGet}
	opHour = keyspace.CounterOp{Kind: keyspace.OpExpire, Expiry: keyspace.Expiry{When: keyspace.ExpireAfter, Millis: 3_600_000}}
)

// counterOf returns the key of a plain counter that the given node owns.
func counterOf(n *testcluster.Node, owner string) limiter.Subject {
	for i := 0; ; i++ {
		if key := counterKey(n, i); (*node.Node)(n.Node).Parts().Members.View().OwnerID(key) == owner {
			return key
		}
	}
}

func counterKey(n *testcluster.Node, i int) limiter.Subject {
	return (*node.Node)(n.Node).Engine().Key(decide.NamespaceOf("test"), fmt.Sprint(i))
}

func runOp(t *testing.T, n *testcluster.Node, key limiter.Subject, op keyspace.CounterOp) decide.Command {
	t.Helper()
	commands := []decide.Command{{Key: key, CounterOp: op}}
	(*node.Node)(n.Node).Engine().Count(t.Context(), limiter.OriginRedis, new(decide.Pass), commands)
	if commands[0].Err != nil {
		t.Errorf("%+v at %s: %v", op, n.Name(), commands[0].Err)
	}
	return commands[0]
}

// classic increments a counter, and sets its expiry if it is new.
func classic(t *testing.T, n *testcluster.Node, key limiter.Subject) int64 {
	t.Helper()
	value := runOp(t, n, key, opIncr).Result.Value
	if value == 1 {
		runOp(t, n, key, opHour)
	}
	return value
}

func wantCount(t *testing.T, c *testcluster.Cluster, key limiter.Subject, want int64) {
	t.Helper()
	for _, n := range c.Nodes() {
		if got := runOp(t, n, key, opGet); got.Result.Value != want || got.Result.TTL <= 0 || !got.Source.Whole() {
			t.Errorf("%s reads %+v from the %v, want %d with an expiry", n.Name(), got.Result, got.Source, want)
		}
	}
}

func TestCommandsOnOneKeyRunInOrder(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	testcluster.Run(t, 3, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Node("n1")
		for _, keys := range []int{1, 7, 300} {
			commands := make([]decide.Command, 1000)
			for i := range commands {
				commands[i] = decide.Command{Key: counterKey(n, 1000*keys+i%keys), CounterOp: opIncr}
			}
			(*node.Node)(n.Node).Engine().Count(t.Context(), limiter.OriginRedis, new(decide.Pass), commands)
			for i, got := range commands {
				if got.Err != nil || got.Result.Value != int64(i/keys+1) {
					t.Fatalf("%d keys, command %d: %+v", keys, i, got)
				}
			}
		}
	})
}

func TestCountersAreExactInARollingRestart(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	testcluster.Run(t, 3, func(t *testing.T, c *testcluster.Cluster) {
		const keys = 12
		at := c.Start("n4", testcluster.NodeOptions{})
		stop := make(chan struct{})
		var (
			load   sync.WaitGroup
			rounds int64
		)
		load.Go(func() {
			for ; ; rounds++ {
				select {
				case <-stop:
					return
				case <-time.After(10 * time.Millisecond):
				}
				for i := range keys {
					if got := classic(t, at, counterKey(at, i)); got != rounds+1 {
						t.Errorf("round %d: key %d is at %d", rounds, i, got)
						return
					}
				}
			}
		})
		for _, name := range []string{"n1", "n2", "n3"} {
			c.Stop(name)
			c.Restart(name)
			time.Sleep(time.Second)
		}
		close(stop)
		load.Wait()
		for i := range keys {
			wantCount(t, c, counterKey(at, i), rounds)
		}
	})
}

func TestCounterSurvivesItsOwner(t *testing.T) {
	t.Parallel()
	testcluster.Run(t, 3, func(t *testing.T, c *testcluster.Cluster) {
		key := counterOf(c.Node("n1"), "n3")
		for range 40 {
			classic(t, c.Node("n1"), key)
		}
		time.Sleep(100 * time.Millisecond)
		c.Kill("n3")
		for i := range int64(100) { // through the failover
			if got := classic(t, c.Nodes()[i%2], key); got <= 40+i/2 || got > 41+i {
				t.Errorf("increment %d gave %d", 41+i, got)
			}
			time.Sleep(10 * time.Millisecond)
		}
		time.Sleep(2 * time.Second)
		wantCount(t, c, key, 140)
	})
}

// Each side counts on, and every increment is counted once in the end.
func TestCountersAreReconciledAfterASplit(t *testing.T) {
	t.Parallel()
	testcluster.Run(t, 3, func(t *testing.T, c *testcluster.Cluster) {
		lone := c.Node("n1")
		other := c.Node("n2")
		keys := []limiter.Subject{counterOf(lone, "n1"), counterOf(lone, "n2"), counterOf(lone, "n3")}
		for _, key := range keys {
			classic(t, other, key)
		}
		time.Sleep(time.Second)
		c.Cut([]string{"n1"}, []string{"n2", "n3"})
		time.Sleep(3 * time.Second)
		for _, key := range keys {
			for i := range int64(10) {
				if got := classic(t, lone, key); got != i+1 && got != i+2 { // with or without a replica
					t.Errorf("increment %d of the minority gave %d", i+1, got)
				}
				if got := classic(t, other, key); got != i+2 {
					t.Errorf("increment %d of the majority gave %d", i+1, got)
				}
			}
		}
		c.Heal()
		time.Sleep(15 * time.Second)
		for _, key := range keys {
			wantCount(t, c, key, 21)
		}
	})
}

// A counter without an expiry would deny its client for a day.
func TestAnOutageBetweenIncrementAndExpiry(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	testcluster.RunWith(t, 3, testcluster.Options{NoStandby: true}, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Node("n1")
		key := counterOf(n, "n3")
		runOp(t, n, key, opIncr)
		c.Cut([]string{"n1"}, []string{"n3"})
		time.Sleep(time.Second)
		wantValue(t, "source of the expiry", runOp(t, n, key, opHour).Source, limiter.SourceShare)
		c.Heal()
		time.Sleep(15 * time.Second)
		wantCount(t, c, key, 1)

		runOp(t, n, key, keyspace.CounterOp{Kind: keyspace.OpDelete})
		c.Cut([]string{"n1"}, []string{"n3"})
		time.Sleep(time.Second)
		wantValue(t, "source of the increment", runOp(t, n, key, opIncr).Source, limiter.SourceShare)
		c.Heal()
		for runOp(t, n, key, opGet).Source == limiter.SourceShare {
			time.Sleep(time.Millisecond)
		}
		runOp(t, n, key, opHour)
		time.Sleep(15 * time.Second)
		wantCount(t, c, key, 1)
	})
}

// If every answer comes after the caller's deadline, the nodes still see each other's counts.
func TestCountersWithAlwaysLateOwners(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	testcluster.Run(t, 3, func(t *testing.T, c *testcluster.Cluster) {
		key := counterOf(c.Node("n1"), "n3")
		c.Delay(12*time.Millisecond, 0)
		time.Sleep(time.Second)
		op := keyspace.CounterOp{Kind: keyspace.OpAdd, Value: 1, Flags: keyspace.IfNoExpiry, Expiry: opHour.Expiry}
		for i := range int64(20) {
			commands := []decide.Command{{Key: key, CounterOp: op}}
			began := time.Now()
			(*node.Node)(c.Nodes()[i%2].Node).Engine().Count(t.Context(), limiter.OriginRedis, &decide.Pass{Deadline: began.Add(16 * time.Millisecond)}, commands)
			if got := commands[0]; got.Err != nil || got.Result.Value < i || got.Result.Value > i+1 || time.Since(began) > 16*time.Millisecond {
				t.Errorf("increment %d took %v: %+v", i+1, time.Since(began), got)
			}
			time.Sleep(time.Second)
		}
		wantCount(t, c, key, 20)
	})
}

func TestCountersAreSavedAtAnOrderlyStop(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startSettled(t, 1, testcluster.Options{Disks: true})
		key := counterKey(c.Node("n1"), 0)
		classic(t, c.Node("n1"), key)
		runOp(t, c.Node("n1"), key, keyspace.CounterOp{Kind: keyspace.OpAdd, Value: -8})
		c.Stop("n1")
		time.Sleep(10 * time.Minute)
		n := c.Restart("n1")
		if got := runOp(t, n, key, opGet).Result; got.Value != -7 || got.TTL > 50*60_000 || got.TTL < 49*60_000 {
			t.Errorf("ten minutes after a stop: %+v", got)
		}
	})
}

func TestCountersWaitForAStalledOwner(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	testcluster.Run(t, 3, func(t *testing.T, c *testcluster.Cluster) {
		defer recovery.Require(t, c)
		n := c.Node("n1")
		key := counterOf(n, "n3")
		classic(t, n, key)
		c.Pause("n3")
		resume := time.AfterFunc(150*time.Millisecond, func() { c.Resume("n3") })
		defer resume.Stop()
		if got := runOp(t, n, key, opIncr); got.Result.Value != 2 || got.Source != limiter.SourceOwner {
			t.Errorf("during a short stall: %+v", got)
		}
		time.Sleep(5 * time.Second)
		c.Pause("n3")
		began := time.Now()
		if got := runOp(t, n, key, opIncr); got.Source == limiter.SourceOwner || time.Since(began) > decide.MinCountWait {
			t.Errorf("during a long stall, after %v: %+v", time.Since(began), got)
		}
		c.Resume("n3")
	})
}

// The increment is counted locally and never reaches the owner. The expiry does, at any moment of
// the reconciliation.
func TestAnExpiryOvertakesItsIncrement(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	testcluster.Run(t, 3, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Node("n1")
		key := counterOf(n, "n3")
		c.Delay(time.Millisecond, time.Millisecond)
		for pause := time.Duration(0); pause < 8*time.Millisecond; pause += 250 * time.Microsecond {
			runOp(t, n, key, keyspace.CounterOp{Kind: keyspace.OpDelete})
			(*node.Node)(n.Node).Engine().Count(t.Context(), limiter.OriginRedis, &decide.Pass{Deadline: time.Now()}, []decide.Command{{Key: key, CounterOp: opIncr}})
			time.Sleep(pause)
			runOp(t, n, key, opHour)
			time.Sleep(500 * time.Millisecond)
			wantCount(t, c, key, 1)
		}
	})
}
