package integration

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// wideVisit is visitOf with limits that are large enough for tentative charges.
func wideVisit(c *testcluster.Cluster, user, site int) visit {
	v := visitOf(c, user, site, "n2", "n3")
	v.user.Charges[0].Limit.Count = 40
	v.site.Charges[0].Limit.Count = 200
	return v
}

// takeUnits makes one of a visit's calls alone, and reports whether it was admitted.
func takeUnits(t *testing.T, c *testcluster.Cluster, through string, call limiter.Call, units int64) bool {
	t.Helper()
	charge := call.Charges[0]
	charge.Cost = units
	call.Charges = []limiter.Charge{charge}
	return doAll(t.Context(), c.Node(through).Node, call)[0].Admitted()
}

func TestPoliciesFarFromTheirLimitsTakeOneRoundTrip(t *testing.T) {
	t.Parallel()
	const roundTrip = 10 * time.Millisecond
	var rules []policy.Policy
	for _, a := range []limiter.Algorithm{limiter.TokenBucket, limiter.FixedWindow, limiter.SlidingLog, limiter.SlidingWindow} {
		limits := []limiter.Limit{{Algorithm: a, Count: 100, Period: time.Hour}}
		rules = append(rules, policy.Policy{Name: a.String(), Key: []string{"header:X-User"}, Limits: limits, Shadow: a == limiter.SlidingWindow})
	}
	testcluster.Run(t, 3, func(t *testing.T, c *testcluster.Cluster) {
		c.Delay(roundTrip/2, 0)
		for i := range 100 {
			began := time.Now()
			d, err := c.Nodes()[i%3].Check(t.Context(), policy.Request{Attributes: visitor{path: "/", user: fmt.Sprint(i / 5)}})
			if took := time.Since(began); err != nil || !d.Allowed || d.Remaining != int64(99-i%5) || took > roundTrip*3/2 {
				t.Fatalf("check %d took %v: %+v, %v", i, took, d, err)
			}
		}
	}, rules...)
}

func TestDenialAfterEndedRequestsDoesNotWait(t *testing.T) {
	t.Parallel()
	testcluster.Run(t, 3, func(t *testing.T, c *testcluster.Cluster) {
		v := wideVisit(c, 0, 0)
		began := time.Now()
		admitted := 0
		for i := range 50 {
			admitted += sendAll(t, c, v, 1, fmt.Sprint("n", 1+i%3))
		}
		if took := time.Since(began); admitted != 40 || took > 0 {
			t.Errorf("%d admitted in %v, want 40 at once", admitted, took)
		}
	})
}

// A user without units floods a site through a node that has not seen it yet. At each moment of that
// flood, another call needs all that the site has.
func TestDeniedRequestsDenyNoOther(t *testing.T) {
	t.Parallel()
	testcluster.Run(t, 3, func(t *testing.T, c *testcluster.Cluster) {
		c.Delay(2*time.Millisecond, time.Millisecond)
		for round := range 20 {
			v := wideVisit(c, round, round)
			takeUnits(t, c, "n2", v.user, 40)
			var flood sync.WaitGroup
			flood.Go(func() {
				if admitted := sendAll(t, c, v, 300, "n1"); admitted > 0 {
					t.Errorf("round %d: %d requests of the flood were admitted", round, admitted)
				}
			})
			time.Sleep(time.Duration(round) * time.Millisecond / 2)
			if !takeUnits(t, c, []string{"n2", "n3"}[round%2], v.site, 200) {
				t.Errorf("round %d: the call that fits was denied", round)
			}
			flood.Wait()
		}
	})
}

// A request holds its user's last unit while it waits to be denied by the site. The user's next call needs that unit.
func TestHoldOfADeniedRequestDeniesNoOther(t *testing.T) {
	t.Parallel()
	testcluster.Run(t, 3, func(t *testing.T, c *testcluster.Cluster) {
		c.Delay(time.Millisecond, 0)
		v := wideVisit(c, 0, 0)
		sendAll(t, c, v, 1, "n1") // a tentative charge
		takeUnits(t, c, "n1", v.user, 38)
		takeUnits(t, c, "n1", v.site, 199)
		var first sync.WaitGroup
		first.Go(func() {
			if sendAll(t, c, v, 1, "n1") > 0 {
				t.Error("the site has admitted too many")
			}
		})
		time.Sleep(30 * time.Millisecond)
		if !takeUnits(t, c, "n3", v.user, 1) {
			t.Error("the call that fits was denied")
		}
		first.Wait()
	})
}

// Users ask for more than they have, and in some rounds for more than the site has. A node joins meanwhile.
func TestCrowdGetsExactlyItsLimits(t *testing.T) {
	t.Parallel()
	testcluster.Run(t, 3, func(t *testing.T, c *testcluster.Cluster) {
		c.Delay(time.Millisecond, 2*time.Millisecond)
		random := rand.New(rand.NewPCG(1, 0))
		for round := range testkit.Pick(t, 4, 16) {
			visits := make([]visit, 4+round%4)
			for user := range visits {
				visits[user] = wideVisit(c, 10*round+user, round)
			}
			if round == 2 {
				c.Start("n4", testcluster.NodeOptions{})
			}
			admitted := make([]atomic.Int64, len(visits))
			var crowd sync.WaitGroup
			for i := range 3 * len(visits) {
				user := i / 3
				pause := time.Duration(random.IntN(1+50*(round%3))) * time.Millisecond
				crowd.Go(func() {
					time.Sleep(pause)
					admitted[user].Add(int64(sendAll(t, c, visits[user], 30, "n1", "n2", "n3")))
				})
			}
			crowd.Wait()

			var total int64
			for user, v := range visits {
				got := admitted[user].Load()
				total += got
				if left := remaining(t, c, v, "n1")[0]; left != 40-got {
					t.Errorf("round %d: user %d was admitted %d times, and has %d of 40 left", round, user, got, left)
				}
			}
			want := min(40*int64(len(visits)), 200)
			if left := remaining(t, c, visits[0], "n1")[1]; total != want || left != 200-want {
				t.Errorf("round %d: %d admitted, want %d; the site has %d of 200 left", round, total, want, left)
			}
		}
	})
}

// The slots and the rate limit are charged before the quota is asked.
func TestQuotaThatDeniesLeavesTheOtherPoliciesUnused(t *testing.T) {
	t.Parallel()
	quota := hourly(100)
	quota.Durable = true
	slots := limiter.Limit{Algorithm: limiter.Concurrency, Count: 100, Period: time.Minute}
	rules := []policy.Policy{
		{Name: "rate", Limits: []limiter.Limit{hourly(100)}},
		{Name: "slots", Limits: []limiter.Limit{slots}},
		{Name: "quota", Limits: []limiter.Limit{quota}},
	}
	testcluster.RunWith(t, 3, testcluster.Options{Policies: rules, Disks: true}, func(t *testing.T, c *testcluster.Cluster) {
		for i := range 10 {
			key := fmt.Sprint("k", i)
			_, err := c.Node("n1").AllowN(t.Context(), "quota", key, 100)
			testkit.Must(t, err)
			_, d, err := c.Node("n2").Acquire(t.Context(), policy.Request{Key: key, Attributes: visitor{path: "/"}})
			if err != nil || d.Allowed {
				t.Fatalf("%s: %+v, %v", key, d, err)
			}
			for _, name := range []string{"rate", "slots"} {
				if d, err := c.Node("n3").Peek(t.Context(), name, key); err != nil || d.Remaining != 100 {
					t.Errorf("%s: %s has %d of 100 left: %v", key, name, d.Remaining, err)
				}
			}
		}
	})
}
