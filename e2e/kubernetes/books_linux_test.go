package kubernetes

import (
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
)

const (
	// bookKeys is enough keys for every pod to own some.
	bookKeys = 24
	// callsPerSecond is the load of one row. Several rows share two cores with Kubernetes.
	callsPerSecond = 40
)

// tally counts what the callers saw in one step.
type tally struct {
	calls     int
	excess    int // calls that passed beyond the limit
	denied    int // calls that were denied within the limit
	failed    int // calls that got no decision
	estimated int // answers in an audit that did not come from the key's owner
	forgotten int // admitted calls that the cluster no longer counts
	invented  int // what the cluster counts beyond the calls that may have passed
	slowest   time.Duration
}

func (t tally) exact() bool { return t == tally{calls: t.calls, slowest: t.slowest} }

func (t tally) String() string {
	return fmt.Sprintf("%d calls, %d over the limit, %d wrongly denied, %d failed, %d estimated, %d forgotten, %d counted twice; the slowest took %d ms",
		t.calls, t.excess, t.denied, t.failed, t.estimated, t.forgotten, t.invented, t.slowest.Milliseconds())
}

// books are the callers' own records. Each key has used up the small limit, so it must always be
// denied there. Under the large limit it must always pass, and the cluster must count each call once.
type books struct {
	row   *row
	first int // the first of bookKeys keys

	mu       sync.Mutex
	admitted [bookKeys]int // under the large limit
	unsure   [bookKeys]int // failed calls, which may have been counted
	tally    tally         // since the last verdict
}

// newBooks takes keys that the row has not used.
func (r *row) newBooks() *books {
	return &books{row: r, first: int(r.keys.Add(bookKeys)) - bookKeys}
}

// openBooks uses up the small limit of new keys, through the Service.
func (r *row) openBooks() *books {
	r.t.Helper()
	b := r.newBooks()
	b.spend(r.front.serviceHost())
	b.verdict("spending the limits")
	return b
}

// call makes a call, and enters it if it gets no decision.
func (b *books) call(client *http.Client, host, limit string, key int) answer {
	began := time.Now()
	a := b.row.front.check(client, host, limit, b.first+key)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.tally.calls++
	b.tally.slowest = max(b.tally.slowest, time.Since(began))
	if !a.admitted() && !a.denied() {
		b.tally.failed++
		b.row.steps.Printf("FAILED: %s, key %d, at %s: %v", limit, b.first+key, host, a)
	}
	return a
}

// spend offers each key more than the small limit, from all the hosts in turn. Exactly the limit must pass.
func (b *books) spend(hosts ...string) {
	harness.InParallel(bookKeys, 3, func(key int) {
		passed := 0
		for i := range smallLimit + 2*len(hosts) {
			if b.call(b.row.front.pooled, hosts[(key+i)%len(hosts)], small, key).admitted() {
				passed++
			}
		}
		if passed != smallLimit {
			b.row.steps.Printf("WRONG: key %d passed %d times under a limit of %d", b.first+key, passed, smallLimit)
		}
		b.mu.Lock()
		b.tally.excess += max(0, passed-smallLimit)
		b.tally.denied += max(0, smallLimit-passed)
		b.mu.Unlock()
		b.callLarge(b.row.front.pooled, hosts[key%len(hosts)], key)
	})
}

func (b *books) callSmall(client *http.Client, host string, key int) {
	if a := b.call(client, host, small, key); a.admitted() {
		b.row.steps.Printf("OVER THE LIMIT: key %d, at %s: %v", b.first+key, host, a)
		b.mu.Lock()
		defer b.mu.Unlock()
		b.tally.excess++
	}
}

func (b *books) callLarge(client *http.Client, host string, key int) answer {
	a := b.call(client, host, large, key)
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case a.admitted():
		b.admitted[key]++
	case a.denied():
		b.tally.denied++
		b.row.steps.Printf("WRONGLY DENIED: key %d, at %s: %v", b.first+key, host, a)
	default:
		b.unsure[key]++
	}
	return a
}

// clusterState says which pods are known to be up during an audit.
type clusterState int

const (
	whole    clusterState = iota // all, so only a key's owner may answer
	starting                     // only the audited one, so a standby may answer for an owner that is still down
)

// audit asks a host about every key, and compares its counts with the books. No other call may be in flight.
func (b *books) audit(host string, state clusterState) {
	for key := range bookKeys {
		b.callSmall(b.row.front.unpooled, host, key)
		a := b.callLarge(b.row.front.unpooled, host, key)
		if !a.admitted() {
			continue
		}
		takenOver := state == starting && a.fromStandby()
		if a.estimated() && !takenOver {
			b.tally.estimated++
			b.row.steps.Printf("ESTIMATED: key %d, at %s: %v", b.first+key, host, a)
			continue
		}
		counted := largeLimit - a.remaining
		forgotten := max(0, b.admitted[key]-counted)
		invented := max(0, counted-b.admitted[key]-b.unsure[key])
		if forgotten+invented > 0 {
			b.row.steps.Printf("MISCOUNTED: key %d, at %s: %d counted, %d admitted, %d unanswered: %v",
				b.first+key, host, counted, b.admitted[key], b.unsure[key], a)
		}
		b.tally.forgotten += forgotten
		b.tally.invented += invented
		// Go on from the cluster's count, so that a later step is not blamed for this one.
		b.admitted[key] = counted
		b.unsure[key] = 0
	}
}

// verdict fails the test unless all was exact since the last verdict.
func (b *books) verdict(step string) {
	b.row.t.Helper()
	if b.tally.exact() {
		b.row.report("%s: exact in %d calls; the slowest took %d ms", step, b.tally.calls, b.tally.slowest.Milliseconds())
	} else {
		b.row.steps.Printf("%s: NOT EXACT: %v", step, b.tally)
		b.row.t.Errorf("%s: NOT EXACT: %v", step, b.tally)
	}
	b.tally = tally{}
}

// auditPods audits each pod, and gives the verdict.
func (b *books) auditPods(step string) {
	b.row.t.Helper()
	for _, p := range b.row.readyPods() {
		b.audit(p.Status.PodIP, whole)
	}
	b.verdict(step)
}

// during calls the Service while a step runs, and then audits each pod. Half of the calls open a
// new connection, and half reuse one, which stays with its pod until that pod closes it.
func (b *books) during(step string, play func()) {
	b.row.t.Helper()
	f := &b.row.front
	host := f.serviceHost()
	b.row.steps.Printf("%s: the load begins", step)
	load := harness.Load{Interval: harness.PerSecond(callsPerSecond), Callers: 16}.Start(b.row.t, func(i int) {
		client := []*http.Client{f.pooled, f.unpooled}[i%2]
		key := i / 4 % bookKeys
		if i%4 < 2 {
			b.callSmall(client, host, key)
		} else {
			b.callLarge(client, host, key)
		}
	})
	play()
	load.Stop()
	b.auditPods(step)
}
