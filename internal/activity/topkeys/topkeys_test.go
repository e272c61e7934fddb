package topkeys

import (
	"encoding/json"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"sort"
	"strings"
	"sync"
	"testing"
	"time"
	"unsafe"

	"github.com/murmurate/murmurate/limiter"
)

var allZipf = flag.Bool("all-zipf", false, "try every exponent and number of keys, with longer streams")

var epoch = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// fingerprint stands in for the keyed hash, with the finalizer of SplitMix64.
func fingerprint(n int) limiter.Subject {
	z := uint64(n+1) * 0x9e3779b97f4a7c15
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return limiter.Subject{Hi: z ^ z>>31, Lo: uint64(n)}
}

func check(policyName string, n int) Check {
	return Check{Policy: policyName, Fingerprint: fingerprint(n)}
}

func denial(n int, limit string) Check {
	return Check{Policy: "api", Fingerprint: fingerprint(n), Key: fmt.Sprint("user:", n), Denied: true, Limit: limit}
}

// cluster is recorders that share a clock.
type cluster struct {
	nodes []*Recorder
	now   time.Time
	sent  []byte // every response between nodes
}

func newCluster(settings ...Settings) *cluster {
	c := &cluster{now: epoch}
	for _, s := range settings {
		c.nodes = append(c.nodes, NewRecorder(s, epoch))
	}
	return c
}

var on, revealing = Settings{Enabled: true}, Settings{Enabled: true, RevealKeys: true}

func (c *cluster) pass(minutes int) {
	for range minutes {
		c.now = c.now.Add(time.Minute)
		for _, r := range c.nodes {
			r.tick(c.now)
		}
	}
}

func (c *cluster) report(t testing.TB, at int, q Query) Report {
	t.Helper()
	return c.nodes[at].Report(q, func(request []byte) (replies []Reply) {
		for i, r := range c.nodes {
			body, err := r.Serve(request, c.now)
			if err != nil {
				t.Fatal(err)
			}
			c.sent = append(c.sent, body...)
			replies = append(replies, Reply{Node: fmt.Sprint("n", i), Body: body})
		}
		return replies
	})
}

var everything = Query{Limit: MaxLimit, Window: MaxWindow}

// exact has the true counts of a stream.
type exact map[identity]uint64

// verify checks every promise of l.
func (e exact) verify(t *testing.T, l List, policyName string) {
	t.Helper()
	listed := make(map[identity]bool)
	for i, k := range l.Keys {
		subject, _ := limiter.ParseSubject(k.Fingerprint)
		id := identity{subject, k.Policy, k.Shadow}
		if n := e[id]; n < k.Count || n > k.Count+k.Error || k.Error > l.Total || listed[id] {
			t.Errorf("%+v: the true count is %d; listed before: %v", k, n, listed[id])
		}
		if (policyName != "" && k.Policy != policyName) || (i > 0 && k.Count > l.Keys[i-1].Count) {
			t.Errorf("%+v does not belong in row %d of policy %q", k, i, policyName)
		}
		listed[id] = true
	}
	var total uint64
	for id, n := range e {
		total += n
		if (policyName == "" || id.Policy == policyName) && !listed[id] && n > l.MaxUnlisted {
			t.Fatalf("%+v is unlisted with %d, above %d", id, n, l.MaxUnlisted)
		}
	}
	if l.Total != total {
		t.Errorf("total %d, want %d", l.Total, total)
	}
}

// The bounds hold for any stream, even one whose fingerprints crowd into few buckets.
func TestBoundsHoldAcrossNodesAndSlices(t *testing.T) {
	t.Parallel()
	for seed := range uint64(12) {
		random := rand.New(rand.NewPCG(seed, 1))
		c := newCluster(slices.Repeat([]Settings{on}, 1+random.IntN(3))...)
		policies := []int{1, 3, 600}[seed%3]
		buckets := []int{2, 40, 256, 30}[seed%4]
		minutes := 1 + random.IntN(4)
		window := 1 + random.IntN(minutes)
		checks := exact{}
		denials := exact{}
		for minute := range minutes {
			if minute > 0 {
				c.pass(1)
			}
			keys := 10 << random.IntN(10)
			offset := random.IntN(30)
			for range 4000 {
				n := offset + random.IntN(1+random.IntN(keys))
				ch := check(fmt.Sprint("p", n%policies), n)
				ch.Fingerprint.Hi = ch.Fingerprint.Hi<<8>>8 | uint64(n%buckets)<<56
				ch.Denied = random.IntN(3) == 0
				ch.Shadow = random.IntN(4) == 0
				c.nodes[random.IntN(1+random.IntN(len(c.nodes)))].RecordKey(ch)
				if minute >= minutes-1-window {
					checks[identity{ch.Fingerprint, ch.Policy, false}]++
					if ch.Denied {
						denials[identity{ch.Fingerprint, ch.Policy, ch.Shadow}]++
					}
				}
			}
		}
		for _, name := range []string{"", "p0", fmt.Sprint("p", random.IntN(policies))} {
			r := c.report(t, 0, Query{Policy: name, Limit: 1 + random.IntN(MaxLimit), Window: time.Duration(window) * time.Minute})
			checks.verify(t, r.Busiest, name)
			denials.verify(t, r.Denied, name)
		}
		if t.Failed() {
			t.Fatalf("seed %d", seed)
		}
	}
}

// zipf draws ranks below n. That of math/rand needs an exponent above 1.
func zipf(random *rand.Rand, exponent float64, n int) func() int {
	cumulative := make([]float64, n)
	sum := 0.0
	for i := range cumulative {
		sum += math.Exp(-exponent * math.Log(float64(i+1)))
		cumulative[i] = sum
	}
	return func() int { return sort.SearchFloat64s(cumulative, random.Float64()*sum) }
}

func TestZipfTop20(t *testing.T) {
	t.Parallel()
	type stream struct {
		exponent     float64
		keys, checks int
	}
	streams := []stream{{0.8, 1_000_000, 450_000}, {1.2, 100_000, 90_000}}
	if *allZipf {
		streams = nil
		for _, exponent := range []float64{0.8, 0.9, 1, 1.1, 1.2} {
			streams = append(streams, stream{exponent, 100_000, 3_000_000}, stream{exponent, 1_000_000, 3_000_000})
		}
	}
	for _, s := range streams {
		random := rand.New(rand.NewPCG(20, uint64(s.keys)))
		next := zipf(random, s.exponent, s.keys)
		c := newCluster(on, on, on)
		counts := make([]int, s.keys)
		for i := range s.checks {
			if i > 0 && i%(s.checks/3) == 0 {
				c.pass(1)
			}
			n := next()
			counts[n]++
			c.nodes[random.IntN(3)].RecordKey(check("api", n))
		}
		sorted := slices.Sorted(slices.Values(counts[:1000]))
		twentieth := sorted[len(sorted)-20]
		worst := uint64(0)
		keys := c.report(t, 0, Query{Limit: 20, Window: DefaultWindow}).Busiest.Keys
		for _, k := range keys {
			subject, _ := limiter.ParseSubject(k.Fingerprint)
			if counts[subject.Lo] < twentieth {
				t.Errorf("%+v: rank %d is listed with a true count of %d, below %d", s, subject.Lo+1, counts[subject.Lo], twentieth)
			}
			worst = max(worst, k.Error)
		}
		if len(keys) != 20 || worst > uint64(s.checks/capacity) {
			t.Errorf("%+v: %d keys, with errors up to %d", s, len(keys), worst)
		}
		t.Logf("%+v: the 20th key has %d checks; the largest error is %d", s, twentieth, worst)
	}
}

// The figures in design/evidence.md.
func TestSizeOfTheError(t *testing.T) {
	t.Parallel()
	for _, keys := range []int{keptKeys, keptKeys + 1, 300, 3000, 200_000} {
		const checks = 200_000
		c := newCluster(on)
		for i := range checks {
			c.nodes[0].RecordKey(check("api", i%keys))
		}
		c.pass(1)
		want := uint64(checks / keptKeys)
		switch keys {
		case keptKeys:
			want = 0
		case checks:
			want = 2 * checks / capacity
		}
		if got := c.nodes[0].history[0].checks.floorOf("api"); got > want {
			t.Errorf("%d keys: the floor is %d, want at most %d", keys, got, want)
		}
	}
}

func TestOldOffendersFade(t *testing.T) {
	t.Parallel()
	c := newCluster(on)
	r := c.nodes[0]
	r.RecordKey(denial(1, "minute"))
	r.RecordKey(denial(2, "minute"))
	c.pass(30)
	r.RecordKey(denial(2, "day"))
	want := []Key{{Policy: "api", Fingerprint: fingerprint(2).String(), Count: 1, Limit: "day", FirstDenied: epoch, LastDenied: c.now}}
	if got := c.report(t, 0, Query{Limit: 5, Window: DefaultWindow}).Denied.Keys; !reflect.DeepEqual(got, want) {
		t.Errorf("in the last five minutes: %+v, want %+v", got, want)
	}
	if got := c.report(t, 0, everything).Denied; len(got.Keys) != 2 || got.Keys[0].Count != 2 || got.Keys[0].Limit != "day" {
		t.Errorf("in the last hour: %+v", got)
	}
	c.pass(61)
	if got := c.report(t, 0, everything); got.Busiest.Total+got.Denied.Total != 0 || len(r.history) > 60 {
		t.Errorf("after an hour: %+v in %d slices", got, len(r.history))
	}
}

func TestQuietPolicySurvivesBusyOne(t *testing.T) {
	t.Parallel()
	c := newCluster(on)
	for i := range 10_000 {
		c.nodes[0].RecordKey(check("api", i%1000))
	}
	c.nodes[0].RecordKey(check("login", -5))
	c.pass(3)
	got := c.report(t, 0, Query{Policy: "login", Limit: 5, Window: DefaultWindow}).Busiest
	if len(got.Keys) != 1 || got.Keys[0].Count != 1 || got.Keys[0].Error != 0 || got.MaxUnlisted != 0 {
		t.Errorf("got %+v, want exactly one check", got)
	}
}

func TestMemoryIsBounded(t *testing.T) {
	t.Parallel()
	c := newCluster(revealing)
	long := strings.Repeat("é", 500)
	for i := range 20_000 {
		ch := denial(i, "minute")
		ch.Policy = fmt.Sprint("p", i)
		ch.Key = "a" + long
		c.nodes[0].RecordKey(ch)
	}
	c.pass(1)
	s := c.nodes[0].history[0].denials
	if most := keptKeys + keptPerPolicy; len(s.Entries) != most || cap(s.Entries) > most+most/8 || len(s.Floors) > most {
		t.Errorf("%d entries in room for %d, and %d floors", len(s.Entries), cap(s.Entries), len(s.Floors))
	}
	if e := s.Entries[0]; e.Key != "a"+long[:MaxKeyBytes-2] || !e.Truncated {
		t.Errorf("the key is %q, truncated: %v", e.Key, e.Truncated)
	}
}

func TestCallersMemoryIsNotKept(t *testing.T) {
	t.Parallel()
	c := newCluster(revealing)
	buffer := []byte("namekey")
	text := unsafe.String(&buffer[0], len(buffer))
	c.nodes[0].RecordKey(Check{Policy: "inline", InlineName: text[:4], Key: text[4:], Fingerprint: fingerprint(1)})
	clear(buffer)
	if k := c.report(t, 0, everything).Busiest.Keys[0]; k.InlineName != "name" || k.Key != "key" {
		t.Errorf("got %+v", k)
	}
}

func TestKeysTravelOnlyIfBothNodesRevealThem(t *testing.T) {
	t.Parallel()
	c := newCluster(on, revealing, revealing, Settings{RevealKeys: true})
	for i, r := range c.nodes {
		r.RecordKey(denial(i, "minute"))
	}
	c.nodes[0].RecordKey(denial(1, "minute"))
	hidden := c.report(t, 0, everything)
	if hidden.RevealKeys || strings.Contains(string(c.sent), "user:") {
		t.Errorf("a node that does not reveal keys received %s", c.sent)
	}
	if want := []Missing{{"n3", Disabled}}; hidden.Nodes != 3 || !slices.Equal(hidden.Missing, want) {
		t.Errorf("%d nodes, missing %v", hidden.Nodes, hidden.Missing)
	}
	shown := make(map[string]uint64)
	for _, k := range c.report(t, 2, everything).Denied.Keys {
		shown[k.Key] = k.Count
	}
	if want := map[string]uint64{"": 1, "user:1": 2, "user:2": 1}; !reflect.DeepEqual(shown, want) {
		t.Errorf("got %v, want %v", shown, want)
	}
}

func TestConfigure(t *testing.T) {
	t.Parallel()
	c := newCluster(on)
	r := c.nodes[0]
	expect := func(when, key string, count uint64) {
		t.Helper()
		report := c.report(t, 0, everything)
		for _, l := range []List{report.Busiest, report.Denied} {
			if l.Total != count || (count > 0 && l.Keys[0].Key != key) {
				t.Errorf("%s: got %+v, want %d of key %q", when, l, count, key)
			}
		}
	}
	r.RecordKey(denial(1, "minute"))
	r.Configure(revealing)
	expect("before its next check", "", 1)
	r.RecordKey(denial(1, "minute"))
	c.pass(1)
	r.RecordKey(denial(1, "minute"))
	expect("revealed", "user:1", 3)
	r.Configure(on)
	r.Configure(revealing)
	expect("hidden in between", "", 3)
	r.Configure(Settings{})
	r.RecordKey(denial(1, "minute"))
	r.Configure(on)
	expect("disabled in between", "", 0)
}

func TestMembersWithoutAnAnswerAreNamed(t *testing.T) {
	t.Parallel()
	report := NewRecorder(on, epoch).Report(everything, func([]byte) []Reply {
		return []Reply{{Node: "old", Missing: Unsupported}, {Node: "garbled", Body: []byte("{")}}
	})
	got, _ := json.Marshal(report)
	const want = `{"window_ms":3600000,"reveal_keys":false,"nodes":0,` +
		`"missing":[{"node":"old","reason":"unsupported"},{"node":"garbled","reason":"unreachable"}],` +
		`"busiest":{"total":0,"max_unlisted":0,"keys":[]},"denied":{"total":0,"max_unlisted":0,"keys":[]}}`
	if string(got) != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestNoCheckIsLostBetweenSlices(t *testing.T) {
	t.Parallel()
	c := newCluster(revealing)
	want := exact{}
	var callers sync.WaitGroup
	for range 4 {
		for i := range 5000 {
			want[identity{fingerprint(i % 50), "api", false}]++
		}
		callers.Go(func() {
			for i := range 5000 {
				c.nodes[0].RecordKey(denial(i%50, "minute"))
			}
		})
	}
	for i := range 10 {
		c.pass(1)
		c.nodes[0].Configure(Settings{Enabled: true, RevealKeys: i%2 == 0})
	}
	callers.Wait()
	want.verify(t, c.report(t, 0, everything).Denied, "")
}

func TestNewKeysAllocateNothing(t *testing.T) {
	r := NewRecorder(revealing, epoch)
	n := 0
	record := func() {
		n++
		r.RecordKey(Check{Policy: "inline", InlineName: "own", Fingerprint: fingerprint(n), Key: "user:42", Denied: true})
	}
	for range 10 * capacity {
		record()
	}
	if got := testing.AllocsPerRun(1000, record); got != 0 {
		t.Errorf("%v allocations for each check", got)
	}
}
