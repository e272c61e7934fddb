package faults

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/acceptance"
)

const (
	overloadPolicies = `policies:
  - name: bulk
    limits: [{algorithm: quota, rate: 1G/lifetime}]
  - name: quota
    limits: [{algorithm: quota, rate: 100/year}]
  - name: login
    limits: [{algorithm: sliding_log, rate: 5/15min}]
`
	bulkCustomers = 10_000
	// serviceLogins is the limit of the route /login of e2e/limitservice.
	serviceLogins = 4
	// leastThroughput is the part of its peak that an overloaded cluster must still admit.
	leastThroughput = 0.7
	recoversWithin  = 2 * time.Second
)

// A spike on one route gives no key of another route more than its limit.
func TestBusySpikeOfConnections(t *testing.T) {
	harness.Busy(t)
	o := newEmbeddedOverload(t, 6*time.Second)
	o.spikeOfConnections(9000)
}

// Too many batches do not fail the checks of other policies, and a refused check is not charged.
func TestBusySpikeOfBatches(t *testing.T) {
	harness.Busy(t)
	o := newQuotaOverload(t, 6*time.Second)
	o.spikeOfBatches(600, 50)
}

// TestLongOverload also judges rates, latencies and memory. See the job overload in e2e/long/jobs.
func TestLongOverload(t *testing.T) {
	harness.Long(t)
	lasts := loadDuration(t, 20*time.Second)
	embedded := func(connections int) func(*testing.T) {
		return func(t *testing.T) {
			o := newEmbeddedOverload(t, lasts)
			o.measurePeak(96, browse)
			o.spikeOfConnections(connections)
		}
	}
	batches := func(connections, size int) func(*testing.T) {
		return func(t *testing.T) {
			o := newQuotaOverload(t, lasts)
			o.measurePeak(12, randomBatches("bulk", bulkCustomers, size))
			o.spikeOfBatches(connections, size)
		}
	}
	memory := func(containerMiB int) func(*testing.T) {
		return func(t *testing.T) {
			o := newQuotaOverload(t, lasts, memoryLimit(containerMiB))
			o.measurePeak(12, randomBatches("bulk", bulkCustomers, 50))
			o.spikeOfBatches(600, 50)
			o.requireMemoryWithin(containerMiB)
		}
	}
	playRows(t, []longRow{
		{"embedded-3000", embedded(3000)},
		{"embedded-9000", embedded(9000)},
		{"batches-100x100", batches(100, 100)},
		{"batches-600x50", batches(600, 50)},
		{"memory-256", memory(chartMiB)},
		{"memory-128", memory(128)},
	})
}

// overloadTrial is three nodes on one core that get too many requests.
type overloadTrial struct {
	*trial
	lasts time.Duration
	// peak is the checks a second that a moderate load has got. Without it, only counts are judged.
	peak      float64
	peakCores float64
	sent      bulkCounts // all of the load, since the nodes started
}

func newEmbeddedOverload(t *testing.T, lasts time.Duration) *overloadTrial {
	o := floodOptions{ClusterOptions: harness.ClusterOptions{Size: 3}, embedded: true, oneCore: true}
	return &overloadTrial{trial: newFloodTrial(t, o), lasts: lasts}
}

func newQuotaOverload(t *testing.T, lasts time.Duration, env ...string) *overloadTrial {
	o := floodOptions{ClusterOptions: harness.ClusterOptions{Size: 3, Disks: true, Config: overloadPolicies, Env: env}, oneCore: true}
	return &overloadTrial{trial: newFloodTrial(t, o), lasts: lasts}
}

func (o *overloadTrial) judgesSpeed() bool { return o.peak > 0 }

// browse calls a route as one of so many users that none reaches the limit.
func browse(c *plainConn) bulkCounts { return c.visit("/browse", strconv.Itoa(rand.IntN(20_000))) }

func (o *overloadTrial) measurePeak(connections int, call func(*plainConn) bulkCounts) {
	warmUp := startSpike(o.Nodes, connections, call)
	time.Sleep(time.Second)
	o.sent.add(warmUp.finish())

	s := startSpike(o.Nodes, connections, call)
	o.peakCores = o.cores(func() { time.Sleep(o.lasts / 2) })
	o.peak = s.stop()
	o.sent.add(s.finish())
	o.T.Logf("%d connections: %.0f admitted a second on %.2f cores, %d MiB; %v", connections, o.peak, o.peakCores, o.peakMiB(), s.counts)
	if o.peak == 0 {
		o.T.Fatal("a moderate load got nothing admitted")
	}
}

// overloadWith runs a spike, and stops the bystanders when it ends.
func (o *overloadTrial) overloadWith(s *spike, call func(*plainConn) bulkCounts, beside ...*bystanders) {
	defer s.finish()
	cores := o.cores(func() { time.Sleep(o.lasts) })
	rate := s.stop()
	var stopping sync.WaitGroup
	defer stopping.Wait()
	for _, b := range beside {
		stopping.Go(b.stop)
	}
	if o.judgesSpeed() {
		took := timeToRecover(o.Nodes, func(n *harness.Node) bool {
			conn := plainConn{addr: n.HTTP}
			defer conn.close()
			counts := call(&conn)
			o.sent.add(counts)
			return counts.failed() == 0
		})
		o.Require(took <= recoversWithin, "all checks passed %v after the last request of the spike was sent, want at most %v", took, recoversWithin)
		ratio := rate / o.peak
		o.Require(ratio >= leastThroughput, "the spike got %.2f of the peak (%.2f for the same CPU time), want at least %v", ratio, ratio*o.peakCores/cores, leastThroughput)
	}
	counts := s.finish()
	o.sent.add(counts)
	o.T.Logf("the spike: %.0f admitted a second on %.2f cores, %d MiB", rate, cores, o.peakMiB())
	o.Require(counts.admitted > 0 && counts.denied == 0, "its users are within their limits, and got %v; want none denied", counts)
}

// timeToRecover calls the nodes in rounds, until every call has passed for two seconds. It returns
// the time until the end of the first of those rounds.
func timeToRecover(nodes []*harness.Node, passes func(*harness.Node) bool) time.Duration {
	began := time.Now()
	var wellSince time.Time
	for time.Since(began) < harness.Patience {
		failed := slices.ContainsFunc(nodes, func(n *harness.Node) bool { return !passes(n) })
		switch {
		case failed:
			wellSince = time.Time{}
		case wellSince.IsZero():
			wellSince = time.Now()
		case time.Since(wellSince) > 2*time.Second:
			return wellSince.Sub(began).Round(time.Millisecond)
		}
		time.Sleep(20 * time.Millisecond)
	}
	return harness.Patience
}

// guesser is a user who tries to log in at each node in turn.
type guesser struct {
	user   string
	conns  []plainConn
	turn   int
	counts bulkCounts
}

// newGuessers connects now, so that the calls will not wait for a busy node to accept them.
func (c *trial) newGuessers(via []*harness.Node, count int) (guessers []*guesser) {
	for i, user := range c.FreshKeys(count) {
		g := &guesser{user: user, turn: i, conns: make([]plainConn, len(via))}
		for j, n := range via {
			g.conns[j].addr = n.HTTP
			testkit.Must(c.T, g.conns[j].open())
			c.T.Cleanup(g.conns[j].close)
		}
		guessers = append(guessers, g)
	}
	return guessers
}

func (g *guesser) try() (denied bool) {
	g.turn++
	counts := g.conns[g.turn%len(g.conns)].visit("/login", g.user)
	g.counts.add(counts)
	return counts.denied > 0
}

func (g *guesser) tryBetween(from, to time.Time) {
	time.Sleep(time.Until(from))
	for time.Now().Before(to) {
		g.try()
		time.Sleep(200 * time.Millisecond)
	}
}

// exhaustLogins lets each guesser try until it is denied, and requires that it has had exactly its limit.
func (c *trial) exhaustLogins(who string, guessers []*guesser) {
	c.T.Helper()
	var all bulkCounts
	var admitted []int
	for _, g := range guessers {
		testkit.Eventually(c.T, g.user+" to be denied", g.try)
		all.add(g.counts)
		admitted = append(admitted, g.counts.admitted)
	}
	least := slices.Min(admitted)
	most := slices.Max(admitted)
	c.Require(least == serviceLogins && most == serviceLogins, "%d %s have had %d to %d logins each, want %d (%+d in all; %v)",
		len(guessers), who, least, most, serviceLogins, all.admitted-serviceLogins*len(guessers), all)
}

func (o *overloadTrial) spikeOfConnections(connections int) {
	spent := o.newGuessers(o.Nodes, 60)
	abusers := o.newGuessers(o.Nodes, 30)
	o.exhaustLogins("keys before the spike", spent)

	s := startSpike(o.Nodes, connections, browse)
	end := s.began.Add(o.lasts)
	var guessing sync.WaitGroup
	for _, g := range spent {
		guessing.Go(func() { g.tryBetween(s.began, end) })
	}
	for i, g := range abusers {
		delay := o.lasts / 2 * time.Duration(i) / time.Duration(len(abusers))
		guessing.Go(func() { g.tryBetween(s.began.Add(delay), end) })
	}
	light := startBystanders(o.T, 20, o.firstVisits("/login"))
	o.overloadWith(s, browse, light)
	guessing.Wait()

	o.exhaustLogins("spent keys", spent)
	// An abuser who ends with less than the limit was charged for a refused call.
	o.exhaustLogins("new abusers", abusers)
	o.Require(light.counts.denied == 0, "first logins: %v; p50 %v, p99 %v; want none denied", light.counts, light.percentile(50), light.percentile(99))
}

func (o *overloadTrial) spikeOfBatches(connections, size int) {
	call := randomBatches("bulk", bulkCustomers, size)
	s := startSpike(o.Nodes, connections, call)
	quotas := startBystanders(o.T, 50, o.firstChecks("quota"))
	logins := startBystanders(o.T, 50, o.firstChecks("login"))
	o.overloadWith(s, call, quotas, logins)

	o.requireServed("single quota checks", quotas)
	o.requireServed("single logins", logins)
	agrees, figures := awaitUsage(o.Nodes[0], "bulk", bulkCustomers, o.sent)
	o.Require(agrees, "%s", figures)
}

func (o *overloadTrial) requireServed(who string, b *bystanders) {
	o.T.Helper()
	failed := acceptance.Percent(b.counts.failed(), b.counts.total())
	o.Require(failed < 1 && b.counts.denied == 0, "%.1f%% of %s failed, want under 1%% and none denied (%v)", failed, who, b.counts)
	if o.judgesSpeed() {
		o.Require(b.percentile(99) < 500*time.Millisecond, "%s took %v at p50 and %v at p99, want p99 under 500ms", who, b.percentile(50), b.percentile(99))
	}
}

// awaitUsage reports whether the keys of randomBatches come to have used what their callers saw admitted.
func awaitUsage(n *harness.Node, policy string, keys int, seen bulkCounts) (agrees bool, figures string) {
	deadline := time.Now().Add(healsWithin)
	for {
		used, unread := totalUsage(n, policy, keys)
		agrees = unread == 0 && seen.explains(used)
		if agrees || time.Now().After(deadline) {
			return agrees, fmt.Sprintf("%s has recorded %d units (%d keys unread), want the %d admitted and at most %d in doubt", policy, used, unread, seen.admitted, seen.inDoubt)
		}
		time.Sleep(time.Second)
	}
}

// totalUsage adds up the usage of the keys from key-0 up, whose number is a multiple of 100.
func totalUsage(n *harness.Node, policy string, keys int) (used, unread int) {
	const size = 100
	for first := 0; first < keys; first += size {
		body := batchOf(size, func(i int) string { return fmt.Sprintf(`{"policy":%q,"key":"key-%d","cost":0}`, policy, first+i) })
		var reply struct {
			Results []struct {
				Limit, Remaining int
				Source           string
			}
		}
		n.PostJSON("/v1/check/batch", string(body), &reply)
		for _, r := range reply.Results {
			if r.Source != "owner" && r.Source != "standby" {
				unread++
				continue
			}
			used += r.Limit - r.Remaining
		}
	}
	return used, unread
}
