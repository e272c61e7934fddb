package response

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/dunglas/httpsfv"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// pacedServer answers requests for one key from a real table, on virtual time.
type pacedServer struct {
	t       *testing.T
	plan    *policy.Plan
	table   *limiter.Table
	writer  *HeaderWriter
	dialect Dialect
	now     time.Time
}

func newPacedServer(t *testing.T, d Dialect, start time.Time, limits ...limiter.Limit) *pacedServer {
	t.Helper()
	for i := range limits {
		testkit.Must(t, limits[i].Validate())
		limits[i].Name = "l" + strconv.Itoa(i)
	}
	s := &pacedServer{
		t: t, plan: policy.NewPlan(&policy.Policy{Name: "p", Limits: limits}), dialect: d, now: start,
		table: limiter.NewNodeTable(limiter.TableOptions{MaxKeys: 1024}), writer: NewHeaderWriter(Fields{Dialects: []Dialect{d}}),
	}
	s.writer.now = func() time.Time { return s.now }
	return s
}

func (s *pacedServer) String() string {
	text := string(s.dialect)
	for _, l := range s.plan.Policy().Limits {
		text += fmt.Sprintf(", %v %d/%v burst %d align %d", l.Algorithm, l.Count, l.Period, l.Burst, l.Align)
	}
	return text
}

func (s *pacedServer) decide() policy.Decision {
	call := limiter.Call{Subject: limiter.Subject{Hi: 1, Lo: 1}, Charges: s.plan.Charges(nil, 1)}
	results := make([]limiter.Result, len(call.Charges))
	if err := s.table.Do(limiter.At(s.now.UnixNano()), &call, results); err != nil {
		s.t.Fatal(err)
	}
	return s.plan.Decide(1, results)
}

func (s *pacedServer) request() (h http.Header, allowed bool) {
	d := s.decide()
	s.now = s.now.Add(10 * time.Microsecond) // the headers are written after the decision
	h = make(http.Header)
	s.writer.Write(h, &d, !d.Allowed)
	return h, d.Allowed
}

// reading is what a client learns about one limit.
type reading struct {
	limit, remaining int64
	span             time.Duration
}

// read parses the headers of the server's dialect.
func (s *pacedServer) read(h http.Header) []reading {
	number := func(name string) int64 {
		n, err := strconv.ParseInt(h.Get(name), 10, 64)
		if err != nil {
			s.t.Fatalf("%s: %v", name, err)
		}
		return n
	}
	column := func(header, parameter string) (values []int64) {
		list, err := httpsfv.UnmarshalList(h.Values(header))
		if err != nil {
			s.t.Fatalf("%s: %v", header, err)
		}
		for _, member := range list {
			value, _ := member.(httpsfv.Item).Params.Get(parameter)
			values = append(values, value.(int64))
		}
		return values
	}
	r := "r"
	t := "t"
	switch s.dialect {
	case Legacy:
		return []reading{{number("RateLimit-Limit"), number("RateLimit-Remaining"), time.Duration(number("RateLimit-Reset")) * time.Second}}
	case X:
		return []reading{{number("X-RateLimit-Limit"), number("X-RateLimit-Remaining"), time.Unix(number("X-RateLimit-Reset"), 0).Sub(s.now)}}
	case IETF12:
		r = "a"
		t = "w"
	default:
	}
	var all []reading
	remaining := column("RateLimit", r)
	seconds := column("RateLimit", t)
	for i, quota := range column("RateLimit-Policy", "q") {
		all = append(all, reading{quota, remaining[i], time.Duration(seconds[i]) * time.Second})
	}
	return all
}

// pacedClient is one way to spend r evenly over t.
type pacedClient struct {
	// inside: it waits t/(r+1), so all r requests fall inside t. Otherwise it waits t/r.
	inside bool
	// batch: it sends all r requests before it reads the headers again.
	batch bool
}

var pacedClients = []pacedClient{{}, {inside: true}, {batch: true}}

// run sends requests for a duration and returns how many. It fails the test at a denial,
// other than of its first request, and if Remaining exceeds Limit.
func (c pacedClient) run(s *pacedServer, duration time.Duration) (sent int64) {
	s.t.Helper()
	h, allowed := s.request()
	for !allowed {
		seconds, err := strconv.Atoi(h.Get("Retry-After"))
		if err != nil {
			s.t.Fatal(err)
		}
		s.now = s.now.Add(time.Duration(seconds) * time.Second)
		h, allowed = s.request()
		if !allowed {
			s.t.Fatalf("%v: denied after Retry-After", s)
		}
	}
	for end := s.now.Add(duration); s.now.Before(end); {
		gap := time.Duration(0)
		n := int64(maxInteger)
		for _, r := range s.read(h) {
			if r.remaining > r.limit {
				s.t.Fatalf("%v: Remaining exceeds Limit: %v", s, h)
			}
			parts := time.Duration(max(r.remaining, 1))
			if c.inside {
				parts = time.Duration(r.remaining + 1)
			}
			gap = max(gap, (r.span+parts-1)/parts)
			n = min(n, max(r.remaining, 1))
		}
		if !c.batch {
			n = 1
		}
		promise := h
		for i := range n {
			s.now = s.now.Add(gap)
			if s.now.After(end) {
				break
			}
			h, allowed = s.request()
			if !allowed {
				s.t.Fatalf("%v, client %+v: request %d after %v was denied", s, c, i+1, promise)
			}
			sent++
		}
	}
	return sent
}

var (
	pacedDialects   = []Dialect{IETF, IETF12, Legacy, X}
	pacedAlgorithms = []limiter.Algorithm{
		limiter.TokenBucket, limiter.LeakyBucket, limiter.FixedWindow, limiter.SlidingWindow, limiter.SlidingLog, limiter.Quota,
	}
	pacedEpoch = time.Date(2027, time.March, 1, 0, 0, 0, 0, time.UTC)
)

func pick[T any](rng *rand.Rand, from ...T) T { return from[rng.IntN(len(from))] }

// randomLimit returns a limit of at least the given count.
func randomLimit(rng *rand.Rand, least int64) limiter.Limit {
	l := limiter.Limit{Algorithm: pick(rng, pacedAlgorithms...), Count: least + rng.Int64N(pick[int64](rng, 3, 10, 60))}
	l.Period = pick(rng, 100*time.Millisecond, 250*time.Millisecond, time.Second, time.Second, time.Minute, time.Hour, 24*time.Hour,
		time.Duration(100+rng.IntN(900))*time.Millisecond, time.Duration(1000+rng.IntN(11_000))*time.Millisecond, time.Duration(2+rng.IntN(20))*time.Second)
	switch {
	case l.Algorithm == limiter.TokenBucket, l.Algorithm == limiter.LeakyBucket:
		l.Burst = pick(rng, 0, 1+rng.Int64N(l.Count), l.Count+rng.Int64N(3*l.Count))
	case l.Algorithm.Windowed():
		l.Align = pick(rng, limiter.AlignEpoch, limiter.AlignFirst)
		if l.Period == 24*time.Hour {
			l.Align = limiter.AlignCalendar
			l.Calendar = limiter.Month
			l.Period = 30 * 24 * time.Hour
		}
	}
	return l
}

// randomServer returns a server with one to three limits, at a random time.
func randomServer(t *testing.T, rng *rand.Rand, least int64) *pacedServer {
	t.Helper()
	limits := make([]limiter.Limit, pick(rng, 1, 1, 2, 3))
	for i := range limits {
		limits[i] = randomLimit(rng, least)
	}
	return newPacedServer(t, pick(rng, pacedDialects...), pacedEpoch.Add(time.Duration(rng.Int64N(int64(24*time.Hour)))), limits...)
}

// slowest returns the server's limit with the lowest rate.
func (s *pacedServer) slowest() limiter.Limit {
	return slices.MinFunc(s.plan.Policy().Limits, func(a, b limiter.Limit) int {
		return cmp.Compare(float64(a.Count)/float64(a.Period), float64(b.Count)/float64(b.Period))
	})
}

// share runs c for some periods and returns its rate as a fraction of the slowest limit's.
func (c pacedClient) share(s *pacedServer) float64 {
	s.t.Helper()
	l := s.slowest()
	duration := max(12*l.Period, 6*time.Second)
	return float64(c.run(s, duration)) / (float64(l.Count) * float64(duration) / float64(l.Period))
}

const pacedRuns = 300

func TestPacedClientGetsCloseToTheRate(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	for seed := range uint64(pacedRuns) {
		rng := rand.New(rand.NewPCG(seed, 1))
		s := randomServer(t, rng, 20)
		c := pick(rng, pacedClients...)
		want := 0.6 // rounding to seconds weighs most on a few requests in a few seconds
		switch long := s.slowest().Period >= time.Minute; {
		case long && c.inside:
			want = 0.9
		case long:
			want = 0.8
		case s.dialect == X: // the client's second and the limit's need not begin together
			want = 0.35
		}
		if got := c.share(s); got < want {
			t.Errorf("%v, client %+v: got %.2f of the rate, want %.2f", s, c, got, want)
		}
	}
}

// The first response of common limits, and the rate that a client reaches with them.
func TestPaceOfCommonLimits(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	const day = 24 * time.Hour
	of := func(a limiter.Algorithm, count int64, period time.Duration, burst int64) limiter.Limit {
		return limiter.Limit{Algorithm: a, Count: count, Period: period, Burst: burst}
	}
	for _, tt := range []struct {
		limit         limiter.Limit
		policy, state string
		share         float64 // at least, for every client
	}{
		{of(limiter.TokenBucket, 10, 100*time.Millisecond, 0), "q=100;w=1", "r=99;t=1", 0.98},
		{of(limiter.FixedWindow, 10, 100*time.Millisecond, 0), "q=100;w=1", "r=99;t=1", 0.98},
		{of(limiter.SlidingLog, 10, 100*time.Millisecond, 0), "q=100;w=1", "r=99;t=1", 0.98},
		{of(limiter.SlidingWindow, 10, 100*time.Millisecond, 0), "q=100;w=1", "r=49;t=1", 0.8},
		{of(limiter.TokenBucket, 10_000, day, 0), "q=10000;w=86400", "r=9999;t=86392", 0.99},
		{of(limiter.TokenBucket, 2, time.Second, 40), "q=40;w=20", "r=39;t=20", 0.95},
		{of(limiter.TokenBucket, 100, time.Second, 5), "q=100;w=1", "r=99;t=1", 0.98},
		{of(limiter.TokenBucket, 10, time.Second, 12), "q=20;w=2", "r=11;t=1", 0.98},
		{of(limiter.TokenBucket, 15, 1500*time.Millisecond, 0), "q=20;w=2", "r=14;t=1", 0.98},
		{of(limiter.LeakyBucket, 100, time.Minute, 0), "q=100;w=60", "r=19;t=12", 0.94},
		{of(limiter.LeakyBucket, 2, time.Second, 40), "q=40;w=20", "r=40;t=20", 0.95},
		{of(limiter.FixedWindow, 100, time.Second, 0), "q=100;w=1", "r=99;t=1", 0.95},
		{of(limiter.FixedWindow, 100, time.Minute, 0), "q=100;w=60", "r=99;t=43", 0.95},
		{of(limiter.SlidingWindow, 100, time.Second, 0), "q=100;w=1", "r=99;t=1", 0.85},
		{of(limiter.SlidingWindow, 100, time.Minute, 0), "q=100;w=60", "r=99;t=60", 0.9},
		{of(limiter.SlidingLog, 100, time.Minute, 0), "q=100;w=60", "r=99;t=60", 0.95},
		{of(limiter.Quota, 1000, day, 0), "q=1000;w=86400", "r=999;t=86383", 0.99},
	} {
		start := pacedEpoch.Add(17 * time.Second)
		s := newPacedServer(t, IETF, start, tt.limit)
		h, _ := s.request()
		if h.Get("RateLimit-Policy") != `"l0";`+tt.policy || h.Get("RateLimit") != `"l0";`+tt.state {
			t.Errorf("%v: got %v, want %s and %s", s, h, tt.policy, tt.state)
		}
		for _, c := range pacedClients {
			s = newPacedServer(t, Legacy, start, tt.limit)
			if got := c.share(s); got < tt.share {
				t.Errorf("%v, client %+v: got %.2f of the rate, want %.2f", s, c, got, tt.share)
			}
		}
	}
}

// q/w is the configured rate, and the first response does not invite a much higher one.
func TestAdvertisedRate(t *testing.T) {
	t.Parallel()
	rng := rand.New(rand.NewPCG(3, 3))
	for range 10 * pacedRuns {
		l := randomLimit(rng, 1)
		s := newPacedServer(t, IETF, pacedEpoch, l)
		d := s.decide()
		fields := &appendLimits(nil, &d)[0]
		rate := float64(l.Count) / l.Period.Seconds()
		if q, w := fields.advertised(); float64(q)/float64(w) > rate*1.000001 || float64(q)/float64(w) < rate*0.979999 || q < l.Burst {
			t.Errorf("%v: q=%d;w=%d", s, q, w)
		}
		if p := fields.paceFor(0); !l.Algorithm.Windowed() && float64(p.units) > rate*float64(p.seconds()+1) {
			t.Errorf("%v: r=%d;t=%d", s, p.units, p.seconds())
		}
	}
}

// Many clients do not pace. They send until r is 0 and then wait for t.
func TestClientThatStopsAtZeroIsNeverDenied(t *testing.T) {
	t.Parallel()
	for seed := range uint64(pacedRuns) {
		rng := rand.New(rand.NewPCG(seed, 4))
		s := randomServer(t, rng, 1)
		if slices.ContainsFunc(s.plan.Policy().Limits, func(l limiter.Limit) bool { return l.Period < time.Second || l.Capacity() == 1 }) {
			continue
		}
		for range 500 {
			h, allowed := s.request()
			if !allowed {
				t.Fatalf("%v: denied: %v", s, h)
			}
			var wait time.Duration
			for _, r := range s.read(h) {
				if r.remaining == 0 {
					wait = max(wait, r.span)
				}
			}
			s.now = s.now.Add(wait)
		}
	}
}

// X-RateLimit-Reset names the end of a clock-aligned window, whenever the request comes.
func TestXResetIsTheEndOfTheWindow(t *testing.T) {
	t.Parallel()
	s := newPacedServer(t, X, pacedEpoch, limiter.Limit{Algorithm: limiter.FixedWindow, Count: 20, Period: time.Minute})
	for s.now.Before(pacedEpoch.Add(time.Minute)) {
		if h, _ := s.request(); h.Get("X-RateLimit-Reset") != strconv.FormatInt(pacedEpoch.Unix()+60, 10) {
			t.Fatalf("at %v: %v", s.now, h)
		}
		s.now = s.now.Add(1498 * time.Millisecond)
	}
}

// The extremes that a limit allows must not overflow.
func TestPaceOfExtremeLimits(t *testing.T) {
	t.Parallel()
	for _, a := range pacedAlgorithms {
		for _, count := range []int64{1, limiter.MaxLogCount, limiter.MaxCount} {
			for _, period := range []time.Duration{limiter.MinPeriod, time.Second + 1, limiter.MaxPeriod - 1} {
				for _, burst := range []int64{0, 1, limiter.MaxCount} {
					l := limiter.Limit{Algorithm: a, Count: count, Period: period, Burst: burst}
					if l.Validate() != nil {
						continue
					}
					for _, d := range pacedDialects {
						s := newPacedServer(t, d, pacedEpoch.Add(time.Second/3), l)
						h, _ := s.request()
						if r := s.read(h)[0]; r.remaining < 0 || r.remaining > r.limit || r.span == 0 || strings.Contains(fmt.Sprint(h), "=-") {
							t.Errorf("%v: %v", s, h)
						}
					}
				}
			}
		}
	}
}

// Pacing is safe with any count, and after any earlier use of the key.
func TestPacedClientIsNeverDenied(t *testing.T) {
	t.Parallel()
	for seed := range uint64(pacedRuns) {
		rng := rand.New(rand.NewPCG(seed, 2))
		s := randomServer(t, rng, 1)
		c := pick(rng, pacedClients...)
		l := s.slowest()
		// The result of a short sliding limit does not say how its units are spread, so after
		// uneven use the client must read every response.
		if !c.batch || !slices.ContainsFunc(s.plan.Policy().Limits, shortAndSliding) {
			for range rng.IntN(5) {
				for range rng.Int64N(l.Capacity() + 2) {
					s.decide()
				}
				s.now = s.now.Add(time.Duration(rng.Int64N(int64(l.Period))))
			}
		}
		c.run(s, max(4*l.Period, 3*time.Second))
	}
}

func shortAndSliding(l limiter.Limit) bool {
	return l.Period < shortPeriod && (l.Algorithm == limiter.SlidingWindow || l.Algorithm == limiter.SlidingLog)
}
