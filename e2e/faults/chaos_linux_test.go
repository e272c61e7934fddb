package faults

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/audit/auditload"
)

var (
	chaosDuration = flag.Duration("chaos-duration", 20*time.Minute, "how long TestLongChaos begins new faults")
	chaosSeed     = flag.Uint64("chaos-seed", 0, "seed of the faults of TestLongChaos; 0 picks one")
	chaosOnly     = flag.String("chaos-faults", "", "comma-separated faults that TestLongChaos uses (default all)")
	chaosRate     = flag.Int("chaos-rate", 300, "checks a second in TestLongChaos")
)

const (
	chaosMinNodes, chaosMaxNodes = 3, 6
	chaosHosts                   = chaosMaxNodes + chaosMaxDiskless + 2
	// chaosMaxSplit lets some splits outlast provisionalAfter, and stays far
	// below cluster.evict_after.
	chaosMaxSplit = 20 * time.Second
)

// chaosProcess is one run of the daemon, or of an application that embeds a server.
type chaosProcess struct {
	*harness.Node
	id, host string
	disk     string // empty if it has no data directory
	embeds   bool

	// These are guarded by chaos.mu.
	stalled, ending bool
	resumed         time.Time
}

// chaos is the state of TestLongChaos. Faults run on the test's goroutine.
type chaos struct {
	t      *testing.T
	rng    *rand.Rand
	bridge *harness.Bridge
	// config is for the processes with a disk, and disklessConfig for the others.
	config, disklessConfig harness.Setup
	dir                    string
	// started and keysMade number the processes and the keys.
	started  int
	keysMade atomic.Int64
	record   chaosRecord
	fault    *chaosFault // the current one
	audits   []*chaosAudit
	bulk     bulkCounts // the batches of all spikes
	lost     []string   // the members that have lost their disks, and are not evicted yet

	mu       sync.Mutex      // guards record.calls, and the two lists against the load
	running  []*chaosProcess // those with a disk
	diskless []*chaosProcess
}

// TestLongChaos runs random faults against real processes under steady load. They have
// default settings, but small tables. See the job chaos in e2e/long/jobs, and chaosRecord.check and
// chaos.withAudit for what it requires.
func TestLongChaos(t *testing.T) {
	harness.Long(t)
	kinds := slices.Sorted(maps.Keys(chaosFaults))
	if *chaosOnly != "" {
		only := strings.Split(*chaosOnly, ",")
		if slices.ContainsFunc(only, func(kind string) bool { return chaosFaults[kind] == nil }) {
			t.Fatalf("-chaos-faults: got %q, want some of %v", *chaosOnly, kinds)
		}
		kinds = only
	}
	if *chaosRate < 1 || *chaosRate > 10_000 {
		t.Fatalf("-chaos-rate: got %d, want 1 to 10000", *chaosRate)
	}
	// After Ctrl-C the test ends normally, so that it removes its namespaces.
	interrupt, stop := signal.NotifyContext(t.Context(), os.Interrupt)
	defer stop()
	seed := cmp.Or(*chaosSeed, 1+rand.Uint64N(1e9))
	c := &chaos{t: t, rng: rand.New(rand.NewPCG(seed, 0)), bridge: harness.NewBridge(t, chaosHosts)}
	c.prepare()
	t.Logf("seed %d; logs are in %s", seed, c.dir)
	for range chaosMinNodes + c.rng.IntN(chaosMaxNodes-chaosMinNodes+1) {
		c.launch("", "")
		// Nodes that start before there is a cluster could found one each.
		first := c.running[0]
		first.AwaitReady()
	}
	c.launchDiskless(chaosMaxDiskless)
	if err := retryPatiently(c.healthy); err != nil {
		t.Fatal("before any fault:", err)
	}
	calibrateHash(c.application(c.embedded()[0]))

	stopLoad := c.startLoad(rand.New(rand.NewPCG(seed, 1)))
	defer func() { // also after a t.Fatal
		stopLoad()
		c.report(seed)
	}()
	end := time.Now().Add(*chaosDuration)
	var deck []string
	for time.Now().Before(end) {
		if len(deck) == 0 {
			deck = shuffled(c.rng, kinds)
		}
		c.withAudit(func() {
			time.Sleep(reconcileWithin + c.between(0, 3*time.Second))
			if interrupt.Err() != nil {
				t.Fatal("interrupted")
			}
			c.inject(deck[0])
		})
		deck = deck[1:]
	}
	c.evictLost()
	time.Sleep(reconcileWithin)
	if c.fault != nil {
		time.Sleep(time.Until(c.fault.ended.Add(healsWithin)))
	}
	stopLoad()
	c.checkFreshKeys()
	c.checkSteadyRoles(c.diskless)
	c.auditAgain()
}

func shuffled[T any](rng *rand.Rand, list []T) []T {
	list = slices.Clone(list)
	rng.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	return list
}

func (c *chaos) between(least, most time.Duration) time.Duration {
	return (least + time.Duration(c.rng.Int64N(int64(most-least)))).Round(time.Millisecond)
}

// prepare makes the run's directory and the settings that all nodes share.
func (c *chaos) prepare() {
	var err error
	c.dir, err = os.MkdirTemp("", "murmurate-chaos-")
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() {
		if !c.t.Failed() {
			_ = os.RemoveAll(c.dir)
		}
	})
	var seeds []string
	for i := range chaosHosts {
		seeds = append(seeds, harness.HostAddress(fmt.Sprint("n", i+1))+":7381")
	}
	join := []string{"--join", strings.Join(seeds, ",")}
	withoutQuotas := fmt.Sprintf("limiter: {max_keys: %d}\n", chaosMaxKeys()) + chaosPolicies
	withQuotas := withoutQuotas + chaosQuotas + chaosFloodPolicies + auditload.Policies
	c.config.Args = slices.Concat(harness.Configured(c.t, withQuotas).Args, join)
	c.disklessConfig.Args = slices.Concat(harness.Configured(c.t, withoutQuotas).Args, join)
}

// launch starts a process with a disk. An empty name or disk is a new one.
func (c *chaos) launch(name, disk string) {
	p := c.newProcess()
	p.embeds = c.nextEmbeds()
	p.disk = cmp.Or(disk, filepath.Join(c.dir, p.id+".disk"))
	s := c.config
	s.Args = slices.Concat(s.Args, []string{"--data-dir", p.disk})
	c.start(p, name, s)

	c.mu.Lock()
	defer c.mu.Unlock()
	c.running = append(c.running, p)
}

// newProcess chooses an ID and a free host.
func (c *chaos) newProcess() *chaosProcess {
	c.started++
	p := &chaosProcess{id: fmt.Sprint("p", c.started)}
	for p.host == "" || slices.ContainsFunc(c.all(), func(other *chaosProcess) bool { return other.host == p.host }) {
		p.host = fmt.Sprint("n", 1+c.rng.IntN(chaosHosts))
	}
	return p
}

// start runs p, and waits until it listens.
func (c *chaos) start(p *chaosProcess, name string, config harness.Setup) {
	log, err := os.Create(c.logOf(p))
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { _ = log.Close() })
	s := c.bridge.On(p.host, config)
	s.Name = cmp.Or(name, p.id)
	s.Log = log
	if p.embeds {
		s.Program = busyService(c.t)
		s.Args = append(s.Args, "--app-port", chaosAppPort)
		s.Env = append(s.Env, "GOMAXPROCS=2") // so that hashes queue on a large machine too
	}
	disk := filepath.Base(cmp.Or(p.disk, "no disk"))
	c.note("start %s as %s at %s on %s, embedded: %t", p.id, s.Name, harness.HostAddress(p.host), disk, p.embeds)
	p.Node = harness.Start(c.t, s)
}

// terminate takes processes out of the load, signals them and waits for their end.
func (c *chaos) terminate(sig syscall.Signal, victims ...*chaosProcess) {
	c.mu.Lock()
	isVictim := func(p *chaosProcess) bool { return slices.Contains(victims, p) }
	c.running = slices.DeleteFunc(c.running, isVictim)
	c.diskless = slices.DeleteFunc(c.diskless, isVictim)
	for _, p := range victims {
		p.ending = true
	}
	c.mu.Unlock()
	for _, p := range victims {
		c.note("signal %s: %v", p.id, sig)
		p.Signal(sig)
	}
	for _, p := range victims {
		if code := p.Wait(); sig == syscall.SIGTERM {
			c.checkOrderlyStop(p, code)
		}
	}
}

// checkOrderlyStop requires that a process which has exited with code has left the cluster.
func (c *chaos) checkOrderlyStop(p *chaosProcess, code int) {
	if code != 0 {
		c.record.violate("orderly stop failed", "%s: %s exited with %d", stamp(time.Now()), p.id, code)
	}

	// Such a member stays down, and would make the recovery from a much later fault fail instead.
	log := testkit.Value(os.ReadFile(c.logOf(p)))
	if strings.Contains(string(log), "the handoff is incomplete") {
		c.record.violate("orderly stop failed", "%s: %s ran out of time for its handoff", stamp(time.Now()), p.id)
	}
}

func (c *chaos) logOf(p *chaosProcess) string { return filepath.Join(c.dir, p.id+".log") }

// note adds a line to the run's timeline.
func (c *chaos) note(format string, args ...any) {
	line := stamp(time.Now()) + " " + fmt.Sprintf(format, args...)
	c.record.timeline = append(c.record.timeline, line)
	fmt.Println(line)
}

// healthy returns nil if all running nodes are ready, agree on the ring, and
// reach those with a disk as active members. The others must be clients. Dead members may still be listed.
func (c *chaos) healthy() error {
	var digest string
	for _, p := range c.all() {
		if !harness.IsClosed(p.Ready) || harness.IsClosed(p.Done) {
			return fmt.Errorf("%s is not ready, or has exited", p.id)
		}
		resp, err := harness.Client.Get("http://" + p.HTTP + "/v1/cluster")
		if err != nil {
			return fmt.Errorf("%s: %w", p.id, err)
		}
		var s harness.ClusterStatus
		err = json.NewDecoder(resp.Body).Decode(&s)
		_ = resp.Body.Close()
		if err != nil {
			return fmt.Errorf("%s: /v1/cluster: status %d: %w", p.id, resp.StatusCode, err)
		}
		if p.isDiskless() && !s.IsClient(p.Name) {
			return fmt.Errorf("%s has no disk, and is not a client", p.id)
		}
		digest = cmp.Or(digest, s.Digest)
		if s.Digest != digest {
			return fmt.Errorf("%s and %s have different rings", c.running[0].id, p.id)
		}
		active := make(map[string]bool)
		for _, m := range s.Members {
			active[m.ID] = m.State == "active" && m.Reachable
		}
		for _, other := range c.running {
			if !active[other.Name] {
				return fmt.Errorf("%s does not reach %s as an active member", p.id, other.id)
			}
		}
	}
	return nil
}

// checkFreshKeys requires that new keys get exactly their limit.
func (c *chaos) checkFreshKeys() {
	for _, policy := range chaosLimited {
		via := c.serving(policy)
		var counts []int
		for range 30 {
			key := c.freshKey()
			admitted := 0
			for i := range 2 * chaosLimit {
				if c.call(via[i%len(via)], chaosCall{policy: policy, key: key}).allowed {
					admitted++
				}
			}
			counts = append(counts, admitted)
			if admitted != chaosLimit {
				c.record.violate("limit not whole at the end", "%s: %s/%s got %d of %d", stamp(time.Now()), policy, key, admitted, chaosLimit)
			}
		}
		c.record.fresh = append(c.record.fresh, fmt.Sprintf("%s %d to %d", policy, slices.Min(counts), slices.Max(counts)))
	}
}

// report checks the record and prints the summary. After a failure it writes
// the record to the run's directory.
func (c *chaos) report(seed uint64) {
	r := &c.record
	summary := r.check() + c.summarizeAudits()
	fmt.Printf("\nseed %d, %d processes\n%s", seed, c.started, summary)
	var all strings.Builder
	for _, rule := range slices.Sorted(maps.Keys(r.violations)) {
		found := r.violations[rule]
		headline, _, _ := strings.Cut(found[0], "\n")
		c.t.Errorf("%s: %d times, first: %s", rule, len(found), headline)
		for _, text := range found {
			fmt.Fprintf(&all, "%s: %s\n", rule, text)
		}
	}
	if !c.t.Failed() {
		return
	}
	for name, text := range map[string]string{
		"summary.txt":    summary,
		"violations.txt": all.String(),
		"faults.txt":     strings.Join(r.timeline, "\n") + "\n",
		"calls.txt":      listCalls(r.calls),
	} {
		if err := os.WriteFile(filepath.Join(c.dir, name), []byte(text), 0o600); err != nil {
			c.t.Error(err)
		}
	}
	c.t.Logf("see violations.txt, faults.txt, calls.txt and the logs in %s; repeat the faults with -chaos-seed %d", c.dir, seed)
}
