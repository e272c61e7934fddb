package harness

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/base/socketerr"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/timing"
)

const (
	// lookEvery is how often the balancer looks whether a node is ready.
	lookEvery = 50 * time.Millisecond
	// stoodStill is when sessions between nodes may have been down (300 ms without
	// an answer), so that shares are due.
	stoodStill = 150 * time.Millisecond
	// mostInFlight bounds what a cluster owes answers to.
	mostInFlight = 64
)

// Traffic asks a cluster at a steady rate, as clients behind a load balancer
// do: over connections that are kept, and only at nodes that are ready. A check
// that was not written, because its connection was refused, goes to the next node.
type Traffic struct {
	PerSecond int
	Keys      []string // asked in turn
	Body      string   // of a check; %q is the key
	// ProbeTimeout bounds the wait for /readyz. A probe that times out is not counted as a
	// stall, because its node may be ending. 0: a second.
	ProbeTimeout time.Duration

	t       *testing.T
	client  *http.Client // of the balancer
	ending  chan struct{}
	running sync.WaitGroup // the balancer's probes
	load    *Generator
	began   time.Time
	begun   atomic.Int64 // checks

	mu    sync.Mutex
	known []*Node // that run
	dying map[*Node]bool
	ready []*Node
	turn  int
	tally Tally
}

// Tally is what came of some traffic.
type Tally struct {
	Keys    map[string]PerKey
	Sources map[string]int
	Failed  []error // of checks without a decision
	again   int     // checks whose node was killed, and that were asked anew
	Slowest time.Duration
	// Late are the checks that took longer than the default wait for an owner.
	Late   []LateCheck
	lasted time.Duration
	// Stood is the longest that a node took to say whether it is ready: it, or the
	// whole machine, stood still.
	Stood time.Duration
}

// LateCheck is when a late check began, and how long it took.
type LateCheck struct {
	Began time.Time
	Took  time.Duration
}

// PerKey is what the callers of one key saw.
type PerKey struct {
	asked, Admitted int
	Elsewhere       int         // decided by others than the owner
	Counted         []time.Time // when admissions were answered, but for those of shares
}

// NumberedKeys are n keys.
func NumberedKeys(n int) []string {
	keys := make([]string, n)
	for i := range keys {
		keys[i] = fmt.Sprintf("key-%d", i)
	}
	return keys
}

// Start begins to ask the nodes, until Stop.
func (l *Traffic) Start(t *testing.T, nodes ...*Node) {
	t.Helper()
	l.t = t
	l.ending = make(chan struct{})
	l.client = &http.Client{Timeout: cmp.Or(l.ProbeTimeout, time.Second), Transport: Client.Transport}
	l.tally = Tally{Keys: make(map[string]PerKey), Sources: make(map[string]int)}
	for _, n := range nodes {
		l.Add(n)
	}
	testkit.Eventually(t, "a node that is ready", func() bool { return l.next() != nil })
	l.began = time.Now()
	l.load = Load{Interval: PerSecond(l.PerSecond), Callers: mostInFlight}.Start(t, func(i int) {
		l.begun.Add(1)
		l.ask(l.Keys[i%len(l.Keys)])
	})
	t.Cleanup(func() { l.Stop() })
}

// Add has the balancer know n, for as long as it runs.
func (l *Traffic) Add(n *Node) {
	l.mu.Lock()
	l.known = append(l.known, n)
	l.mu.Unlock()
	l.running.Go(func() {
		look := time.NewTicker(lookEvery)
		defer look.Stop()
		for {
			l.look(n)
			select {
			case <-look.C:
			case <-n.Done:
				l.mu.Lock()
				l.known = Without(l.known, n)
				l.mu.Unlock()
				l.mark(n, false)
				return
			case <-l.ending:
				return
			}
		}
	})
}

func (l *Traffic) look(n *Node) {
	began := time.Now()
	resp, err := l.client.Get("http://" + n.HTTP + "/readyz")
	if err == nil {
		_ = resp.Body.Close()
	}
	l.mark(n, err == nil && resp.StatusCode == http.StatusOK)
	l.mu.Lock()
	defer l.mu.Unlock()
	if err == nil { // a node that ends lets some wait whom it does not take in any more
		l.tally.Stood = max(l.tally.Stood, time.Since(began))
	}
}

func (l *Traffic) mark(n *Node, ready bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.ready = Without(l.ready, n)
	if ready {
		l.ready = append(l.ready, n)
	}
}

// Kill ends n without a word. Who has asked it and gets no answer asks another one.
func (l *Traffic) Kill(n *Node) {
	l.mu.Lock()
	if l.dying == nil {
		l.dying = make(map[*Node]bool)
	}
	l.dying[n] = true
	l.mu.Unlock()
	n.Signal(syscall.SIGKILL)
	n.Wait()
}

// diesOf reports whether a check at n has failed because that is being killed.
func (l *Traffic) diesOf(n *Node, err error) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err == nil || !l.dying[n] {
		return false
	}
	l.tally.again++
	return true
}

// next is the node whose turn it is, nil if none runs. If none is ready, any
// will do.
func (l *Traffic) next() *Node {
	l.mu.Lock()
	defer l.mu.Unlock()
	from := l.ready
	if len(from) == 0 {
		from = l.known
	}
	if len(from) == 0 {
		return nil
	}
	l.turn++
	return from[l.turn%len(from)]
}

var errNoNode = errors.New("no node runs")

// ask has one check decided by any node, and counts what came of it.
func (l *Traffic) ask(key string) {
	began := time.Now()
	a := Answer{}
	err := errNoNode
	for n := l.next(); n != nil; n = l.next() {
		a, err = Check(n.HTTP, fmt.Sprintf(l.Body, key))
		if (!l.diesOf(n, err) && !socketerr.Is(err, socketerr.Refused)) || time.Since(began) > Patience {
			break
		}
		l.mark(n, false)
	}
	took := time.Since(began)
	l.mu.Lock()
	defer l.mu.Unlock()
	k := l.tally.Keys[key]
	k.asked++
	if err != nil {
		l.tally.Failed = append(l.tally.Failed, fmt.Errorf("%s after %v: %w", key, took, err))
	} else {
		l.tally.Sources[a.Source]++
		if a.Allowed {
			k.Admitted++
			if a.Source != "share" {
				k.Counted = append(k.Counted, began.Add(took))
			}
		}
		if !a.Exact() {
			k.Elsewhere++
		}
	}
	l.tally.Keys[key] = k
	l.tally.Slowest = max(l.tally.Slowest, took)
	if took > timing.Deadline {
		l.tally.Late = append(l.tally.Late, LateCheck{Began: began, Took: took})
	}
}

// Turns waits until every key has been asked so many times from now on.
func (l *Traffic) Turns(times int) {
	l.t.Helper()
	until := l.begun.Load() + int64(times*len(l.Keys))
	testkit.Eventually(l.t, fmt.Sprintf("every key to be asked %d times", times), func() bool { return l.begun.Load() >= until })
}

// Stop stops asking, and returns what came of it when all answers are there.
func (l *Traffic) Stop() *Tally {
	if !IsClosed(l.ending) {
		close(l.ending)
		l.tally.lasted = time.Since(l.began)
	}
	l.load.Stop()
	l.running.Wait()
	return &l.tally
}

// Checks is how many checks there were.
func (c *Tally) Checks() (total int) {
	for _, k := range c.Keys {
		total += k.asked
	}
	return total
}

// Admitted is how often any key was.
func (c *Tally) Admitted() (total int) {
	for _, k := range c.Keys {
		total += k.Admitted
	}
	return total
}

// excess counts the keys by how much more often each was admitted than limit,
// or less often than it was due.
func (c *Tally) excess(limit int) map[int]int {
	by := make(map[int]int)
	for _, k := range c.Keys {
		by[k.Admitted-min(k.asked, limit)]++
	}
	return by
}

// RequireExact checks that every answer is an owner's decision, and that each key was
// admitted as often as it was asked, up to limit. If a node stood still there may
// be shares, and the keys that they were of are left out.
func (c *Tally) RequireExact(t *testing.T, limit int) {
	t.Helper()
	t.Log(c.Report(limit))
	for _, err := range c.Failed[:min(len(c.Failed), 10)] {
		t.Error(err)
	}
	if len(c.Failed) > 0 {
		t.Errorf("%d checks failed", len(c.Failed))
	}
	if c.Sources["owner"]+c.Sources["denied_cache"] != c.Checks() && c.Stood < stoodStill {
		t.Errorf("%d checks were decided by %v, want the owner alone", c.Checks(), c.Sources)
	}
	for name, k := range c.Keys {
		if want := min(k.asked, limit); k.Admitted != want && k.Elsewhere == 0 {
			t.Errorf("%s was admitted %d times, want %d", name, k.Admitted, want)
		}
	}
}

// RequireInTime checks that no answer took longer than the default wait for an owner, the way
// there and back, and what the machine stood still.
func (c *Tally) RequireInTime(t *testing.T) {
	t.Helper()
	const wait, way = 800 * time.Millisecond, 25 * time.Millisecond
	if c.Slowest > wait+way+c.Stood {
		t.Errorf("an answer took %v", c.Slowest)
	}
}

// Report are the figures in one line.
func (c *Tally) Report(limit int) string {
	return fmt.Sprintf("%d checks in %v, %d failed, %d asked again, decided by %v, slowest %v, stood still %v; admitted beyond %d: %s",
		c.Checks(), c.lasted.Round(time.Millisecond), len(c.Failed), c.again, c.Sources,
		c.Slowest.Round(100*time.Microsecond), c.Stood.Round(time.Millisecond), limit, Distribution(c.excess(limit)))
}

// Distribution are the counts of a distribution in order.
func Distribution(by map[int]int) string {
	var parts []string
	for _, excess := range slices.Sorted(maps.Keys(by)) {
		parts = append(parts, fmt.Sprintf("%+d: %d keys", excess, by[excess]))
	}
	return strings.Join(parts, ", ")
}
