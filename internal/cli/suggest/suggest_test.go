package suggest

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/internal/cli/accesslog"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// checkPromise replays r through the real limiter. It must deny what r says and no more
// than is allowed, and without headroom any tighter limit must deny more than is allowed.
func checkPromise(t *testing.T, rs records, r *Result) {
	t.Helper()
	cfg, policies := load(t, r)
	got := replayFile(t, rs, cfg, policies)
	if got.total != r.Denied || got.total.Clients > r.Spare.rest(r.Clients) {
		t.Errorf("the limiter denied %+v of %d clients\n%s", got.total, r.Clients, r.YAML())
	}
	for i, p := range r.Policies {
		if d := got.byPolicy[p.Name]; d != p.Denied || d.Clients > r.Spare.rest(p.Clients) {
			t.Errorf("%s denied %+v\n%s", p.Name, d, r.YAML())
		}
		if r.Headroom > 0 {
			continue
		}
		l := policies[i].Limits[0]
		if refill := l.RefillTime(l.Burst); refill < time.Second/60 || refill > maxRefill {
			t.Errorf("%s refills in %v\n%s", p.Name, refill, r.YAML())
		}
		tighter := map[string]limiter.Limit{}
		if lower := l; l.Burst > 1 {
			lower.Burst--
			tighter["a burst that is one lower"] = lower
		}
		if slower := l; !undetermined(r, p.Name) {
			slower.Count = 9 * l.Count
			slower.Period = 10 * l.Period
			tighter["a rate that is 10% lower"] = slower
		}
		for what, l := range tighter {
			changed := slices.Clone(policies)
			changed[i].Limits = []limiter.Limit{l}
			o := replayFile(t, rs, cfg, changed)
			if o.total.Clients <= r.Spare.rest(r.Clients) && o.byPolicy[p.Name].Clients <= r.Spare.rest(p.Clients) {
				t.Errorf("%s: %s also spares enough clients: %+v\n%s", p.Name, what, o, r.YAML())
			}
		}
	}
}

func undetermined(r *Result, name string) bool {
	return slices.ContainsFunc(r.Warnings, func(w string) bool {
		names, _, ok := strings.Cut(strings.TrimPrefix(w, "policy "), ": the logs do not determine the rate")
		return ok && slices.Contains(strings.Split(names, ", "), name)
	})
}

func TestSampleLog(t *testing.T) {
	t.Parallel()
	file, err := os.Open("../../../../shared/data/access.log.gz")
	if errors.Is(err, fs.ErrNotExist) {
		t.Skip("the sample log is absent")
	} else if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	var rs records
	if _, err := accesslog.Read(file, accesslog.Options{}, func(r *accesslog.Record) error {
		rs = append(rs, accesslog.Record{Time: r.Time, Addr: r.Addr, Method: r.Method, Target: r.Target})
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	rs.sorted()
	before := Denied{-1, -1}
	for _, spare := range []Percent{100, 99, 95, 90} {
		r := suggested(t, rs, Options{Spare: spare * onePercent})
		checkPromise(t, rs, r)
		if r.Clients != 1753 || len(r.Warnings) > 0 || r.Denied.Clients <= before.Clients || r.Denied.Requests <= before.Requests {
			t.Errorf("a higher share denied %+v\n%s", before, r.YAML())
		}
		before = r.Denied
	}
	checkPromise(t, rs, suggested(t, rs, Options{Headroom: 20 * onePercent, PerRoute: true}))
}

func TestRandomLogs(t *testing.T) {
	t.Parallel()
	seeds := testkit.Pick[uint64](t, 1, 6)
	if os.Getenv("E2E_LONG") != "" {
		seeds = 300
	}
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			rs := randomLog(seed)
			before := -1
			for _, spare := range []Percent{100, 99, 90} {
				r := suggested(t, rs, Options{Spare: spare * onePercent})
				checkPromise(t, rs, r)
				if r.Denied.Clients < before || (spare == 90 && r.Denied.Clients == before) {
					t.Errorf("a higher share denied %d clients\n%s", before, r.YAML())
				}
				before = r.Denied.Clients
			}
			r := suggested(t, rs, Options{Spare: 95 * onePercent, PerRoute: true})
			if len(r.Policies) != 5 {
				t.Errorf("want four routes and the rest\n%s", r.YAML())
			}
			checkPromise(t, rs, r)

			// Several routes charge these spellings. A request that one denies costs the
			// others nothing, which the search ignores, so only the promise is checked.
			for i := 0; i < len(rs); i += 5 {
				rs[i].Target = []string{"/SEARCH", "/search/../users/1", "/users/ME"}[i%3]
			}
			checkPromise(t, rs, suggested(t, rs, Options{Spare: 95 * onePercent, PerRoute: true, Headroom: 1}))
		})
	}
}

// Each route has its own heavy clients, so sparing 99% of each route's would not be enough.
func TestRoutesShareTheDeniedClients(t *testing.T) {
	t.Parallel()
	var rs records
	for client := range 300 {
		for route, path := range []string{"/a", "/b", "/c"} {
			rank := (client + 100*route) % 300
			for i := range 1 + max(0, 20-2*rank) {
				rs = append(rs, request(client, time.Duration(10*client+i)*time.Second, path))
			}
		}
	}
	r := suggested(t, rs.sorted(), Options{PerRoute: true})
	checkPromise(t, rs, r)
	for _, p := range r.Policies {
		if p.Denied.Clients != 1 {
			t.Fatalf("want one denied client on each route\n%s", r.YAML())
		}
	}
}

func TestSmallLogs(t *testing.T) {
	t.Parallel()
	steady := func(n int, gap time.Duration) (rs records) {
		for i := range n {
			rs = append(rs, request(1, (time.Duration(i)*gap).Truncate(time.Second), "/"))
		}
		return rs
	}
	const proxy, little, few, open = "if that is a proxy", "too little data", "too few clients", "do not determine the rate"
	for _, c := range []struct {
		name     string
		log      records
		want     Limit
		warnings []string
	}{
		{"one request", steady(1, 0), Limit{"1/s", 1}, []string{little, few, open}},
		{"one instant", steady(50, 0), Limit{"50/s", 50}, []string{little, few, open}},
		{"10 a second for 5 seconds", steady(50, time.Second/10), Limit{"10/s", 10}, []string{little, few}},
		{"10 a second for 30 seconds", steady(300, time.Second/10), Limit{"10/s", 10}, []string{proxy, little, few}},
		{"one a second for an hour", steady(3600, time.Second), Limit{"1/s", 1}, []string{proxy, few}},
		{"one a day", steady(200, day), Limit{"1/h", 1}, []string{proxy, few, open}},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := suggested(t, c.log, Options{})
			checkPromise(t, c.log, r)
			if r.Policies[0].Limit != c.want || !slices.EqualFunc(r.Warnings, c.warnings, strings.Contains) {
				t.Errorf("want %v and warnings %q\n%s", c.want, c.warnings, r.YAML())
			}
		})
	}
}

func TestTimesOutsideTheLimitersClock(t *testing.T) {
	t.Parallel()
	rs := records{request(1, 0, "/"), request(1, 0, "/"), request(1, 0, "/")}
	rs[0].Time = start.AddDate(-2000, 0, 0)
	rs[2].Time = start.AddDate(7000, 0, 0)
	if r := suggested(t, rs, Options{}); r.Policies[0].Burst != 1 || r.Policies[0].Use[0].Hour != 1 {
		t.Error(r.YAML())
	}
}

func TestHeadroom(t *testing.T) {
	t.Parallel()
	rs := randomLog(1)
	for _, percent := range []int64{1, 20, 100, 10000} {
		p := suggested(t, rs, Options{Headroom: Percent(percent) * onePercent}).Policies[0]
		perSecond := func(l Limit) float64 {
			r, err := policy.ParseRate(l.Rate)
			if err != nil {
				t.Fatal(err)
			}
			return float64(r.Count) / r.Length.Seconds()
		}
		factor := perSecond(p.Limit) / perSecond(p.Tightest) / (1 + float64(percent)/100)
		if p.Burst != (p.Tightest.Burst*(100+percent)+99)/100 || factor < 0.999999 || factor > 1.1 {
			t.Errorf("%v with %d%% is %v", p.Tightest, percent, p.Limit)
		}
	}
}

func TestPercentiles(t *testing.T) {
	t.Parallel()
	var rs records
	for client := 1; client <= 100; client++ { // two requests at once, every 30 s
		for i := range 2 * client {
			rs = append(rs, request(client, time.Duration(i/2)*30*time.Second, "/"))
		}
	}
	want := []Use{{50e6, 2, 4, 100, 100}, {90e6, 2, 4, 180, 180}, {99e6, 2, 4, 198, 198}, {99.9e6, 2, 4, 200, 200}, {whole, 2, 4, 200, 200}}
	if got := suggested(t, rs.sorted(), Options{}).Policies[0].Use; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestKeys(t *testing.T) {
	t.Parallel()
	var rs records
	for i := range 12 {
		r := request(i, time.Duration(i)*time.Second, fmt.Sprintf("/?token=%d", i%3))
		r.Attrs = []accesslog.Field{{Name: "user", Value: []string{"Ana", "ana"}[i%2]}, {Name: "a\"#\u2028]", Value: "x"}}
		if i < 8 {
			r.Headers = []accesslog.Field{{Name: "X-Api-Key", Value: fmt.Sprint(i % 4)}, {Name: "Cookie", Value: "a=b; id=7"}}
		}
		rs = append(rs, r)
	}
	for _, c := range []struct {
		key     []string
		clients int
		lacking bool
	}{
		{[]string{"ip"}, 12, false}, {[]string{"ip/24"}, 1, false}, {[]string{"global"}, 1, false},
		{[]string{"query:token"}, 3, false}, {[]string{"attr:user"}, 2, false}, {[]string{"lower(attr:user)"}, 1, false},
		{[]string{"attr:user", "query:token"}, 6, false}, {[]string{"attr:a\"#\u2028]"}, 1, false},
		{[]string{"header:x-api-key"}, 8, true}, {[]string{"header:X-Api-Key | ip"}, 8, false}, {[]string{"cookie:id"}, 5, true},
	} {
		r := suggested(t, rs, Options{Key: c.key})
		if _, policies := load(t, r); !slices.Equal(policies[0].Key, c.key) {
			t.Errorf("%q was printed as %q", c.key, policies[0].Key)
		}
		if r.Clients != c.clients || strings.Contains(r.Warnings[0], "4 of 12 requests have no value") != c.lacking {
			t.Errorf("%q: want %d clients\n%s", c.key, c.clients, r.YAML())
		}
	}
	for _, part := range []string{"header:Authorization", "query:id", "cookie:session", "attr:plan | attr:team", "host"} {
		_, err := Suggest(rs.log(), Options{Key: []string{"ip", part}, Spare: whole, HTTP: &config.Default().HTTP})
		if missing, ok := errors.AsType[*MissingKeyError](err); !ok || missing.Part != part {
			t.Errorf("%s: got %v", part, err)
		}
	}
}

func TestAddressSettingsAreUsedAndPrinted(t *testing.T) {
	t.Parallel()
	var rs records
	for i := range 4 {
		r := request(1, 0, "/")
		r.Headers = []accesslog.Field{{Name: "X-Real-Ip", Value: netip.AddrFrom4([4]byte{192, 0, 2, byte(i)}).String()}}
		rs = append(rs, r)
	}
	http := config.Default().HTTP
	http.TrustedProxies = []string{"10.0.0.0/8"}
	http.ClientIPHeader = "x-real-ip"
	http.IPv4Prefix = 31
	http.IPv6Prefix = 48
	r := suggested(t, rs, Options{HTTP: &http})
	checkPromise(t, rs, r)
	if cfg, _ := load(t, r); r.Clients != 2 || fmt.Sprint(addressSettings(&cfg.HTTP)) != "{[10.0.0.0/8] x-real-ip 31 48}" {
		t.Error(r.YAML())
	}
}

func TestBucketMatchesLimiter(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	table := limiter.NewNodeTable(limiter.TableOptions{MaxKeys: 1 << 20})
	now := start.UnixNano()
	for i, r := range rates[:len(rates)/2] {
		l := limit{r, 1 + random.Int64N(5)}
		b := l.newBucket()
		call := limiter.Call{Op: limiter.Take, Subject: limiter.Subject{Hi: 1, Lo: uint64(i)}, Charges: []limiter.Charge{
			{Limit: &limiter.Limit{Algorithm: limiter.TokenBucket, Count: r.count, Period: r.period, Burst: l.burst}, Cost: 1},
		}}
		for range 50 { // around the moments at which a token arrives
			now += random.Int64N(2) * (int64(r.period)/r.count + random.Int64N(3) - 1)
			var results [1]limiter.Result
			if err := table.Do(limiter.At(now), &call, results[:]); err != nil {
				t.Fatal(err)
			}
			if b.admits(now) != results[0].Allowed {
				t.Fatalf("%v: the limiter says %v", l, results[0].Allowed)
			} else if results[0].Allowed {
				b.charge()
			}
		}
	}
}

func TestRatesRiseInSmallSteps(t *testing.T) {
	t.Parallel()
	for _, r := range rates {
		if step := r.in(day) / r.before().in(day); step <= 1 || (step > 1.1001 && r != rates[0]) {
			t.Errorf("%v follows %v", r, r.before())
		}
	}
}

func BenchmarkSuggest(b *testing.B) {
	rs := randomLog(1)
	for _, perRoute := range []bool{false, true} {
		b.Run(fmt.Sprint("per-route=", perRoute), func(b *testing.B) {
			for b.Loop() {
				suggested(b, rs, Options{PerRoute: perRoute})
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*len(rs)), "ns/request")
		})
	}
}

func TestWarnsOfKeysThatAreNotTheClients(t *testing.T) {
	t.Parallel()
	var rs records
	for i := range 12 {
		r := request(0, time.Duration(i)*time.Second, "/")
		r.Headers = []accesslog.Field{{Name: "X-Forwarded-For", Value: fmt.Sprint("198.51.100.", i)}, {Name: "X-User", Value: "ana"}}
		rs = append(rs, r)
	}
	for key, want := range map[string]struct{ proxy, unseen bool }{
		"ip":                        {proxy: true},
		"header:X-Api-Key | ip":     {proxy: true, unseen: true},
		"lower(header:X-User) | ip": {},
	} {
		warnings := strings.Join(suggested(t, rs, Options{Key: []string{key}}).Warnings, "\n")
		if strings.Contains(warnings, "http.trusted_proxies") != want.proxy || strings.Contains(warnings, "was not measured") != want.unseen {
			t.Errorf("%s: want %+v, got:\n%s", key, want, warnings)
		}
	}
}
