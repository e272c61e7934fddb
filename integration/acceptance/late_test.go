package acceptance_test

import (
	"context"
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

// A settlement far above a node's share leaves the same debt as without the split.
func TestDebtSettledDuringSplit(t *testing.T) {
	tokens := policy.Policy{Name: "tokens", Limits: []limiter.Limit{{Algorithm: limiter.TokenBucket, Count: 900, Period: time.Hour}}}
	run(t, 3, testcluster.Options{Policies: []policy.Policy{tokens}}, func(c *trial) {
		keys := c.KeysOf(tokens, 2, "n2")
		c.Cut([]string{"n1", "n2"}, []string{"n3"})
		time.Sleep(3 * time.Second)
		for i, n := range c.named("n1", "n3") {
			d, _ := n.Check(c.t.Context(), policy.Request{Policy: tokens.Name, Key: keys[i], Cost: 10, Receipt: true})
			if !d.Allowed {
				c.t.Fatalf("%s denied a first call: %+v", n.Name(), d)
			}
			fromShare := d.Source == limiter.SourceShare
			c.Require(fromShare == (n.Name() == "n3"), "the source at %s is %v, want a share only at n3", n.Name(), d.Source)
			_, _ = n.Settle(c.t.Context(), d.Receipt, 9000) // n3 reports that the owner is out of reach
		}
		c.Heal()
		c.Await(10*time.Second, "the nodes to reconnect", c.Connected)
		c.drain()
		var waits []time.Duration
		for _, key := range keys {
			d, err := c.Node("n2").Peek(c.t.Context(), tokens.Name, key)
			if err != nil {
				c.t.Fatal(err)
			}
			waits = append(waits, d.RetryAfter)
		}
		// The owner's bucket starts to refill only when it is charged.
		c.Require(waits[0] > 8*time.Hour && (waits[1]-waits[0]).Abs() < 15*time.Second,
			"the wait is %v after the split and %v without it, want the same 9 hours", waits[1], waits[0])
	})
}

// One call times out on its way to the owner, and 19 more are never sent.
func TestShareAfterOneTimeout(t *testing.T) {
	run(t, 3, testcluster.Options{Deadline: 50 * time.Millisecond}, func(c *trial) {
		key := c.KeysOf(daily, 1, "n2")
		c.Cut([]string{"n1", "n2"}, []string{"n3"})
		got := c.ask(c.named("n3"), daily, key, 1, 0)
		c.Reject([]string{"n1", "n2"}, []string{"n3"}) // which discards the call
		time.Sleep(3 * time.Second)
		got.Add(c.ask(c.named("n3"), daily, slices.Repeat(key, 19), 1, 0))
		c.Require(got.Admitted == 20, "%+v, want 20 admitted", got)
		c.RequireShares(got, 20)
		c.Heal()
		c.Await(10*time.Second, "the nodes to reconnect", c.Connected)
		c.requireCharged(daily, map[string]int{key[0]: 20})
	})
}

// A caller gives up while the owner is slow. It is refused, and not charged.
func TestCallerGivesUp(t *testing.T) {
	t.Parallel()
	const patience = 20 * time.Millisecond
	strict := policy.Policy{Name: "strict", Limits: perDay, OnUnreachable: policy.Deny}
	all := []policy.Policy{daily, strict, conserved, plan}
	for name, limited := range map[string]func(context.Context) (context.Context, context.CancelFunc){
		"expires": func(ctx context.Context) (context.Context, context.CancelFunc) {
			return context.WithTimeout(ctx, patience)
		},
		"cancels": func(ctx context.Context) (context.Context, context.CancelFunc) {
			ctx, cancel := context.WithCancel(ctx)
			time.AfterFunc(patience, cancel)
			return ctx, cancel
		},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, 3, testcluster.Options{Policies: all, Disks: true}, func(c *trial) {
				for _, p := range all {
					key := c.SpendOn(p, c.KeysOf(p, 1, "n2"), 10)[0]
					c.Stall("n2", 100*time.Millisecond)
					ctx, cancel := limited(c.t.Context())
					began := time.Now()
					d, err := c.Node("n1").AllowN(ctx, p.Name, key, 7)
					cancel()
					took := time.Since(began)
					c.Require(err != nil && took == patience, "%s: the call returned %v after %v, want an error after %v", p.Name, err, took, patience)
					c.Require(!d.Allowed, "%s: allowed is %t, want a refusal, because the owner is still counting", p.Name, d.Allowed)
					c.requireCharged(p, map[string]int{key: 10})
				}
			})
		})
	}
}

// Callers wait for a hung owner only until its standby has taken over, which then
// decides their calls from the owner's counts.
func TestHungOwner(t *testing.T) {
	t.Parallel()
	const used, longestWait = 60, 400 * time.Millisecond
	for fault, hang := range map[string]func(*trial){
		"stalled":     func(c *trial) { c.Stall("n2", 10*time.Second) },
		"powered off": func(c *trial) { c.PowerOff("n2") },
	} {
		for _, p := range []policy.Policy{daily, plan} {
			t.Run(fmt.Sprint(fault, ", ", p.Name), func(t *testing.T) {
				if fault != "stalled" {
					testkit.FullOnly(t)
				}
				run(t, 3, testcluster.Options{Policies: []policy.Policy{p}, Disks: true}, func(c *trial) {
					askers := append(c.named("n1", "n3"), c.client())
					keys := c.SpendOn(p, c.KeysOf(p, 150, "n2"), used)
					hang(c)
					waits := make([]time.Duration, len(keys))
					wrong := make([]string, len(keys))
					var calls sync.WaitGroup
					for i, key := range keys {
						calls.Go(func() {
							began := time.Now()
							n := askers[i%len(askers)]
							d, err := n.Allow(c.t.Context(), p.Name, key)
							waits[i] = time.Since(began)
							if err != nil || !d.Allowed || !d.Source.Whole() || d.Remaining != limit-used-1 {
								wrong[i] = fmt.Sprintf("call %d at %s: %v leaves %d after %v, %v", i, n.Name(), d.Source, d.Remaining, waits[i], err)
							}
						})
						time.Sleep(10 * time.Millisecond)
					}
					calls.Wait()
					wrong = slices.DeleteFunc(wrong, func(s string) bool { return s == "" })
					c.Require(len(wrong) == 0, "%d of %d calls were not decided by the standby, want 0; the first: %q", len(wrong), len(keys), wrong[:min(3, len(wrong))])
					c.Require(waits[0] > 0, "the first call waited %v, want it to wait for the takeover", waits[0])
					c.Require(slices.Max(waits) <= longestWait, "the longest wait was %v, want at most %v", slices.Max(waits), longestWait)
				})
			})
		}
	}
}
