package e2e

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
	"syscall"
	"testing"
	"time"
)

var (
	chaosDuration = flag.Duration("chaos-duration", 20*time.Minute, "how long TestLongChaos begins new faults")
	chaosSeed     = flag.Uint64("chaos-seed", 0, "seed of the faults of TestLongChaos; 0 picks one")
	chaosOnly     = flag.String("chaos-faults", "", "comma-separated faults that TestLongChaos uses (default all)")
	chaosRate     = flag.Int("chaos-rate", 300, "checks a second in TestLongChaos")
)

const (
	chaosMinNodes, chaosMaxNodes = 3, 6
	chaosHosts                   = 8
	// chaosMaxSplit stays below the 30 s after which both halves of an even
	// split admit the whole limit, and far below cluster.evict_after.
	chaosMaxSplit = 20 * time.Second
	// chaosDeadline is the default of cluster.deadline.
	chaosDeadline = 50 * time.Millisecond
)

// chaosFaults are the faults by name. A run goes through all of them in random
// order, again and again. Each begins in a cluster that has recovered from the
// last, so a quorum survives or returns on its disks, and no node is killed
// before it could reconcile.
var chaosFaults = map[string]func(*chaos){
	"restart":        func(c *chaos) { c.crash(1, keepDisk|keepName) },
	"rename":         func(c *chaos) { c.crash(1, keepDisk) },
	"replace":        func(c *chaos) { c.crash(1, 0) },
	"kill-many":      func(c *chaos) { c.crash(2+c.rng.IntN(len(c.running)-1), keepDisk) },
	"hiccup":         func(c *chaos) { c.stall(c.between(50*time.Millisecond, 600*time.Millisecond)) },
	"stall":          func(c *chaos) { c.stall(c.between(time.Second, 8*time.Second)) },
	"scale":          (*chaos).scale,
	"split-two":      func(c *chaos) { c.split(twoWayFactor, 2) },
	"split-three":    func(c *chaos) { c.split(sharesFactor, 3) },
	"split-shifting": func(c *chaos) { c.split(shiftingFactor, 2, 2+c.rng.IntN(2), 2) },
}

// chaosProcess is one run of the program.
type chaosProcess struct {
	*node
	id, host, disk string

	// These are guarded by chaos.mu.
	stalled, ending bool
	resumed         time.Time
}

// chaos is the state of TestLongChaos. Faults run on the test's goroutine.
type chaos struct {
	t      *testing.T
	rng    *rand.Rand
	bridge *bridged
	config setup
	dir    string
	// started and keysMade number the processes and the keys.
	started, keysMade int
	record            chaosRecord
	fault             *chaosFault // the current one

	mu      sync.Mutex // guards record.calls, and running against the load
	running []*chaosProcess
}

// TestLongChaos runs random faults against real processes with default
// settings under steady load. See long/chaos, and chaosRecord.check for what it
// requires.
func TestLongChaos(t *testing.T) {
	long(t)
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
	c := &chaos{t: t, rng: rand.New(rand.NewPCG(seed, 0)), bridge: newBridge(t, chaosHosts)}
	c.prepare()
	t.Logf("seed %d; logs are in %s", seed, c.dir)
	for range chaosMinNodes + c.rng.IntN(chaosMaxNodes-chaosMinNodes+1) {
		c.launch("", "")
		// Nodes that start before there is a cluster could found one each.
		first := c.running[0]
		first.await(first.ready, "become ready")
	}
	if err := c.awaitHealthy(); err != nil {
		t.Fatal("before any fault:", err)
	}

	stopLoad := c.startLoad(rand.New(rand.NewPCG(seed, 1)))
	defer func() { // also after a t.Fatal
		stopLoad()
		c.report(seed)
	}()
	end := time.Now().Add(*chaosDuration)
	var deck []string
	for {
		time.Sleep(reconcileWithin + c.between(0, 3*time.Second))
		if interrupt.Err() != nil {
			t.Fatal("interrupted")
		}
		if time.Now().After(end) {
			break
		}
		if len(deck) == 0 {
			deck = shuffled(c.rng, kinds)
		}
		c.inject(deck[0])
		deck = deck[1:]
	}
	if c.fault != nil {
		time.Sleep(time.Until(c.fault.ended.Add(healsWithin)))
	}
	stopLoad()
	c.checkFreshKeys()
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
	if c.dir, err = os.MkdirTemp("", "murmurate-chaos-"); err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() {
		if !c.t.Failed() {
			_ = os.RemoveAll(c.dir)
		}
	})
	var seeds []string
	for i := range chaosHosts {
		seeds = append(seeds, address(fmt.Sprint("n", i+1))+":7381")
	}
	c.config.args = slices.Concat(configured(c.t, chaosPolicies).args, []string{"--join", strings.Join(seeds, ",")})
}

// launch starts a process on a free host. An empty name or disk is a new one.
func (c *chaos) launch(name, disk string) *chaosProcess {
	c.started++
	p := &chaosProcess{id: fmt.Sprint("p", c.started)}
	for p.host == "" || slices.ContainsFunc(c.running, func(other *chaosProcess) bool { return other.host == p.host }) {
		p.host = fmt.Sprint("n", 1+c.rng.IntN(chaosHosts))
	}
	p.disk = cmp.Or(disk, filepath.Join(c.dir, p.id+".disk"))
	log, err := os.Create(filepath.Join(c.dir, p.id+".log"))
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { _ = log.Close() })
	s := c.bridge.on(p.host, c.config)
	s.name, s.log, s.args = cmp.Or(name, p.id), log, append(s.args, "--data-dir", p.disk)
	c.note("start %s as %s at %s on %s", p.id, s.name, address(p.host), filepath.Base(p.disk))
	p.node = start(c.t, s)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.running = append(c.running, p)
	return p
}

// terminate takes processes out of the load, signals them and waits for their end.
func (c *chaos) terminate(sig syscall.Signal, victims ...*chaosProcess) {
	c.mu.Lock()
	c.running = slices.DeleteFunc(c.running, func(p *chaosProcess) bool { return slices.Contains(victims, p) })
	for _, p := range victims {
		p.ending = true
	}
	c.mu.Unlock()
	for _, p := range victims {
		c.note("signal %s: %v", p.id, sig)
		p.signal(sig)
	}
	for _, p := range victims {
		if code := p.end(); sig == syscall.SIGTERM && code != 0 {
			c.record.violate("orderly stop failed", "%s: %s exited with %d", stamp(time.Now()), p.id, code)
		}
	}
}

// note adds a line to the run's timeline.
func (c *chaos) note(format string, args ...any) {
	line := stamp(time.Now()) + " " + fmt.Sprintf(format, args...)
	c.record.timeline = append(c.record.timeline, line)
	fmt.Println(line)
}

// inject runs one fault and waits until the cluster has recovered.
func (c *chaos) inject(kind string) {
	c.fault = &chaosFault{kind: kind, began: time.Now(), factor: sharesFactor}
	c.record.faults = append(c.record.faults, c.fault)
	c.note("fault %d: %s, with %d nodes", len(c.record.faults), kind, len(c.running))
	chaosFaults[kind](c)
	c.fault.ended = time.Now()
	err := c.awaitHealthy()
	c.fault.healed = time.Now()
	if err != nil {
		// More faults would take the run outside the documented bounds.
		c.record.violate("no recovery", "%s: %v after %v: %v", stamp(c.fault.healed), patience, c.fault, err)
		c.t.FailNow()
	}
	c.note("healthy after %v", c.fault.healed.Sub(c.fault.ended).Round(time.Millisecond))
}

func (c *chaos) markOnset() { c.fault.onsets = append(c.fault.onsets, time.Now()) }

// What the successor of a killed process keeps.
const (
	keepDisk = 1 << iota
	keepName
)

// crash kills count processes together, and starts as many a little later.
func (c *chaos) crash(count, keep int) {
	victims := shuffled(c.rng, c.running)[:count]
	c.fault.killed = count
	c.markOnset()
	c.terminate(syscall.SIGKILL, victims...)
	time.Sleep(c.between(0, 4*time.Second))
	for _, p := range victims {
		var name, disk string
		if keep&keepName != 0 {
			name = p.name
		}
		if keep&keepDisk != 0 {
			disk = p.disk
		}
		c.launch(name, disk)
	}
}

func (c *chaos) stall(d time.Duration) {
	p := c.running[c.rng.IntN(len(c.running))]
	c.note("stall %s for %v", p.id, d)
	c.mu.Lock()
	p.stalled = true
	c.mu.Unlock()
	c.markOnset()
	p.signal(syscall.SIGSTOP)
	time.Sleep(d)
	p.signal(syscall.SIGCONT)
	c.mu.Lock()
	p.stalled, p.resumed = false, time.Now()
	c.mu.Unlock()
}

// scale goes to another size, one node at a time.
func (c *chaos) scale() {
	c.fault.factor = exactFactor
	size := len(c.running)
	for size == len(c.running) {
		size = chaosMinNodes + c.rng.IntN(chaosMaxNodes-chaosMinNodes+1)
	}
	for len(c.running) < size {
		c.launch("", "")
	}
	for len(c.running) > size {
		c.terminate(syscall.SIGTERM, c.running[c.rng.IntN(len(c.running))])
	}
}

// split silently divides the nodes into each number of sides in turn, and then
// heals the network.
func (c *chaos) split(factor float64, shapes ...int) {
	c.fault.factor, c.fault.split = factor, true
	for _, count := range shapes {
		nodes := shuffled(c.rng, c.running)
		side, sides := make([]int, len(nodes)), make([][]string, count)
		for i, p := range nodes {
			if side[i] = i; i >= count {
				side[i] = c.rng.IntN(count)
			}
			sides[side[i]] = append(sides[side[i]], p.id)
		}
		var links []link
		for i, from := range nodes {
			for j, to := range nodes {
				if side[i] != side[j] {
					links = append(links, link{from.host, to.host})
				}
			}
		}
		d := c.between(time.Second, chaosMaxSplit/time.Duration(len(shapes)))
		c.note("split into %v for %v", sides, d)
		c.bridge.dropLinks(c.t, links...)
		c.markOnset()
		time.Sleep(d)
	}
	c.bridge.dropLinks(c.t)
}

func (c *chaos) awaitHealthy() error {
	deadline := time.Now().Add(patience)
	for {
		if err := c.healthy(); err == nil || time.Now().After(deadline) {
			return err
		}
		time.Sleep(200 * time.Millisecond)
	}
}

// healthy returns nil if all running nodes are ready, agree on the ring, and
// reach each other as active members. Dead members may still be listed.
func (c *chaos) healthy() error {
	var digest string
	for _, p := range c.running {
		if !isClosed(p.ready) || isClosed(p.done) {
			return fmt.Errorf("%s is not ready, or has exited", p.id)
		}
		resp, err := client.Get("http://" + p.http + "/v1/cluster")
		if err != nil {
			return fmt.Errorf("%s: %w", p.id, err)
		}
		var s clusterStatus
		err = json.NewDecoder(resp.Body).Decode(&s)
		_ = resp.Body.Close()
		if err != nil {
			return fmt.Errorf("%s: /v1/cluster: status %d: %w", p.id, resp.StatusCode, err)
		}
		if digest = cmp.Or(digest, s.Digest); s.Digest != digest {
			return fmt.Errorf("%s and %s have different rings", c.running[0].id, p.id)
		}
		active := make(map[string]bool)
		for _, m := range s.Members {
			active[m.ID] = m.State == "active" && m.Reachable
		}
		for _, other := range c.running {
			if !active[other.name] {
				return fmt.Errorf("%s does not reach %s as an active member", p.id, other.id)
			}
		}
	}
	return nil
}

func isClosed(event <-chan struct{}) bool {
	select {
	case <-event:
		return true
	default:
		return false
	}
}

// chaosKeys picks the keys of one policy. A few keys at a time are asked for
// far more often than any bound admits. One call in five goes to an older key,
// to see that it stays spent.
type chaosKeys struct {
	policy string
	life   time.Duration // how long a key is surely in its first window
	active [8]struct {
		key  string
		left int
	}
	old  []string
	born []time.Time
}

func (k *chaosKeys) next(rng *rand.Rand, fresh func() string) string {
	for len(k.old) > 0 && time.Since(k.born[0]) > k.life {
		k.old, k.born = k.old[1:], k.born[1:]
	}
	if len(k.old) > 0 && rng.IntN(5) == 0 {
		return k.old[rng.IntN(len(k.old))]
	}
	a := &k.active[rng.IntN(len(k.active))]
	if a.left == 0 || !slices.Contains(k.old, a.key) {
		a.key, a.left = fresh(), 3*chaosLimit+rng.IntN(3*chaosLimit)
		k.old, k.born = append(k.old, a.key), append(k.born, time.Now())
	}
	a.left--
	return a.key
}

func (c *chaos) freshKey() string {
	c.keysMade++
	return fmt.Sprint("k", c.keysMade)
}

// startLoad sends checks at a fixed rate, whether or not earlier ones have been
// answered, until stop is called.
func (c *chaos) startLoad(rng *rand.Rand) (stop func()) {
	streams := []*chaosKeys{
		{policy: "available", life: chaosWindow - patience},
		{policy: "conserve", life: chaosWindow - patience},
		{policy: "durable", life: 23 * time.Hour},
	}
	stopped := make(chan struct{})
	var calls sync.WaitGroup
	calls.Go(func() {
		ticker := time.NewTicker(time.Second / time.Duration(*chaosRate))
		defer ticker.Stop()
		for {
			select {
			case <-stopped:
				return
			case <-ticker.C:
			}
			p := c.pick(rng)
			if p == nil {
				continue
			}
			var call chaosCall
			if rng.IntN(10) == 0 {
				call = chaosCall{policy: []string{"login", "available"}[rng.IntN(2)], key: c.freshKey(), first: true}
			} else {
				keys := streams[rng.IntN(len(streams))]
				call = chaosCall{policy: keys.policy, key: keys.next(rng, c.freshKey)}
			}
			calls.Go(func() { c.call(p, call) })
		}
	})
	return sync.OnceFunc(func() { close(stopped); calls.Wait() })
}

// pick returns a process that has become ready, or nil. A stalled process gets
// fewer calls, which it decides when it resumes.
func (c *chaos) pick(rng *rand.Rand) *chaosProcess {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range shuffled(rng, c.running) {
		if isClosed(p.ready) && (!p.stalled || rng.IntN(5) == 0) {
			return p
		}
	}
	return nil
}

// call makes one check and records it.
func (c *chaos) call(p *chaosProcess, call chaosCall) chaosCall {
	call.process, call.sent = p.id, time.Now()
	a, err := check(p.http, fmt.Sprintf(`{"policy":%q,"key":%q}`, call.policy, call.key))
	call.done, call.err = time.Now(), err
	call.status, call.allowed, call.remaining, call.source = a.Status, a.Allowed, a.Remaining, a.Source
	c.mu.Lock()
	defer c.mu.Unlock()
	// A process that resumes closes the connections that have timed out meanwhile.
	call.live = !p.ending && !p.stalled && call.sent.After(p.resumed.Add(500*time.Millisecond))
	c.record.calls = append(c.record.calls, call)
	return call
}

// checkFreshKeys requires that new keys get exactly an ordinary limit. The
// other limits are only measured: dead members reserve escrow until they are
// evicted.
func (c *chaos) checkFreshKeys() {
	for _, policy := range chaosLimited {
		var counts []int
		for range 30 {
			key, admitted, late := "", 0, true
			// A late answer may come from a share, on a busy machine. Try another key.
			for attempt := 0; late && attempt < 3; attempt++ {
				key, admitted, late = c.freshKey(), 0, false
				for i := range 2 * chaosLimit {
					call := c.call(c.running[i%len(c.running)], chaosCall{policy: policy, key: key})
					late = late || call.done.Sub(call.sent) >= chaosDeadline
					if call.allowed {
						admitted++
					}
				}
			}
			counts = append(counts, admitted)
			if policy == "available" && admitted != chaosLimit {
				c.record.violate("limit not whole at the end", "%s: key %s got %d of %d", stamp(time.Now()), key, admitted, chaosLimit)
			}
		}
		c.record.fresh = append(c.record.fresh, fmt.Sprintf("%s %d to %d", policy, slices.Min(counts), slices.Max(counts)))
	}
}

// report checks the record and prints the summary. After a failure it writes
// the record to the run's directory.
func (c *chaos) report(seed uint64) {
	r := &c.record
	summary := r.check()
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
