package faults

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	goclient "github.com/murmurate/murmurate/client"
	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/audit/auditload"
	"github.com/murmurate/murmurate/internal/testkit/redistest"
)

const (
	soakPolicies = `policies:
  - name: by-client
    match: {path: /by-client}
    limits: [{algorithm: quota, rate: 1G/lifetime}]
  - name: login
    match: {path: /login}
    limits: [{algorithm: sliding_log, rate: 4/h}]
` + auditload.Policies
	soakRules = `domain: edge
descriptors:
  - key: user
    rate_limit: {unit: hour, requests_per_unit: 1000000}
`
	// soakFactor is how many times its peak the cluster is offered.
	soakFactor = 5
	// mostGrowth is how much a process's mean memory may grow from one third of a stretch to the next.
	mostGrowth = 1.15
)

// soak is three daemons, two instances of a service whose nodes are their clients, and the load.
type soak struct {
	*trial
	limits    *goclient.Client
	entrances []*entrance // the first leads to the services, and the others to the daemons
	// daemons and services are the processes that take calls.
	daemons, services atomic.Pointer[[]*harness.Node]
	peak              float64      // rounds a second
	offered           atomic.Int64 // rounds
	auditors          []*auditload.Callers
}

// TestLongSoak overloads a cluster for ten minutes. See the job soak in e2e/long/jobs.
func TestLongSoak(t *testing.T) {
	harness.Long(t)
	lasts := loadDuration(t, 10*time.Minute)
	if lasts < 10*time.Second || lasts > 15*time.Minute {
		t.Fatal("set E2E_DURATION to between 10s and 15m, so that the auditors can still settle their receipts")
	}
	s := newSoak(t)
	s.measurePeak(min(lasts/20, 10*time.Second))
	requireStillSpent := s.startSpentLogins()

	var calls, settling sync.WaitGroup
	stopLoad := s.offer(soakFactor*s.peak, &calls)
	defer stopLoad()
	stretch := func(name string, during func()) {
		// An auditor must settle within ten minutes, so each stretch has its own.
		finish := s.startAuditor()
		defer settling.Go(finish)
		s.judgeLoad(name, during)
	}
	stretch("before the deploy", func() { s.runSteadily(lasts / 2) })
	stretch("during the deploy", s.deploy)
	stretch("after the deploy", func() { s.runSteadily(lasts / 2) })
	stopLoad()

	took := timeToRecover(s.Nodes, func(n *harness.Node) bool {
		return !slices.ContainsFunc(s.entrances, func(e *entrance) bool { return !e.passes(n) })
	})
	s.Require(took <= recoversWithin, "all checks passed %v after the last request was sent, want at most %v", took, recoversWithin)
	calls.Wait()
	settling.Wait()
	requireStillSpent()
	s.awaitMembers()
	s.exhaustLogins("new abusers after the load", s.newGuessers(*s.services.Load(), 30))
	s.compareBooks()
}

func isService(name string) bool { return strings.HasPrefix(name, "service") }

func newSoak(t *testing.T) *soak {
	service := busyService(t)
	rules := t.TempDir()
	testkit.Must(t, os.WriteFile(filepath.Join(rules, "edge.yaml"), []byte(soakRules), 0o600))

	// The Go client has a fixed list, so a daemon keeps its address when it restarts.
	daemons := []string{"n1", "n2", "n3"}
	addresses := []string{testkit.FreeAddr(t), testkit.FreeAddr(t), testkit.FreeAddr(t)}
	each := func(s *harness.Setup) {
		if isService(s.Name) {
			s.Program = service
			s.Wrapper = nil // it is a caller, and stays on the core of the load
			s.Args = []string{"--role", "client"}
			return
		}
		s.Args = append(s.Args, "--http", addresses[slices.Index(daemons, s.Name)], "--redis", "127.0.0.1:0", "--grpc", "127.0.0.1:0")
	}
	env := []string{memoryLimit(chartMiB), "MURMURATE_GRPC_DOMAINS_DIR=" + rules}
	s := &soak{trial: newFloodTrial(t, floodOptions{
		ClusterOptions: harness.ClusterOptions{Disks: true, Config: soakPolicies, Env: env, Each: each},
		oneCore:        true,
	})}
	for _, name := range slices.Concat(daemons, []string{"service1", "service2"}) {
		s.Start(name)
	}
	s.awaitMembers()
	time.Sleep(2 * time.Second)

	s.limits = testkit.Value(goclient.New(goclient.Options{Addresses: addresses, Logger: slog.New(slog.DiscardHandler)}))
	t.Cleanup(func() { s.limits.Close(context.Background()) })
	testkit.Must(t, s.limits.Ping(t.Context()))
	s.entrances = []*entrance{middlewareEntrance(), clientEntrance(s.limits), redisEntrance(), envoyEntrance()}
	s.daemons.Store(new([]*harness.Node))
	s.services.Store(new([]*harness.Node))
	for _, n := range s.Nodes {
		s.attach(n)
	}
	calibrateHash(s.Node("service1"))
	return s
}

// awaitMembers waits until every process reaches the daemons.
func (s *soak) awaitMembers() {
	for _, n := range s.Nodes {
		n.Eventually("reach three daemons", func() bool {
			reached := 0
			for _, m := range n.Status().Members {
				if !isService(m.ID) && m.State == "active" && m.Reachable {
					reached++
				}
			}
			return reached == 3
		})
	}
}

// balancing returns the list and the entrances in which a process belongs.
func (s *soak) balancing(n *harness.Node) (*atomic.Pointer[[]*harness.Node], []*entrance) {
	if isService(n.Name) {
		return &s.services, s.entrances[:1]
	}
	return &s.daemons, s.entrances[1:]
}

func (s *soak) attach(n *harness.Node) {
	list, entrances := s.balancing(n)
	list.Store(new(append(slices.Clone(*list.Load()), n)))
	for _, e := range entrances {
		e.attach(n)
	}
}

func (s *soak) detach(n *harness.Node) {
	list, entrances := s.balancing(n)
	list.Store(new(harness.Without(slices.Clone(*list.Load()), n)))
	for _, e := range entrances {
		e.detach(n)
	}
}

// deploy restarts each process in turn, with its name and its disk.
func (s *soak) deploy() {
	for _, old := range slices.Clone(s.Nodes) {
		peak := memoryMiB(old, "VmHWM")
		began := time.Now()
		s.detach(old)
		s.stop(old)
		stopped := time.Now()
		s.attach(s.Start(old.Name))
		s.Require(peak <= chartMiB, "%s stopped in %.1f s and was ready in %.1f s; it had taken up to %d MiB, want at most %d",
			old.Name, stopped.Sub(began).Seconds(), time.Since(stopped).Seconds(), peak, chartMiB)
	}
}

// stop ends a process as an orchestrator does: by force, if it takes too long.
func (s *soak) stop(n *harness.Node) {
	n.Signal(syscall.SIGTERM)
	select {
	case <-n.Done:
	case <-time.After(harness.Patience):
		s.Require(false, "%s did not end within %v of SIGTERM; its log has its goroutines", n.Name, harness.Patience)
		n.Signal(syscall.SIGQUIT)
	}
	if code := n.Wait(); code != 0 {
		s.Require(false, "%s exited with %d, want 0", n.Name, code)
	}
	s.Nodes = harness.Without(s.Nodes, n)
}

// beginRound starts the calls of one round together.
func (s *soak) beginRound(calls *sync.WaitGroup) {
	for _, e := range s.entrances {
		for range e.callsPerRound {
			if call := e.reserve(); call != nil {
				calls.Go(call)
			}
		}
	}
}

// admittedRounds returns the checks that have been admitted, divided by those of a round.
func (s *soak) admittedRounds() float64 {
	var admitted, perRound int
	for _, e := range s.entrances {
		counts, _ := e.sofar()
		admitted += counts.admitted
		perRound += e.callsPerRound * e.checksPerCall
	}
	return float64(admitted) / float64(perRound)
}

// measurePeak takes the best rate of several numbers of callers, who each wait for one round before the next.
func (s *soak) measurePeak(each time.Duration) {
	for _, callers := range []int{8, 32, 128} {
		before := s.admittedRounds()
		began := time.Now()
		harness.InParallel(callers, callers, func(int) {
			for time.Since(began) < each {
				var round sync.WaitGroup
				s.beginRound(&round)
				round.Wait()
			}
		})
		rate := (s.admittedRounds() - before) / time.Since(began).Seconds()
		s.T.Logf("%d callers: %.0f rounds a second", callers, rate)
		s.peak = max(s.peak, rate)
	}
	if s.peak == 0 {
		s.T.Fatal("a moderate load got nothing admitted")
	}
}

// offer begins rounds by the clock, whether or not earlier ones have been answered.
func (s *soak) offer(perSecond float64, calls *sync.WaitGroup) (stop func()) {
	began := time.Now()
	return harness.Load{Interval: 5 * time.Millisecond, Callers: 1}.Start(s.T, func(int) {
		due := int64(time.Since(began).Seconds() * perSecond)
		// A generator that has fallen behind catches up in steps, so that it can still be stopped.
		for range min(due-s.offered.Load(), 1000) {
			s.offered.Add(1)
			s.beginRound(calls)
		}
	}).Stop
}

// judgeLoad reports what each entrance got during a stretch, in multiples of its part of the peak.
func (s *soak) judgeLoad(stretch string, during func()) {
	s.T.Logf("--- %s", stretch)
	before := make([]bulkCounts, len(s.entrances))
	unsentBefore := make([]int, len(s.entrances))
	for i, e := range s.entrances {
		before[i], unsentBefore[i] = e.sofar()
	}
	offeredBefore := s.offered.Load()
	roundsBefore := s.admittedRounds()
	began := time.Now()
	during()
	peakRounds := s.peak * time.Since(began).Seconds()

	for i, e := range s.entrances {
		counts, unsent := e.sofar()
		ofPeak := func(checks int) float64 {
			return float64(checks) / float64(e.callsPerRound*e.checksPerCall) / peakRounds
		}
		admitted := counts.admitted - before[i].admitted
		denied := counts.denied - before[i].denied
		s.Require(admitted > 0 && denied == 0, "%s: %.2f of its peak admitted, %.2f refused, %.2f unanswered, %.2f not sent; %d denied; want some admitted and none denied",
			e.name, ofPeak(admitted), ofPeak(counts.refused-before[i].refused), ofPeak(counts.lost-before[i].lost), ofPeak(unsent-unsentBefore[i]), denied)
	}
	offered := float64(s.offered.Load()-offeredBefore) / peakRounds
	s.Require(offered >= soakFactor*0.9, "%.1f times the peak was offered, want about %d; less means that the test lacks CPU", offered, soakFactor)
	all := (s.admittedRounds() - roundsBefore) / peakRounds
	s.Require(all < soakFactor*0.8, "%.2f of the peak was admitted in all, want well under %d, or it was no overload", all, soakFactor)
}

// runSteadily watches the memory while the services hash in bursts. Each third of the time begins with a
// burst, so that the thirds compare. Constant hashing would take the CPU that overloads the daemons.
func (s *soak) runSteadily(lasts time.Duration) {
	const callers = 20
	third := lasts / 3
	var bursts sync.WaitGroup
	defer bursts.Wait()
	bursts.Go(func() {
		harness.Load{Interval: third, Callers: 1, Calls: 3}.Run(func(int) {
			stop := startHashing(s.T, *s.services.Load(), "/free", callers)
			time.Sleep(third / 4)
			s.T.Logf("a burst of hashes: %v", stop())
		})
	})
	s.watchMemory(lasts)
}

// watchMemory compares each process's memory in the last two thirds of the given time. In the first,
// a new process fills its tables and queues.
func (s *soak) watchMemory(lasts time.Duration) {
	const samples = 30
	means := make([][3]float64, len(s.Nodes))
	began := time.Now()
	for sample := range 3 * samples {
		time.Sleep(time.Until(began.Add(lasts * time.Duration(sample+1) / (3 * samples))))
		for i, n := range s.Nodes {
			means[i][sample/samples] += float64(memoryMiB(n, "VmRSS")) / samples
		}
	}
	for i, n := range s.Nodes {
		growth := means[i][2] / means[i][1]
		s.Require(growth <= mostGrowth, "%s had %.0f MiB by thirds; the last is %.2f of the second, want at most %v", n.Name, means[i], growth, mostGrowth)
	}
	s.requireMemoryWithin(chartMiB)
}

// startSpentLogins spends some keys, and keeps trying them through the middleware and the Go client.
func (s *soak) startSpentLogins() (requireStillSpent func()) {
	users := s.FreshKeys(31) // an odd number, so that each meets both services
	byMiddleware := func(i int) bulkCounts {
		services := *s.services.Load()
		return postCounted(services[i%len(services)], "/login?user="+users[i%len(users)], "")
	}
	byClient := func(i int) bulkCounts { return checkByClient(s.limits, "login", users[i%len(users)]) }

	attempts := make(map[string]*bystanders)
	for name, login := range map[string]func(int) bulkCounts{"middleware": byMiddleware, "Go client": byClient} {
		s.requireAdmitted("logins before the load, by the "+name, inTurn(serviceLogins*len(users), login))
		attempts[name] = startBystanders(s.T, 10, login)
	}
	return func() {
		for name, b := range attempts {
			b.stop()
			s.Require(b.counts.admitted == 0, "spent keys, by the %s: %v; want none admitted", name, b.counts)
		}
	}
}

// startAuditor begins billing traffic over HTTP, with repeats, settlements and resets.
func (s *soak) startAuditor() (finish func()) {
	nodes := func() (via []auditload.Node) {
		for _, n := range *s.daemons.Load() {
			via = append(via, n.Audited())
		}
		return via
	}
	auditor := auditload.New(auditload.Options{
		Seed: uint64(len(s.auditors)), Budgets: auditload.AllBudgets, Keys: 60, Nodes: nodes, Skew: harness.AuditSkew, TrustErrors: true,
	})
	s.auditors = append(s.auditors, auditor)
	stop := auditor.Start(20)
	return func() {
		stop()
		auditor.SettleOpen()
	}
}

func (s *soak) compareBooks() {
	for _, auditor := range s.auditors {
		report := auditor.Audit(chaosAuditWithin)
		s.Require(len(report.Problems) == 0, "an auditor found %d problems, want 0; %v\n%s", len(report.Problems), report, firstLines(report.Problems))
	}
	daemon := (*s.daemons.Load())[0]
	byClient, byRedis := s.entrances[1].counts, s.entrances[2].counts
	agrees, figures := awaitUsage(daemon, "by-client", soakKeys, byClient)
	s.Require(agrees, "%s", figures)

	redis := redistest.Dial(s.T, daemon.Address("redis"))
	sum := 0
	for _, key := range harness.NumberedKeys(soakKeys) {
		count, err := strconv.Atoi(strings.Trim(redis.Do("INCRBY", key, "0"), ":\r\n"))
		testkit.Must(s.T, err)
		sum += count
	}
	s.Require(byRedis.explains(sum), "the Redis counters add up to %d, want the %d acknowledged and at most %d in doubt", sum, byRedis.admitted, byRedis.inDoubt)
}
