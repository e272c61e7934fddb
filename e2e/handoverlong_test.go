package e2e

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
)

// The long forms print their figures, and fail on what must hold on any machine.

func TestLongRollingRestart(t *testing.T) {
	long(t)
	for _, size := range []int{3, 8} {
		t.Run(fmt.Sprint(size, " nodes"), func(t *testing.T) { rolls(t, size, 10_000, 2000) })
	}
}

func TestLongScaling(t *testing.T) {
	long(t)
	for _, size := range []int{3, 8} {
		t.Run(fmt.Sprint(size, " nodes"), func(t *testing.T) { scales(t, size, 10_000, 2000) })
	}
}

// given is a number that the script says.
func given(t *testing.T, name string) int {
	t.Helper()
	n, err := strconv.Atoi(os.Getenv(name))
	if err != nil || n < 1000 {
		t.Fatalf("%s=%q is no number from 1000 on", name, os.Getenv(name))
	}
	return n
}

// TestLongMillion fills one node with counters that are used up, and has a
// second one take its half, and then the rest, while some of them are asked for.
func TestLongMillion(t *testing.T) {
	long(t)
	const batch = 1000
	counters := given(t, "E2E_COUNTERS") / batch * batch
	perSecond := given(t, "E2E_FILL")
	s := configured(t, thrice)
	f := newFleet(t, 1, alike(s))
	first := f.nodes[0]
	keys := numbered(counters)
	pace := time.NewTicker(time.Second * batch / time.Duration(perSecond))
	defer pace.Stop()
	for some := range slices.Chunk(keys, batch) {
		var checks []string
		for _, key := range some {
			checks = append(checks, fmt.Sprintf(`{"policy":"thrice","key":%q,"cost":3}`, key))
		}
		<-pace.C
		if status, got := first.post("/v1/check/batch", `{"checks":[`+strings.Join(checks, ",")+`]}`); status != http.StatusOK {
			t.Fatalf("%d %v", status, got)
		}
	}
	if got := first.keys(); got != counters {
		t.Fatalf("the node has %d counters", got)
	}
	usual := &traffic{perSecond: 500, keys: keys, body: thriceBody}
	usual.start(t, first)
	time.Sleep(5 * time.Second) // to compare with
	fmt.Println("before:", usual.end().report(0))
	load := &traffic{perSecond: 500, keys: keys, body: thriceBody}
	load.start(t, first)
	began := time.Now()
	second := f.begin("n2")
	load.add(second)
	var moved int
	testkit.Eventually(t, "all counters to be somewhere", func() bool {
		moved = second.keys()
		return moved > counters/3 && moved+first.keys() == counters
	})
	fmt.Printf("%d of %d counters moved within %v of the second node's start\n", moved, counters, time.Since(began).Round(time.Millisecond))
	began = time.Now()
	f.end(first)
	fmt.Printf("the first node handed off the rest and exited within %v\n", time.Since(began).Round(time.Millisecond))
	got := load.end()
	fmt.Println("meanwhile:", got.report(0))
	got.inTime(t)
	if has := second.keys(); has != counters {
		t.Errorf("the node that is left has %d counters", has)
	}
	if got.admitted() > 0 || len(got.failed) > 0 {
		t.Errorf("%d checks of used up counters were admitted, %d failed", got.admitted(), len(got.failed))
	}
}

// keys is how many counters n has.
func (n *node) keys() int {
	n.t.Helper()
	for _, m := range n.status().Members {
		if m.ID == n.name && m.Keys != nil {
			return *m.Keys
		}
	}
	n.t.Fatalf("%s does not say how many keys it has", n.name)
	return 0
}

// TestLongCrashes kills a random node every five seconds and starts it anew, and
// prints by how much keys were admitted too often.
func TestLongCrashes(t *testing.T) {
	long(t)
	const (
		every = 5 * time.Second
		times = 12
	)
	s := configured(t, thrice)
	f := newFleet(t, 3, alike(s))
	load := &traffic{perSecond: 2000, keys: numbered(20_000), body: thriceBody}
	load.start(t, f.nodes...)
	next := time.NewTicker(every)
	defer next.Stop()
	var kills []time.Time
	for range times {
		<-next.C
		kills = append(kills, time.Now())
		n := f.nodes[rand.IntN(len(f.nodes))]
		load.kill(n)
		f.nodes = without(f.nodes, n)
		load.add(f.begin(n.name))
	}
	load.turns(1)
	got := load.end()
	fmt.Printf("%d crashes: %s\n", times, got.report(3))
	for _, err := range got.failed[:min(len(got.failed), 10)] {
		t.Error(err)
	}
	got.inTime(t)
	forgiven := make(map[int]int)
	for name, k := range got.keys {
		excess := max(len(k.counted)-3, 0)
		forgiven[excess]++
		if most := justBefore(kills, k.counted, got.stood); excess > most {
			t.Errorf("I6: %s was admitted %d times too often beside shares, and %d times just before a crash", name, excess, most)
		}
	}
	fmt.Println("the same without what shares admitted:", listed(forgiven))
}

// justBefore counts the admissions that a standby need not have heard of when their owner
// was killed: those of the last 20 ms and a round trip.
func justBefore(kills, admissions []time.Time, roundTrip time.Duration) (n int) {
	for _, at := range admissions {
		if slices.ContainsFunc(kills, func(kill time.Time) bool { return kill.Sub(at).Abs() <= 20*time.Millisecond+roundTrip }) {
			n++
		}
	}
	return n
}

// TestLongStop stops a node for ten seconds while the others are asked. What
// they have sent it meanwhile must not be charged when it goes on.
func TestLongStop(t *testing.T) {
	long(t)
	const limit = 1000 // more than is asked for
	s := configured(t, fmt.Sprintf("policies: [{name: stop, limits: [{algorithm: fixed_window, rate: %d/24h, align: first}]}]\n", limit))
	f := newFleet(t, 3, alike(s))
	stopped := f.nodes[2]
	others := f.nodes[:2]
	load := &traffic{perSecond: 500, keys: numbered(200), body: `{"policy":"stop","key":%q}`}
	load.start(t, others...)
	time.Sleep(3 * time.Second) // before, during and after
	stopped.signal(sigStop)
	time.Sleep(10 * time.Second)
	stopped.signal(sigCont)
	time.Sleep(5 * time.Second)
	got := load.end()
	f.agree()
	differ := make(map[int]int)
	for _, key := range load.keys {
		k := got.keys[key]
		a := others[0].check(fmt.Sprintf(`{"policy":"stop","key":%q,"peek":true}`, key))
		used := limit - int(a.Remaining)
		differ[used-k.admitted]++
		// The last that the node admitted before it stopped may not have reached its standby.
		if used > k.admitted || used < k.admitted-1 {
			t.Errorf("%s was admitted %d times, and %d are counted", key, k.admitted, used)
		}
	}
	fmt.Printf("a node stopped for 10 s: %s\ncounted beyond what was admitted: %s\n", got.report(limit), listed(differ))
	got.inTime(t)
	if len(got.failed) > 0 {
		t.Errorf("%d checks failed: %v", len(got.failed), got.failed[0])
	}
}
