package integration

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// sixtyAnHour has a policy for each rate algorithm, named after it.
func sixtyAnHour() (all []policy.Policy) {
	for _, a := range []limiter.Algorithm{
		limiter.TokenBucket, limiter.LeakyBucket, limiter.FixedWindow, limiter.SlidingWindow, limiter.SlidingLog, limiter.Quota,
	} {
		l := limiter.Limit{Name: "hour", Algorithm: a, Count: 60, Period: time.Hour, InMemory: true}
		if a == limiter.LeakyBucket {
			l.Burst = 59
		}
		all = append(all, policy.Policy{Name: a.String(), Limits: []limiter.Limit{l}})
	}
	return all
}

func spendUnits(t *testing.T, n *murmurate.Node, name, key string, units int64) {
	t.Helper()
	if d, err := n.AllowN(t.Context(), name, key, units); err != nil || !d.Allowed {
		t.Fatalf("%s: %+v, %v", name, d, err)
	}
}

func wantUnits(t *testing.T, n *murmurate.Node, name, key string, want int64) {
	t.Helper()
	if d, err := n.Peek(t.Context(), name, key); err != nil || d.Remaining != want {
		t.Errorf("%s of %s has %d left (%v), want %d", name, key, d.Remaining, err, want)
	}
}

func closeNode(t *testing.T, n *murmurate.Node) {
	t.Helper()
	if err := n.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func hasSnapshot(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, "murmurate.snapshot"))
	return err == nil
}

// withRestarts runs test with Options.Alone and with a cluster of one. restart stops the
// node in good order and starts it again after the given time.
func withRestarts(t *testing.T, list []policy.Policy, test func(t *testing.T, n *murmurate.Node, restart func(time.Duration) *murmurate.Node)) {
	t.Run("alone", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			o := murmurate.Options{Alone: true, DataDir: t.TempDir(), Policies: policies(t, list...)}
			n := start(t, o)
			test(t, n, func(down time.Duration) *murmurate.Node {
				closeNode(t, n)
				time.Sleep(down)
				n = start(t, o)
				return n
			})
		})
	})
	t.Run("clustered", func(t *testing.T) {
		testcluster.RunWith(t, 1, testcluster.Options{Disks: true, Policies: list}, func(t *testing.T, c *testcluster.Cluster) {
			test(t, c.Node("n1").Node, func(down time.Duration) *murmurate.Node {
				c.Stop("n1")
				time.Sleep(down)
				return c.Restart("n1").Node
			})
		})
	})
}

func TestDowntimeCountsForSavedCounters(t *testing.T) {
	t.Parallel()
	withRestarts(t, sixtyAnHour(), func(t *testing.T, n *murmurate.Node, restart func(time.Duration) *murmurate.Node) {
		for _, p := range sixtyAnHour() {
			spendUnits(t, n, p.Name, "k", 40)
		}
		for _, step := range []struct {
			down time.Duration
			left [6]int64 // in the order of sixtyAnHour
		}{
			{0, [6]int64{20, 20, 20, 20, 20, 20}},
			{10 * time.Minute, [6]int64{30, 30, 20, 20, 20, 20}},
			{20 * time.Minute, [6]int64{50, 50, 20, 20, 20, 20}},
			{45 * time.Minute, [6]int64{60, 60, 60, 30, 60, 60}},
			{time.Hour, [6]int64{60, 60, 60, 60, 60, 60}},
		} {
			n = restart(step.down)
			for i, p := range sixtyAnHour() {
				wantUnits(t, n, p.Name, "k", step.left[i])
			}
		}
		if n.Keys() != 0 {
			t.Errorf("%d expired counters were restored", n.Keys())
		}
	})
}

func TestCooldownsSlotsAndReceiptsAreSaved(t *testing.T) {
	t.Parallel()
	stored := hourly(10).WithName("stored")
	stored.Durable = true
	list := []policy.Policy{
		{Name: "login", Limits: []limiter.Limit{hourly(1)}, Cooldown: policy.Cooldown{For: 2 * time.Hour}},
		{Name: "jobs", Limits: []limiter.Limit{{Name: "slots", Algorithm: limiter.Concurrency, Count: 3, Period: time.Hour}}},
		{Name: "tokens", Limits: []limiter.Limit{hourly(100)}},
		{Name: "stored", Limits: []limiter.Limit{stored}},
	}
	withRestarts(t, list, func(t *testing.T, n *murmurate.Node, restart func(time.Duration) *murmurate.Node) {
		ctx := t.Context()
		spendUnits(t, n, "login", "k", 1)
		n.Allow(ctx, "login", "k")
		coolsUntil := time.Now().Add(2 * time.Hour)
		var tokens []string
		for _, ttl := range []time.Duration{time.Minute, 20 * time.Minute, time.Hour} {
			g, err := n.Grant(ctx, policy.Request{Policy: "jobs", Key: "k", TTL: ttl})
			if err != nil {
				t.Fatal(err)
			}
			tokens = append(tokens, g.Token)
		}
		estimate := policy.Request{Policy: "tokens", Key: "k", Cost: 30}
		open := estimated(t, n, estimate)
		done := estimated(t, n, estimate)
		settled(t, n, done, 40)
		durable := estimated(t, n, policy.Request{Policy: "stored", Key: "k", Cost: 6})

		n = restart(10 * time.Minute)
		if again, refunded := settled(t, n, done, 40), settled(t, n, open, 5); again != 30 || refunded != 55 {
			t.Errorf("%d left after a repeated settlement and %d after a refund, want 30 and 55", again, refunded)
		}
		settled(t, n, durable, 2)
		wantUnits(t, n, "jobs", "k", 1)
		if _, err := n.Renew(ctx, tokens[0], time.Minute); !errors.Is(err, policy.ErrLapsed) {
			t.Errorf("renewing a slot that lapsed during the downtime: %v", err)
		}
		if released, err := n.Release(ctx, tokens[2]); err != nil || !released {
			t.Errorf("released: %t, %v", released, err)
		}
		wantUnits(t, n, "jobs", "k", 2)

		n = restart(15 * time.Minute)
		wantUnits(t, n, "jobs", "k", 3)
		wantUnits(t, n, "tokens", "k", 55)
		wantUnits(t, n, "stored", "k", 8)

		n = restart(time.Hour)
		if d, err := n.Allow(ctx, "login", "k"); err != nil || d.Allowed || d.RetryAfter != time.Until(coolsUntil) {
			t.Errorf("cool-down: %+v, %v; want a wait of %v", d, err, time.Until(coolsUntil))
		}
	})
}

// A clock that went back gives nothing back, and does not lock a key out for long.
func TestSavedCountersAfterTheClockWentBack(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	const stop = 4000*oneDay + 30*time.Minute
	for _, back := range []time.Duration{time.Second, 20 * time.Minute, 45 * time.Minute, 7*time.Hour + time.Minute, 3650 * oneDay} {
		t.Run(back.String(), func(t *testing.T) {
			o := murmurate.Options{Alone: true, DataDir: t.TempDir(), Policies: policies(t, sixtyAnHour()...)}
			synctest.Test(t, func(t *testing.T) {
				time.Sleep(stop)
				n := start(t, o)
				for _, p := range sixtyAnHour() {
					spendUnits(t, n, p.Name, "k", 60)
				}
			})
			synctest.Test(t, func(t *testing.T) {
				time.Sleep(stop - back)
				n := start(t, o)
				for minute := range int64(300) {
					// What is left by now after a restart without downtime.
					window := min(minute/30, 1) * 60
					log := min(minute/60, 1) * 60
					for i, most := range []int64{minute, minute, window, max(minute-30, 0), log, window} {
						name := sixtyAnHour()[i].Name
						if d, err := n.Peek(t.Context(), name, "k"); err != nil || d.Remaining > most {
							t.Fatalf("%s has %d left after %d minutes (%v), want at most %d", name, d.Remaining, minute, err, most)
						}
					}
					if minute == 0 && back <= 20*time.Minute {
						if d, _ := n.Peek(t.Context(), "fixed_window", "k"); d.ResetAfter != 30*time.Minute+back {
							t.Errorf("the window ends in %v, want on the hour", d.ResetAfter)
						}
					}
					time.Sleep(time.Minute)
				}
				for _, p := range sixtyAnHour() {
					wantUnits(t, n, p.Name, "k", 60)
				}
			})
		})
	}
}

func TestCrashDoesNotBringBackSavedCounters(t *testing.T) {
	t.Parallel()
	testcluster.RunWith(t, 1, testcluster.Options{Disks: true, Policies: sixtyAnHour()}, func(t *testing.T, c *testcluster.Cluster) {
		spendUnits(t, c.Node("n1").Node, "quota", "reset", 60)
		receipt := estimated(t, c.Node("n1").Node, policy.Request{Policy: "quota", Key: "refunded", Cost: 60})
		c.Stop("n1")
		n := c.Restart("n1").Node
		wantUnits(t, n, "quota", "reset", 0)
		if _, err := n.Reset(t.Context(), "quota", "reset"); err != nil {
			t.Fatal(err)
		}
		settled(t, n, receipt, 0)
		time.Sleep(5 * time.Minute)
		c.Kill("n1")
		n = c.Restart("n1").Node
		wantUnits(t, n, "quota", "reset", 60)
		wantUnits(t, n, "quota", "refunded", 60)
	})
}

func TestWholeClusterRestartsWithItsCounters(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	names := []string{"n1", "n2", "n3"}
	for name, order := range map[string][]string{"last node first": {"n3", "n1", "n2"}, "last node last": names} {
		t.Run(name, func(t *testing.T) {
			testcluster.RunWith(t, 3, testcluster.Options{Disks: true, Policies: sixtyAnHour()}, func(t *testing.T, c *testcluster.Cluster) {
				for key := range 100 {
					spendUnits(t, c.Node("n1").Node, "quota", fmt.Sprint(key), 40)
				}
				for _, name := range names {
					c.Stop(name)
					if saved := hasSnapshot(c.Node(name).DataDir()); saved != (name == "n3") {
						t.Errorf("%s saved counters: %t", name, saved)
					}
				}
				for _, name := range order {
					c.Start(name, testcluster.NodeOptions{DataDir: c.Node(name).DataDir()})
				}
				time.Sleep(10 * time.Second)
				for key := range 100 {
					wantUnits(t, c.Node("n1").Node, "quota", fmt.Sprint(key), 20)
				}
			})
		})
	}
}

// A node that stops while it is cut off saves its counters. They must not replace the
// higher counts that its peers reach meanwhile.
func TestSavedCountersMergeWithThoseOfPeers(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	testcluster.RunWith(t, 3, testcluster.Options{Disks: true, Policies: sixtyAnHour()}, func(t *testing.T, c *testcluster.Cluster) {
		spendAll := func() {
			for key := range 100 {
				spendUnits(t, c.Node("n1").Node, "quota", fmt.Sprint(key), 20)
			}
			time.Sleep(time.Second)
		}
		spendAll()
		c.Cut([]string{"n3"}, []string{"n1", "n2"})
		c.Stop("n3")
		if !hasSnapshot(c.Node("n3").DataDir()) {
			t.Error("n3 saved nothing")
		}
		time.Sleep(5 * time.Second)
		spendAll()
		c.Heal()
		c.Restart("n3")
		time.Sleep(10 * time.Second)
		for key := range 100 {
			wantUnits(t, c.Node("n3").Node, "quota", fmt.Sprint(key), 20)
		}
	})
}

// Peers that stall must not use up the time that saving needs.
func TestCloseReservesTimeToSave(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	testcluster.RunWith(t, 2, testcluster.Options{Disks: true, Policies: sixtyAnHour()}, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Node("n1")
		for key := range 20 {
			spendUnits(t, n.Node, "quota", fmt.Sprint(key), 20)
		}
		c.Pause("n2")
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second) // as the daemon does
		defer cancel()
		if err := n.Close(ctx); !errors.Is(err, context.DeadlineExceeded) || !hasSnapshot(n.DataDir()) {
			t.Errorf("Close: %v; saved: %t", err, hasSnapshot(n.DataDir()))
		}
		c.Kill("n1")
		c.Resume("n2")
	})
}

func TestSavedCountersAndTheIdentityKey(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const key = "someone@example.com"
		var log testkit.Log
		o := murmurate.Options{
			Alone: true, DataDir: t.TempDir(), IdentityKey: firstSecret, Policies: policies(t, sixtyAnHour()...),
			Logger: slog.New(slog.NewTextHandler(&log, nil)),
		}
		n := start(t, o)
		for _, p := range sixtyAnHour() {
			estimated(t, n, policy.Request{Policy: p.Name, Key: key})
		}
		closeNode(t, n)
		content, err := os.ReadFile(filepath.Join(o.DataDir, "murmurate.snapshot"))
		if err != nil || bytes.Contains(content, []byte("someone")) || bytes.Contains(content, []byte(firstSecret)) {
			t.Errorf("snapshot: %q, %v", content, err)
		}
		o.IdentityKey = secondSecret
		n = start(t, o)
		if n.Keys() != 0 || !strings.Contains(log.String(), "another identity key") {
			t.Errorf("%d counters; log:\n%s", n.Keys(), &log)
		}
	})
}

func TestFailedStartKeepsSavedCounters(t *testing.T) {
	t.Parallel()
	o := murmurate.Options{Alone: true, DataDir: t.TempDir(), Policies: policies(t, policy.Policy{Name: "p", Limits: []limiter.Limit{hourly(10)}})}
	n := start(t, o)
	spendUnits(t, n, "p", "k", 4)
	closeNode(t, n)

	taken := testkit.Listen(t)
	clustered := o
	clustered.Alone = false
	clustered.Gossip = "127.0.0.1:0"
	clustered.Peer = taken.Addr().String()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := murmurate.Start(ctx, clustered); err == nil {
		t.Fatal("started on a port that is in use")
	}
	wantUnits(t, start(t, o), "p", "k", 6)
}
