package integration

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/node"
	"github.com/murmurate/murmurate/internal/node/decide"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/limiter/keyspace"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

const spikePolicies = `
- {name: api, match: {path: /api}, limits: [{algorithm: sliding_log, rate: 10000/h}]}
- {name: login, match: {path: /login}, limits: [{algorithm: sliding_log, rate: 1/h}]}
- {name: open, match: {path: /open}, on_unreachable: allow, limits: [{algorithm: sliding_log, rate: 10000/h}]}
- {name: billed, match: {path: /billed}, limits: [{algorithm: quota, rate: 10000/month}]}
- {name: shared, match: {path: /shared}, on_unreachable: share, limits: [{algorithm: quota, rate: 10000/month}]}
- {name: soft, match: {path: /soft}, limits: [{algorithm: quota, rate: 10000/month, soft: true}]}
- {name: slots, match: {path: /slots}, limits: [{algorithm: concurrency, count: 10000}]}
- name: probes
  match: {path: /.env}
  key: [attr:user]
  limits: [{algorithm: sliding_log, rate: 1/s}]
  cooldown: {for: [1h], covers: {}}
`

// spikeRoundTrip is long enough for a few thousand checks to queue up.
const spikeRoundTrip = 80 * time.Millisecond

// runSpike runs a test on three nodes that each have the queue of one processor.
func runSpike(t *testing.T, test func(t *testing.T, c *planCluster), change ...func(*testcluster.Options)) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	runPlansSerially(t, 3, spikePolicies, func(t *testing.T, c *planCluster) {
		c.Delay(spikeRoundTrip/2, 0)
		time.Sleep(3 * time.Second)
		test(t, c)
	}, change...)
}

// requestAt returns a check whose key has the given owner.
func (c *planCluster) requestAt(policyName, owner string) policy.Request {
	for i := 0; ; i++ {
		if key := fmt.Sprint("k", i); testkit.Value(c.Node("n1").OwnerOf(policyName, key)) == owner {
			return of(policyName, key)
		}
	}
}

// startSpike makes many checks at n1 at once, and returns when some of them wait in its queue.
func (c *planCluster) startSpike(ctx context.Context, r policy.Request, checks int) (outcomes func() []policy.Outcome) {
	n := c.Node("n1")
	all := make([]policy.Outcome, checks)
	var callers sync.WaitGroup
	for i := range all {
		callers.Go(func() { all[i].Decision, all[i].Err = n.Check(ctx, r) })
	}
	time.Sleep(time.Millisecond)
	if (*node.Node)(n.Node).Engine().Queue().Waiting() == 0 {
		c.t.Error("no check of the spike has to wait")
	}
	return func() []policy.Outcome {
		callers.Wait()
		return all
	}
}

func countSources(outcomes []policy.Outcome) map[limiter.Source]int {
	counts := make(map[limiter.Source]int)
	for i := range outcomes {
		counts[outcomes[i].Decision.Source]++
	}
	return counts
}

func (c *planCluster) wantUsed(r policy.Request, want int) {
	c.t.Helper()
	d := testkit.Value(c.Node("n1").Peek(c.t.Context(), r.Policy, r.Key))
	wantValue(c.t, "usage", d.Limit-d.Remaining, int64(want))
}

func TestWaitingInTheQueueDoesNotUseUpTheDeadline(t *testing.T) {
	runSpike(t, func(t *testing.T, c *planCluster) {
		r := c.requestAt("api", "n2")
		began := time.Now()
		outcomes := c.startSpike(t.Context(), r, 4000)()
		wantValue(t, "the spike has outlasted the deadline", time.Since(began) > time.Second, true)
		wantValue(t, "decided by the owner", countSources(outcomes)[limiter.SourceOwner], 4000)
		c.wantUsed(r, 4000)
	})
}

func TestACheckThatGivesUpInTheQueueIsNotCharged(t *testing.T) {
	runSpike(t, func(t *testing.T, c *planCluster) {
		for name, source := range map[string]limiter.Source{
			"api": limiter.SourceFailClosed, "billed": limiter.SourceFailClosed, "open": limiter.SourceFailOpen,
		} {
			r := c.requestAt(name, "n2")
			ctx, cancel := context.WithTimeout(t.Context(), 700*time.Millisecond)
			outcomes := c.startSpike(ctx, r, 2000)()
			cancel()

			refused := slices.DeleteFunc(outcomes, func(o policy.Outcome) bool { return o.Err == nil })
			wantValue(t, name+": some are refused", len(refused) > 0, true)
			for _, o := range refused {
				certain := errors.Is(o.Err, policy.ErrOverloaded) && !errors.Is(o.Err, policy.ErrMaybeApplied)
				unavailable := o.Decision.OnUnreachable == policy.Deny
				if !certain || o.Decision.Source != source || o.Decision.Allowed == unavailable {
					t.Fatalf("%s: got %+v", name, o)
				}
			}
			c.wantUsed(r, 2000-len(refused))
		}
	})
}

func TestAFullQueueLiftsNoBanAndRefusesNoRemedy(t *testing.T) {
	runSpike(t, func(t *testing.T, c *planCluster) {
		n := c.Node("n1")
		var banned []policy.Request
		for i := range 8 {
			user := fmt.Sprint("mallory", i)
			c.offend(user)
			banned = append(banned, browse(user, "/about"))
		}
		estimate := c.requestAt("open", "n2")
		estimate.Receipt = true
		receipt := testkit.Value(n.Check(t.Context(), estimate)).Receipt
		defer c.startSpike(t.Context(), c.requestAt("api", "n2"), 3000)()

		refused := 0
		for _, r := range banned {
			ctx, cancel := context.WithTimeout(t.Context(), spikeRoundTrip/10)
			d, err := n.Check(ctx, r)
			cancel()
			if errors.Is(err, policy.ErrOverloaded) && !d.Allowed && d.OnUnreachable == policy.Deny {
				refused++
			}
		}
		wantValue(t, "banned users of the busy owner are refused", refused > 0, true)

		began := time.Now()
		testkit.Value(n.Settle(t.Context(), receipt, 2))
		wantValue(t, "time of a settlement", time.Since(began) <= 2*spikeRoundTrip, true)
		testkit.Value(n.Reset(t.Context(), estimate.Policy, estimate.Key))
	})
}

func TestARefusedAcquisitionTakesNoSlot(t *testing.T) {
	runSpike(t, func(t *testing.T, c *planCluster) {
		r := c.requestAt("slots", "n2")
		ctx, cancel := context.WithTimeout(t.Context(), 700*time.Millisecond)
		defer cancel()
		leases := make([]policy.Lease, 1500)
		var callers sync.WaitGroup
		for i := range leases {
			callers.Go(func() {
				lease, _, err := c.Node("n1").Acquire(ctx, r)
				if (lease == nil) != errors.Is(err, policy.ErrOverloaded) {
					t.Errorf("got the lease %v and the error %v", lease, err)
				}
				leases[i] = lease
			})
		}
		callers.Wait()

		granted := slices.DeleteFunc(leases, func(l policy.Lease) bool { return l == nil })
		wantValue(t, "some are refused", len(granted) < 1500, true)
		c.wantUsed(r, len(granted))
		for _, lease := range granted {
			callers.Go(func() { release(t, lease) })
		}
		callers.Wait()
	})
}

func TestBatchesDoNotDelaySingleChecks(t *testing.T) {
	runSpike(t, func(t *testing.T, c *planCluster) {
		n := c.Node("n1")
		r := c.requestAt("billed", "n2")
		batch := append(slices.Repeat([]policy.Request{r}, 99), of("no such policy", "k"))
		outcomes := make([][]policy.Outcome, 60)
		var callers sync.WaitGroup
		for i := range outcomes {
			callers.Go(func() { outcomes[i] = n.CheckAll(t.Context(), batch) })
		}

		time.Sleep(time.Millisecond)
		began := time.Now()
		testkit.Value(n.Check(t.Context(), r))
		wantValue(t, "a single check is prompt", time.Since(began) <= 3*spikeRoundTrip, true)

		callers.Wait()
		for _, own := range outcomes {
			wantValue(t, "the invalid check has its error", errors.Is(own[99].Err, policy.ErrInput), true)
		}
		decided := slices.DeleteFunc(slices.Concat(outcomes...), func(o policy.Outcome) bool { return errors.Is(o.Err, policy.ErrInput) })
		sources := countSources(decided)
		wantValue(t, "some are refused", sources[limiter.SourceFailClosed] > 0, true)
		c.wantUsed(r, sources[limiter.SourceOwner]+1)
	})
}

func TestChecksThatQueueForASilentOwnerGetTheirFailureMode(t *testing.T) {
	runSpike(t, func(t *testing.T, c *planCluster) {
		silent := c.requestAt("api", "n2")
		healthy := c.requestAt("api", "n3")
		c.Pause("n2")
		began := time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), 600*time.Millisecond)
		defer cancel()
		first := c.startSpike(t.Context(), silent, 300)
		queued := c.startSpike(ctx, silent, 1000)

		testkit.Value(c.Node("n1").Check(t.Context(), healthy))
		wantValue(t, "another owner answers at once", time.Since(began) < 2*spikeRoundTrip, true)
		wantValue(t, "decided from the share", countSources(queued())[limiter.SourceShare], 1000)
		first()

		c.Resume("n2")
		time.Sleep(10 * time.Second)
		c.wantUsed(silent, 1300)
	}, func(o *testcluster.Options) { o.NoStandby = true })
}

// The client has never seen these keys, so only the standby can tell it that they are spent.
func TestSpentKeysStaySpentWhenTheirOwnerFallsSilentInASpike(t *testing.T) {
	testkit.FullOnly(t)
	runSpike(t, func(t *testing.T, c *planCluster) {
		client := c.Start("client", testcluster.NodeOptions{Role: cluster.RoleClient})
		var spent []policy.Request
		for i := 0; len(spent) < 30; i++ {
			r := of("login", fmt.Sprint("k", i))
			if testkit.Value(c.Node("n2").OwnerOf(r.Policy, r.Key)) == "n2" {
				testkit.Value(c.Node("n2").Check(t.Context(), r))
				spent = append(spent, r)
			}
		}
		time.Sleep(3 * time.Second)

		c.Cut([]string{"client"}, []string{"n2"})
		flooded := c.requestAt("api", "n2")
		var callers sync.WaitGroup
		for i, r := range spent {
			callers.Go(func() {
				began := time.Now()
				if d, err := client.Check(t.Context(), r); d.Allowed || err == nil {
					t.Errorf("login %d: allowed=%t after %v, with the error %v; want a denial without the owner", i, d.Allowed, time.Since(began), err)
				}
			})
			for range 100 {
				callers.Go(func() { _, _ = client.Check(t.Context(), flooded) })
			}
			time.Sleep(40 * time.Millisecond)
		}
		callers.Wait()
	})
}

func TestALateCheckInASpikeGetsAShareOnlyOfASoftQuota(t *testing.T) {
	testkit.FullOnly(t)
	// A quota check takes two round trips, so it misses this deadline. A timeout in the caller's context
	// would not do, because the share would then have no time to store the check either.
	shortDeadline := func(o *testcluster.Options) { o.Deadline = spikeRoundTrip * 3 / 2 }
	runSpike(t, func(t *testing.T, c *planCluster) {
		sourceOf := func(r policy.Request) limiter.Source {
			d, _ := c.Node("n1").Check(t.Context(), r)
			return d.Source
		}
		hard := c.requestAt("shared", "n3")
		soft := c.requestAt("soft", "n3")
		wantValue(t, "a hard quota without a spike", sourceOf(hard), limiter.SourceShare)

		spike := c.startSpike(t.Context(), c.requestAt("api", "n2"), 2000)
		wantValue(t, "a hard quota", sourceOf(hard), limiter.SourceFailClosed)
		wantValue(t, "a soft quota", sourceOf(soft), limiter.SourceShare)
		spike()

		c.Delay(0, 0)
		time.Sleep(10 * time.Second) // for the refunds, and the share's delivery
		c.wantUsed(hard, 1)
		c.wantUsed(soft, 1)
	}, shortDeadline)
}

func TestALateRedisCommandIsNotCountedLocallyInASpike(t *testing.T) {
	testkit.FullOnly(t)
	runSpike(t, func(t *testing.T, c *planCluster) {
		engine := (*node.Node)(c.Node("n1").Node).Engine()
		onEachKey := func(timeout time.Duration, op keyspace.CounterOp) []decide.Command {
			commands := make([]decide.Command, 30)
			for i := range commands {
				commands[i] = decide.Command{Key: engine.Key(decide.NamespaceOf("redis"), fmt.Sprint(i)), CounterOp: op}
			}
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			engine.Count(ctx, limiter.OriginRedis, new(decide.Pass), commands)
			return commands
		}
		onEachKey(time.Second, keyspace.CounterOp{Kind: keyspace.OpAdd, Value: 100})

		const tooShort = spikeRoundTrip * 3 / 4
		spike := c.startSpike(t.Context(), c.requestAt("api", "n2"), 3000)
		increments := onEachKey(tooShort, keyspace.CounterOp{Kind: keyspace.OpAdd, Value: 1})
		expiries := onEachKey(tooShort, keyspace.CounterOp{Kind: keyspace.OpExpire, Expiry: keyspace.Expiry{When: keyspace.ExpireAfter, Millis: 60_000}})
		spike()
		time.Sleep(time.Second)

		late := 0
		for i, final := range onEachKey(time.Second, keyspace.CounterOp{Kind: keyspace.OpGet}) {
			testkit.Must(t, expiries[i].Err)
			if errors.Is(increments[i].Err, decide.ErrLate) {
				late++
				wantValue(t, "value after an error", final.Result.Value, 100)
			} else {
				wantValue(t, "reply", increments[i].Result.Value, 101)
			}
		}
		wantValue(t, "some are late", late > 0, true)
	})
}

func TestAnOwnerDoesNotStoreAnExpiredCheck(t *testing.T) {
	runSpike(t, func(t *testing.T, c *planCluster) {
		n := c.Node("n1")
		r := c.requestAt("billed", "n1")
		expired, cancel := context.WithTimeout(t.Context(), 0)
		defer cancel()
		before := syncsOf(n.Node)

		_, single := n.Check(expired, r)
		for _, err := range []error{single, n.CheckAll(expired, []policy.Request{r})[0].Err} {
			if err == nil || errors.Is(err, policy.ErrMaybeApplied) {
				t.Errorf("got %v, want a certain refusal", err)
			}
		}
		time.Sleep(time.Second)
		wantValue(t, "writes", syncsOf(n.Node), before)
	})
}
