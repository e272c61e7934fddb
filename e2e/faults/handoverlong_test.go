package faults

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

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// The long forms print their figures, and fail on what must hold on any machine.

func TestLongRollingRestart(t *testing.T) {
	harness.Long(t)
	for _, size := range []int{3, 8} {
		t.Run(fmt.Sprint(size, " nodes"), func(t *testing.T) { rolls(t, size, 10_000, 2000) })
	}
}

func TestLongScaling(t *testing.T) {
	harness.Long(t)
	for _, size := range []int{3, 8} {
		t.Run(fmt.Sprint(size, " nodes"), func(t *testing.T) { scales(t, size, 10_000, 2000) })
	}
}

// given returns a number that the job sets in an environment variable.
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
	harness.Long(t)
	const batch = 1000
	counters := given(t, "E2E_COUNTERS") / batch * batch
	perSecond := given(t, "E2E_FILL")
	f := harness.StartCluster(t, harness.ClusterOptions{Size: 1, Config: thrice})
	first := f.Nodes[0]
	keys := harness.NumberedKeys(counters)
	pace := time.NewTicker(time.Second * batch / time.Duration(perSecond))
	defer pace.Stop()
	for some := range slices.Chunk(keys, batch) {
		var checks []string
		for _, key := range some {
			checks = append(checks, fmt.Sprintf(`{"policy":"thrice","key":%q,"cost":3}`, key))
		}
		<-pace.C
		if status, got := first.Post("/v1/check/batch", `{"checks":[`+strings.Join(checks, ",")+`]}`); status != http.StatusOK {
			t.Fatalf("%d %v", status, got)
		}
	}
	if got := first.KeyCount(); got != counters {
		t.Fatalf("the node has %d counters", got)
	}
	usual := &harness.Traffic{PerSecond: 500, Keys: keys, Body: thriceBody}
	usual.Start(t, first)
	time.Sleep(5 * time.Second) // to compare with
	fmt.Println("before:", usual.Stop().Report(0))
	load := &harness.Traffic{PerSecond: 500, Keys: keys, Body: thriceBody}
	load.Start(t, first)
	began := time.Now()
	second := f.Start("n2")
	load.Add(second)
	var moved int
	testkit.Eventually(t, "all counters to be somewhere", func() bool {
		moved = second.KeyCount()
		return moved > counters/3 && moved+first.KeyCount() == counters
	})
	fmt.Printf("%d of %d counters moved within %v of the second node's start\n", moved, counters, time.Since(began).Round(time.Millisecond))
	began = time.Now()
	f.Stop(first)
	fmt.Printf("the first node handed off the rest and exited within %v\n", time.Since(began).Round(time.Millisecond))
	got := load.Stop()
	fmt.Println("meanwhile:", got.Report(0))
	got.RequireInTime(t)
	if has := second.KeyCount(); has != counters {
		t.Errorf("the node that is left has %d counters", has)
	}
	if got.Admitted() > 0 || len(got.Failed) > 0 {
		t.Errorf("%d checks of used up counters were admitted, %d failed", got.Admitted(), len(got.Failed))
	}
}

// TestLongCrashes kills a random node every five seconds and starts it anew, and
// prints by how much keys were admitted too often.
func TestLongCrashes(t *testing.T) {
	harness.Long(t)
	const (
		every = 5 * time.Second
		times = 12
	)
	f := harness.StartCluster(t, harness.ClusterOptions{Size: 3, Config: thrice})
	load := &harness.Traffic{PerSecond: 2000, Keys: harness.NumberedKeys(20_000), Body: thriceBody}
	load.Start(t, f.Nodes...)
	next := time.NewTicker(every)
	defer next.Stop()
	var kills []time.Time
	for range times {
		<-next.C
		kills = append(kills, time.Now())
		n := f.Nodes[rand.IntN(len(f.Nodes))]
		load.Kill(n)
		f.Nodes = harness.Without(f.Nodes, n)
		load.Add(f.Start(n.Name))
	}
	load.Turns(1)
	got := load.Stop()
	fmt.Printf("%d crashes: %s\n", times, got.Report(3))
	for _, err := range got.Failed[:min(len(got.Failed), 10)] {
		t.Error(err)
	}
	got.RequireInTime(t)
	forgiven := make(map[int]int)
	for name, k := range got.Keys {
		excess := max(len(k.Counted)-3, 0)
		forgiven[excess]++
		if most := justBefore(kills, k.Counted, got.Stood); excess > most {
			t.Errorf("I6: %s was admitted %d times too often beside shares, and %d times just before a crash", name, excess, most)
		}
	}
	fmt.Println("the same without what shares admitted:", harness.Distribution(forgiven))
}

// justBefore counts the admissions that a standby need not have heard of when their owner
// was killed: those of the last 50 ms and a round trip.
func justBefore(kills, admissions []time.Time, roundTrip time.Duration) (n int) {
	for _, at := range admissions {
		if slices.ContainsFunc(kills, func(kill time.Time) bool { return kill.Sub(at).Abs() <= 50*time.Millisecond+roundTrip }) {
			n++
		}
	}
	return n
}

// TestLongStop stops a node for ten seconds while the others are asked. What
// they have sent it meanwhile must not be charged when it goes on.
func TestLongStop(t *testing.T) {
	harness.Long(t)
	const limit = 1000 // more than is asked for
	config := fmt.Sprintf("policies: [{name: stop, limits: [{algorithm: fixed_window, rate: %d/24h, align: first}]}]\n", limit)
	f := harness.StartCluster(t, harness.ClusterOptions{Size: 3, Config: config})
	stopped := f.Nodes[2]
	others := f.Nodes[:2]
	load := &harness.Traffic{PerSecond: 500, Keys: harness.NumberedKeys(200), Body: `{"policy":"stop","key":%q}`}
	load.Start(t, others...)
	time.Sleep(3 * time.Second) // before, during and after
	stopped.Signal(harness.SigStop)
	time.Sleep(10 * time.Second)
	stopped.Signal(harness.SigCont)
	time.Sleep(5 * time.Second)
	got := load.Stop()
	f.Agree()
	differ := make(map[int]int)
	for _, key := range load.Keys {
		k := got.Keys[key]
		a := others[0].Check(fmt.Sprintf(`{"policy":"stop","key":%q,"peek":true}`, key))
		used := limit - int(a.Remaining)
		differ[used-k.Admitted]++
		// The last that the node admitted before it stopped may not have reached its standby.
		if used > k.Admitted || used < k.Admitted-1 {
			t.Errorf("%s was admitted %d times, and %d are counted", key, k.Admitted, used)
		}
	}
	fmt.Printf("a node stopped for 10 s: %s\ncounted beyond what was admitted: %s\n", got.Report(limit), harness.Distribution(differ))
	got.RequireInTime(t)
	if len(got.Failed) > 0 {
		t.Errorf("%d checks failed: %v", len(got.Failed), got.Failed[0])
	}
}
