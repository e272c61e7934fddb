package replay

import (
	"errors"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/cli/accesslog"
	"github.com/murmurate/murmurate/internal/testkit"
)

func equal[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s:\n got %+v\nwant %+v", what, got, want)
	}
}

func TestReport(t *testing.T) {
	t.Parallel()
	r := run(t, []accesslog.Record{
		get(0, 1, "/api/a"), get(1, 1, "/api/login"),
		get(2, 1, "/api/login"), // denied by login
		get(3, 1, "/api/a"),     // admitted, since the denial charged nothing; trial would deny
		get(4, 1, "/api/login"), // denied by both
		get(5, 1, "/api/a"), get(6, 1, "/api/a"),
		get(7, 1, "/api/health"), get(8, 2, "/api/a"), get(9, 3, "/"), get(10, 9, "/api/a"),
	}, `
policies:
  - name: api
    match: {path: /api/**}
    exempt: [{path: /api/health}]
    overrides: [{key: ip=192.0.2.9, blocked: true}]
    limits:
      - {name: minute, algorithm: fixed_window, rate: 3/min}
      - {name: queue, algorithm: leaky_bucket, rate: 1/2s, burst: 10}
  - {name: login, match: {path: /api/login}, limits: [{algorithm: fixed_window, rate: 1/day, timezone: Asia/Tokyo}]}
  - {name: trial, shadow: true, match: {path: /api/a}, limits: [{algorithm: fixed_window, rate: 1/min}]}
`)
	equal(t, "requests", r.Requests, 11)
	equal(t, "result", r.Result, Result{
		Config: "new.yaml", Admitted: 6, Denied: 5, ShadowDenied: 1, Unmatched: 1, Clients: 4, ClientsDenied: 2, ClientsShadowDenied: 1,
		Policies: []Policy{
			{
				Name: "api", Matched: 10, Admitted: 5, Denied: 4, DeniedByOthers: 1, Exempt: 1, Blocked: 1, Delayed: 2, MaxDelayMS: 1000, ClientsDenied: 2,
				Limits: []Limit{{"api/minute", "3/min, fixed_window", 4, 3}, {"api/queue", "1/2s, leaky_bucket, burst 10", 4, 0}},
			},
			{Name: "login", Matched: 3, Admitted: 1, Denied: 2, ClientsDenied: 1, Limits: []Limit{{"login", "1/day, fixed_window, Asia/Tokyo", 1, 2}}},
			{
				Name: "trial", Shadow: true, Matched: 6, Admitted: 2, Denied: 3, DeniedByOthers: 1, ClientsDenied: 1,
				Limits: []Limit{{"trial", "1/min, fixed_window", 2, 3}},
			},
		},
		Top: []Client{
			{Key: "ip=192.0.2.1/32", Requests: 8, Denied: 4, Policy: "api", FirstDenied: at(2), LastDenied: at(6)},
			{Key: "ip=192.0.2.9/32", Requests: 1, Denied: 1, Policy: "api", FirstDenied: at(10), LastDenied: at(10)},
		},
		TopShadow: []Client{{Key: "ip=192.0.2.1/32", Requests: 8, Denied: 3, Policy: "trial", FirstDenied: at(3), LastDenied: at(6)}},
	})
	equal(t, "warnings", r.Warnings, []Text{})
}

func TestGlobalLimitDeniesAddresses(t *testing.T) {
	t.Parallel()
	r := run(t, []accesslog.Record{get(0, 1, "/"), get(1, 2, "/")}, `policies: [{name: all, key: [global], limits: [{algorithm: sliding_log, rate: 1/min}]}]`)
	equal(t, "clients", r.Clients, 2)
	equal(t, "top", r.Top, []Client{{Key: "ip=192.0.2.2/32", Requests: 1, Denied: 1, Policy: "all", FirstDenied: at(1), LastDenied: at(1)}})
}

func TestAgainst(t *testing.T) {
	t.Parallel()
	const (
		byKey  = `policies: [{name: a, match: {path: /a}, key: [header:X-Key], limits: [{algorithm: sliding_log, rate: 1/min}]}]`
		byAddr = `policies: [{name: b, limits: [{algorithm: sliding_log, rate: 2/min}]}]`
	)
	records := []accesslog.Record{
		get(0, 1, "/a", "X-Key", "k"), get(1, 2, "/a", "X-Key", "k"), // only the new one denies
		get(2, 3, "/"), get(3, 3, "/"), get(4, 3, "/"), // only the old one
		get(5, 4, "/a", "X-Key", "l"), get(6, 4, "/a", "X-Key", "l"), get(7, 4, "/a", "X-Key", "l"), // the new one, then both
	}
	r := run(t, records, byKey, byAddr)
	equal(t, "newly denied", r.Against.NewlyDenied, Change{Requests: 2, Clients: 1, Top: []Client{
		{Key: "header:x-key=l", Requests: 3, Denied: 2, Changed: 1, Policy: "a", FirstDenied: at(6), LastDenied: at(7)},
		{Key: "header:x-key=k", Requests: 2, Denied: 1, Changed: 1, Policy: "a", FirstDenied: at(1), LastDenied: at(1)},
	}})
	equal(t, "newly admitted", r.Against.NewlyAdmitted, Change{Requests: 1, Clients: 1, Top: []Client{
		{Key: "ip=192.0.2.3/32", Requests: 3, Denied: 1, Changed: 1, Policy: "b", FirstDenied: at(4), LastDenied: at(4)},
	}})
	equal(t, "the new one alone", r.Result, run(t, records, byKey).Result)
	alone := run(t, records, byAddr).Result
	alone.Config = "old.yaml"
	equal(t, "the old one alone", r.Against.Result, alone)

	same := run(t, records, byKey, byKey).Against
	equal(t, "against itself", []Change{same.NewlyDenied, same.NewlyAdmitted}, []Change{{Top: []Client{}}, {Top: []Client{}}})
}

func TestManyClients(t *testing.T) {
	t.Parallel()
	const clients = 10_000
	var records []accesslog.Record
	for i := range clients {
		record := accesslog.Record{Time: noon, Addr: address(i)}
		records = append(records, slices.Repeat([]accesslog.Record{record}, 1+i%2+3*int(oneIf(i == 4321)))...)
	}
	r := run(t, records, `policies: [{name: p, limits: [{algorithm: fixed_window, rate: 1/day}]}]`)
	equal(t, "clients, denied, listed", []int64{r.Clients, r.ClientsDenied, int64(len(r.Top))}, []int64{clients, clients / 2, 10})
	equal(t, "the first three", []Text{r.Top[0].Key, r.Top[1].Key, r.Top[2].Key}, []Text{"ip=10.0.16.225/32", "ip=10.0.0.1/32", "ip=10.0.0.101/32"})
}

func TestExpiredCountersAreSwept(t *testing.T) {
	t.Parallel()
	r := testkit.Value(New(configOf(t, `policies: [{name: p, limits: [{algorithm: token_bucket, rate: 1/s}]}]`), nil))
	const requests = 60_000
	for i := range requests {
		if err := r.Add(&accesslog.Record{Time: at(i), Addr: address(i)}); err != nil {
			t.Fatal(err)
		}
	}
	testkit.Value(r.Report(0))
	if n := r.sides[0].engine.table.Len(); n > requests/4 {
		t.Errorf("the table has %d counters, although only a few are live", n)
	}
}

func TestFullTableIsAnError(t *testing.T) {
	t.Parallel()
	for _, algorithm := range []string{"token_bucket", "sliding_log"} {
		r := testkit.Value(New(configOf(t, "policies: [{name: p, limits: [{rate: 1/day, algorithm: "+algorithm+"}]}]"), nil))
		r.sides[0].engine = newEngine(8)
		for i := range 9 {
			if err := r.Add(&accesslog.Record{Time: noon, Addr: address(i)}); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := r.Report(0); !errors.Is(err, errFull) {
			t.Errorf("%v: got %v, want %v", algorithm, err, errFull)
		}
	}
}

func TestOrderIsRequired(t *testing.T) {
	t.Parallel()
	r := testkit.Value(New(configOf(t, "{}"), nil))
	if err := errors.Join(r.Add(new(get(1, 1, "/"))), r.Add(new(get(0, 1, "/")))); !errors.Is(err, errOrder) {
		t.Errorf("got %v, want %v", err, errOrder)
	}
}

func TestWildTimesChangeNoOtherDecision(t *testing.T) {
	t.Parallel()
	const policies = `policies: [{name: p, limits: [{algorithm: fixed_window, rate: 2/day}]}]`
	for _, year := range []int{1, 1970, 2100, 2500, 9999} {
		records := []accesslog.Record{get(0, 1, "/"), get(1, 1, "/"), get(2, 1, "/"), get(3, 1, "/"), get(0, 1, "/")}
		records[4].Time = time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC)
		r := run(t, records, policies)
		equal(t, "admitted, denied, outliers, points", []int64{r.Admitted, r.Denied, r.Timeline.Outliers, int64(len(r.Timeline.Points))}, []int64{3, 2, 1, 4})
	}
}

func BenchmarkAdd(b *testing.B) {
	r := testkit.Value(New(configOf(b, "{}"), nil))
	record := get(0, 1, "/")
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		record.Time = record.Time.Add(time.Millisecond)
		record.Addr = address(i * 7919 % 100_000)
		if err := r.Add(&record); err != nil {
			b.Fatal(err)
		}
	}
	testkit.Value(r.Report(0))
}
