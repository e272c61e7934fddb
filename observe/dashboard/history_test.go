package dashboard

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/activity"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/observe"
	"github.com/murmurate/murmurate/testcluster"
)

var allowed = activity.Key{Kind: activity.Checks, Name: observe.ResultAllowed}

func noReloads() activity.Reloads { return activity.Reloads{} }

func TestWindowsCoverTheLastHour(t *testing.T) {
	testcluster.Lone(t, func(t *testing.T, n *murmurate.Node) {
		m := observe.New(observe.Options{Policies: []string{"removed"}})
		tap := m.NewTap()
		s := Start(Options{Node: n, Tap: tap, Reloads: noReloads})
		defer s.Stop(t.Context())
		m.Decision("removed", observe.ResultDenied, limiter.SourceOwner)
		m.Denied("removed", "minute")
		time.Sleep(61 * time.Second)
		r := s.Report(t.Context(), Windows["1h"])
		if p := r.Policies[len(r.Policies)-1]; p.Name != "removed" || p.Limits[0] != (Limit{"minute", 1}) || r.Total.Admitted[0] != nil {
			t.Errorf("got %+v", p)
		}
		for range 70 * 60 / 2 {
			tap.CheckOutcome(observe.ResultShadowDenied)
			m.CheckDuration(30*time.Microsecond, 1)
			time.Sleep(activity.TickLength)
		}
		for name, w := range Windows {
			r := s.Report(t.Context(), w)
			if want := uint64(activity.Ticks(w.length)); sum(r.Total.Admitted) != want || sum(r.Total.ShadowDenied) != want || len(r.Policies) != 1 {
				t.Errorf("%s: %d admitted by %d policies, want %d", name, sum(r.Total.Admitted), len(r.Policies), want)
			}
			if p50, p99 := *r.Latency.P50[0], *r.Latency.P99[0]; p50 != 37.5 || p99 != 49.75 || r.Start%r.StepMillis != 0 {
				t.Errorf("%s: latency %v and %v from %d on", name, p50, p99, r.Start)
			}
		}
		if got := len(s.history.table.Columns); got != 3 {
			t.Errorf("%d columns are left", got)
		}
	})
}

func TestLatencyOfTheWindowWeighsEachCheck(t *testing.T) {
	fast := activity.Key{Kind: activity.Latency, UpTo: 100 * time.Microsecond}
	slow := activity.Key{Kind: activity.Latency, Above: fast.UpTo, UpTo: 200 * time.Microsecond}
	own := activity.NewRecorder(0)
	h := newHistory(0)
	own.Record(1, map[activity.Key]uint64{fast: 980})
	own.Record(2, map[activity.Key]uint64{fast: 980, slow: 20})
	u := own.Update(0)
	u.Process = 1
	u.Now = 2 * activity.TickLength
	h.add(&u, u.Now)
	l := (&chart{table: h.table, step: 1, steps: 2}).latency()
	if *l.WindowP50 != 51.02 || *l.WindowP99 != 150 || *l.P99[1] != 199 {
		t.Errorf("median %v and p99 %v; p99 of the last step %v", *l.WindowP50, *l.WindowP99, *l.P99[1])
	}
}

// Updates are lost, repeated and delayed, and the history is copied between time axes.
func TestEachRecordIsAddedOnce(t *testing.T) {
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		own := activity.NewRecorder(0)
		h := newHistory(0)
		ahead := time.Duration(random.Int64N(int64(time.Hour))) - time.Hour/2
		h.table.Advance(activity.Ticks(ahead) - 1)
		var total uint64
		for end := activity.Tick(1); end <= 200; end++ {
			total += random.Uint64N(1000)
			own.Record(end, map[activity.Key]uint64{allowed: total})
			if random.IntN(3) > 0 && end < 200 {
				continue
			}
			u := own.Update(h.cursors[1].Next - activity.Tick(random.IntN(5)))
			u.Process = 1
			u.Now = end.Duration()
			for range 1 + random.IntN(2) {
				h.add(&u, u.Now+ahead+time.Duration(random.Int64N(int64(updateTimeout))))
			}
			if random.IntN(10) == 0 {
				shift := time.Duration(random.Int64N(int64(time.Minute))) - time.Minute/2
				h = (&snapshot{Records: h.table.Since(math.MinInt64), Cursors: h.cursors}).restore(shift)
				ahead += shift
			}
		}
		if got := h.table.Sum(h.table.Columns[allowed], math.MinInt64, math.MaxInt64); got != total {
			t.Errorf("seed %d: %d, want %d", seed, got, total)
		}
	}
}

func TestCounterThatRestarts(t *testing.T) {
	r := activity.NewRecorder(0)
	for i, total := range []uint64{10, 15, 3} {
		r.Record(activity.Tick(i+1), map[activity.Key]uint64{allowed: total})
	}
	h := newHistory(0)
	h.add(new(r.Update(0)), 0)
	if got := h.table.Sum(h.table.Columns[allowed], 0, 3); got != 18 {
		t.Errorf("got %d", got)
	}
}

func TestBounds(t *testing.T) {
	h := newHistory(0)
	for i := range activity.MaxColumns + 10 {
		h.table.Add(activity.Key{Kind: activity.Decisions, Policy: fmt.Sprint(i)}, 0, 1)
	}
	h.table.Add(allowed, 0, math.MaxUint64)
	if got := h.table.Sum(h.table.Columns[allowed], 0, 1); len(h.table.Columns) != activity.MaxColumns+1 || got != math.MaxUint32 {
		t.Errorf("%d columns, and a total of %d", len(h.table.Columns), got)
	}
	h.add(&activity.Update{Process: 1}, 0)
	h.expire(kept + activity.TickLength)
	if len(h.table.Columns)+len(h.cursors) > 0 {
		t.Errorf("%d columns and %d cursors are left", len(h.table.Columns), len(h.cursors))
	}
	l := newEventLog()
	for i := range maxEvents + 1 {
		l.add(0, severityInfo, "", "%d", i)
	}
	if len(l.Entries) != maxEvents || l.Entries[0].Message != "1" {
		t.Errorf("%d events from %+v on", len(l.Entries), l.Entries[0])
	}
}

func TestProblemsNameTheMembers(t *testing.T) {
	contacts := make(map[string]*contact)
	for i := range 6 {
		c := &contact{process: 1, health: activity.Health{Faults: map[activity.Fault]string{activity.FaultAlmostFull: "", "of a later release": "x"}}}
		c.State = cluster.StateActive
		c.Reachable = true
		contacts[fmt.Sprint("n", i)] = c
	}
	contacts["n4"].health.Faults[activity.FaultDisk] = "no space left"
	got := problems(contacts, 0)
	if len(got) != 2 || got[0].Severity != severityCritical || !strings.HasSuffix(got[0].Detail, " n4 reports: no space left.") ||
		got[1].Summary != "The counter table is over 90% full on n0, n1, n2 and 3 others." {
		t.Errorf("got %+v", got)
	}
}

// busyService has a full hour of 100 policies that admit and deny.
func busyService(b *testing.B) (_ *Service, megabytes float64) {
	b.Helper()
	node, err := murmurate.Start(b.Context(), murmurate.Options{Alone: true})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { node.Close(context.Background()) })
	var before, after runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)
	s := start(Options{Node: node, Tap: observe.New(observe.Options{}).NewTap(), Reloads: noReloads}, time.Now(), kept)
	s.stop()
	s.running.Wait()
	s.own = activity.NewRecorder(0)
	for at := range activity.Ticks(kept) {
		totals := make(map[activity.Key]uint64)
		for i := range 100 {
			name := fmt.Sprint("policy-", i)
			for key, n := range map[activity.Key]uint64{
				{Kind: activity.Decisions, Policy: name, Name: observe.ResultAllowed}: 1000,
				{Kind: activity.Decisions, Policy: name, Name: observe.ResultDenied}:  10,
				{Kind: activity.Denials, Policy: name, Name: "minute"}:                10,
			} {
				s.history.table.Add(key, at, n)
				totals[key] = n * uint64(at+1)
			}
		}
		s.history.table.Add(activity.Recorded, at, 1)
		s.own.Record(at+1, totals)
	}
	runtime.GC()
	runtime.ReadMemStats(&after)
	return s, float64(after.HeapAlloc-before.HeapAlloc) / 1e6
}

func BenchmarkHundredPolicies(b *testing.B) {
	s, megabytes := busyService(b)
	b.Run("report of an hour", func(b *testing.B) {
		for b.Loop() {
			s.lastRound = s.now()
			json.NewEncoder(io.Discard).Encode(s.Report(b.Context(), Windows["1h"]))
		}
		b.ReportMetric(megabytes, "MB-kept")
	})
	b.Run("update from one member", func(b *testing.B) {
		for b.Loop() {
			body, _ := s.encodeUpdate(s.own.End() - 3)
			u := new(activity.Update)
			json.Unmarshal(body, u)
			s.history.table.Merge(&u.Records, u.Records.First, 0)
		}
	})
}

// BenchmarkCheckOutcome is all that a check pays for the dashboard.
func BenchmarkCheckOutcome(b *testing.B) {
	tap := observe.New(observe.Options{}).NewTap()
	for b.Loop() {
		tap.CheckOutcome(observe.ResultAllowed)
	}
}
