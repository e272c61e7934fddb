package e2e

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

	"github.com/murmurate/murmurate/internal/testkit"
)

const (
	// lookEvery is how often the balancer looks whether a node is ready.
	lookEvery = 50 * time.Millisecond
	// paceEvery and mostLate are how often, and how late, checks are sent.
	paceEvery = 5 * time.Millisecond
	mostLate  = 50 * time.Millisecond
	// stoodStill is when sessions between nodes may have been down (300 ms without
	// an answer), so that shares are due.
	stoodStill = 150 * time.Millisecond
	// mostInFlight bounds what a cluster owes answers to.
	mostInFlight = 64
)

// traffic asks a cluster at a steady rate, as clients behind a load balancer
// do: over connections that are kept, and only at nodes that are ready. A check
// that was not written, because its connection was refused, goes to the next node.
type traffic struct {
	perSecond int
	keys      []string // asked in turn
	body      string   // of a check; %q is the key
	// probeTimeout bounds the wait for /readyz. A probe that times out is not counted as a
	// stall, because its node may be ending. 0: a second.
	probeTimeout time.Duration

	t       *testing.T
	client  *http.Client // of the balancer
	ending  chan struct{}
	running sync.WaitGroup
	begun   atomic.Int64 // checks

	mu    sync.Mutex
	known []*node // that run
	dying map[*node]bool
	ready []*node
	turn  int
	tally tally
}

// tally is what came of some traffic.
type tally struct {
	keys    map[string]perKey
	sources map[string]int
	failed  []error // of checks without a decision
	again   int     // checks whose node was killed, and that were asked anew
	slowest time.Duration
	lasted  time.Duration
	// stood is the longest that a node took to say whether it is ready: it, or the
	// whole machine, stood still.
	stood time.Duration
}

type perKey struct {
	asked, admitted int
	elsewhere       int         // decided by others than the owner
	counted         []time.Time // when admissions were answered, but for those of shares
}

// numbered are n keys.
func numbered(n int) []string {
	keys := make([]string, n)
	for i := range keys {
		keys[i] = fmt.Sprintf("key-%d", i)
	}
	return keys
}

// start begins to ask the nodes, until end.
func (l *traffic) start(t *testing.T, nodes ...*node) {
	t.Helper()
	l.t = t
	l.ending = make(chan struct{})
	l.client = &http.Client{Timeout: cmp.Or(l.probeTimeout, time.Second), Transport: client.Transport}
	l.tally = tally{keys: make(map[string]perKey), sources: make(map[string]int)}
	for _, n := range nodes {
		l.add(n)
	}
	testkit.Eventually(t, "a node that is ready", func() bool { return l.next() != nil })
	l.running.Go(l.run)
	t.Cleanup(func() { l.end() })
}

// add has the balancer know n, for as long as it runs.
func (l *traffic) add(n *node) {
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
			case <-n.done:
				l.mu.Lock()
				l.known = without(l.known, n)
				l.mu.Unlock()
				l.mark(n, false)
				return
			case <-l.ending:
				return
			}
		}
	})
}

func (l *traffic) look(n *node) {
	began := time.Now()
	resp, err := l.client.Get("http://" + n.http + "/readyz")
	if err == nil {
		_ = resp.Body.Close()
	}
	l.mark(n, err == nil && resp.StatusCode == http.StatusOK)
	l.mu.Lock()
	defer l.mu.Unlock()
	if err == nil { // a node that ends lets some wait whom it does not take in any more
		l.tally.stood = max(l.tally.stood, time.Since(began))
	}
}

func (l *traffic) mark(n *node, ready bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.ready = without(l.ready, n)
	if ready {
		l.ready = append(l.ready, n)
	}
}

func without(nodes []*node, n *node) []*node {
	return slices.DeleteFunc(nodes, func(other *node) bool { return other == n })
}

// kill ends n without a word. Who has asked it and gets no answer asks another one.
func (l *traffic) kill(n *node) {
	l.mu.Lock()
	if l.dying == nil {
		l.dying = make(map[*node]bool)
	}
	l.dying[n] = true
	l.mu.Unlock()
	n.signal(syscall.SIGKILL)
	n.end()
}

// diesOf reports whether a check at n has failed because that is being killed.
func (l *traffic) diesOf(n *node, err error) bool {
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
func (l *traffic) next() *node {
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

// run keeps to the rate, but for what a busy machine has delayed by more than a
// moment or has no room for: that is left out, not made up for.
func (l *traffic) run() {
	var calls sync.WaitGroup
	defer calls.Wait()
	room := make(chan struct{}, mostInFlight)
	interval := time.Second / time.Duration(l.perSecond)
	pace := time.NewTicker(max(interval, paceEvery))
	defer pace.Stop()
	began := time.Now()
	defer func() { l.tally.lasted = time.Since(began) }()
	sent := began // what was due until then
	for {
		select {
		case <-pace.C:
		case <-l.ending:
			return
		}
		now := time.Now()
		if late := now.Add(-mostLate); sent.Before(late) {
			sent = late
		}
		for ; now.Sub(sent) >= interval; sent = sent.Add(interval) {
			select {
			case room <- struct{}{}:
			default:
				continue
			}
			key := l.keys[int(l.begun.Add(1))%len(l.keys)]
			calls.Go(func() {
				l.ask(key)
				<-room
			})
		}
	}
}

var errNoNode = errors.New("no node runs")

// ask has one check decided by any node, and counts what came of it.
func (l *traffic) ask(key string) {
	began := time.Now()
	a := answer{}
	err := errNoNode
	for n := l.next(); n != nil; n = l.next() {
		a, err = check(n.http, fmt.Sprintf(l.body, key))
		if (!l.diesOf(n, err) && !errors.Is(err, syscall.ECONNREFUSED)) || time.Since(began) > patience {
			break
		}
		l.mark(n, false)
	}
	took := time.Since(began)
	l.mu.Lock()
	defer l.mu.Unlock()
	k := l.tally.keys[key]
	k.asked++
	if err != nil {
		l.tally.failed = append(l.tally.failed, fmt.Errorf("%s after %v: %w", key, took, err))
	} else {
		l.tally.sources[a.Source]++
		if a.Allowed {
			k.admitted++
			if a.Source != "share" {
				k.counted = append(k.counted, began.Add(took))
			}
		}
		if !a.exact() {
			k.elsewhere++
		}
	}
	l.tally.keys[key] = k
	l.tally.slowest = max(l.tally.slowest, took)
}

// turns waits until every key has been asked so many times from now on.
func (l *traffic) turns(times int) {
	l.t.Helper()
	until := l.begun.Load() + int64(times*len(l.keys))
	testkit.Eventually(l.t, fmt.Sprintf("every key to be asked %d times", times), func() bool { return l.begun.Load() >= until })
}

// end stops asking, and returns what came of it when all answers are there.
func (l *traffic) end() *tally {
	select {
	case <-l.ending:
	default:
		close(l.ending)
	}
	l.running.Wait()
	return &l.tally
}

// checks is how many checks there were.
func (c *tally) checks() (total int) {
	for _, k := range c.keys {
		total += k.asked
	}
	return total
}

// admitted is how often any key was.
func (c *tally) admitted() (total int) {
	for _, k := range c.keys {
		total += k.admitted
	}
	return total
}

// excess counts the keys by how much more often each was admitted than limit,
// or less often than it was due.
func (c *tally) excess(limit int) map[int]int {
	by := make(map[int]int)
	for _, k := range c.keys {
		by[k.admitted-min(k.asked, limit)]++
	}
	return by
}

// exact checks that every answer is an owner's decision, and that each key was
// admitted as often as it was asked, up to limit. If a node stood still there may
// be shares, and the keys that they were of are left out.
func (c *tally) exact(t *testing.T, limit int) {
	t.Helper()
	t.Log(c.report(limit))
	for _, err := range c.failed[:min(len(c.failed), 10)] {
		t.Error(err)
	}
	if len(c.failed) > 0 {
		t.Errorf("%d checks failed", len(c.failed))
	}
	if c.sources["owner"]+c.sources["denied_cache"] != c.checks() && c.stood < stoodStill {
		t.Errorf("%d checks were decided by %v, want the owner alone", c.checks(), c.sources)
	}
	for name, k := range c.keys {
		if want := min(k.asked, limit); k.admitted != want && k.elsewhere == 0 {
			t.Errorf("%s was admitted %d times, want %d", name, k.admitted, want)
		}
	}
}

// inTime checks that no answer took longer than the default wait for an owner, the way
// there and back, and what the machine stood still.
func (c *tally) inTime(t *testing.T) {
	t.Helper()
	const wait, way = 800 * time.Millisecond, 25 * time.Millisecond
	if c.slowest > wait+way+c.stood {
		t.Errorf("an answer took %v", c.slowest)
	}
}

// report are the figures in one line.
func (c *tally) report(limit int) string {
	return fmt.Sprintf("%d checks in %v, %d failed, %d asked again, decided by %v, slowest %v, stood still %v; admitted beyond %d: %s",
		c.checks(), c.lasted.Round(time.Millisecond), len(c.failed), c.again, c.sources,
		c.slowest.Round(100*time.Microsecond), c.stood.Round(time.Millisecond), limit, listed(c.excess(limit)))
}

// listed are the counts of a distribution in order.
func listed(by map[int]int) string {
	var parts []string
	for _, excess := range slices.Sorted(maps.Keys(by)) {
		parts = append(parts, fmt.Sprintf("%+d: %d keys", excess, by[excess]))
	}
	return strings.Join(parts, ", ")
}
