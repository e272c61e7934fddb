package observe

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

func names(prefix string, n int) []string {
	list := make([]string, n)
	for i := range list {
		list[i] = fmt.Sprint(prefix, i)
	}
	return list
}

// sum adds up the series that begin with prefix, and counts them.
func sum(text, prefix string) (total float64, series int) {
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, prefix) {
			var value float64
			fmt.Sscan(line[strings.LastIndexByte(line, ' '):], &value)
			total += value
			series++
		}
	}
	return total, series
}

const labelled = "murmurate_near_limit_keys{" // one series for each value of the policy label

func TestSmallConfigurationShowsAllZeroSeries(t *testing.T) {
	t.Parallel()
	text := scrape(t, New(Options{Policies: names("p", maxComplete)}))
	if _, series := sum(text, "murmurate_decisions_total{"); series != 18*(maxComplete+1) {
		t.Errorf("%d series, want 18 for each policy and for inline", series)
	}
}

func TestPageOfManyPoliciesIsBounded(t *testing.T) {
	t.Parallel()
	all := names("policy-", 10_000)
	m := New(Options{Policies: all})
	idle := scrape(t, m)
	wantLines(t, idle, `murmurate_decisions_total{policy="(other)",result="denied",source="owner"} 0`)
	for _, name := range all {
		m.Decision(name, ResultAllowed, limiter.SourceOwner)
		m.Decision(name, ResultDenied, limiter.SourceOwner)
		m.Denied(name, name)
		m.QuotaUsed(name, "month", 0.5, time.Hour)
	}
	busy := scrape(t, m)
	t.Logf("%d bytes idle, %d bytes busy", len(idle), len(busy))
	if len(idle) > 30<<10 || len(busy) > 600<<10 {
		t.Error("the page is too large")
	}
	wantLines(t, busy,
		`murmurate_decisions_total{policy="policy-0",result="error",source="fail_closed"} 0`,
		`murmurate_decisions_total{policy="policy-999",result="denied",source="owner"} 1`,
		`murmurate_decisions_total{policy="(other)",result="denied",source="owner"} 9000`,
		`murmurate_denials_total{limit="(other)",policy="(other)"} 9000`)
	if total, _ := sum(busy, "murmurate_decisions_total{"); total != 20_000 {
		t.Errorf("%v decisions", total)
	}

	m.SetPolicies(all[500:]...)
	m.Decision("policy-9999", ResultAllowed, limiter.SourceOwner)
	wantLines(t, scrape(t, m), `murmurate_decisions_total{policy="policy-9999",result="allowed",source="owner"} 1`)
}

func TestReloadsWithNewNamesAreBounded(t *testing.T) {
	t.Parallel()
	m := New(Options{})
	for round := range 60 {
		list := append(names(fmt.Sprint("r", round, "-"), 30), "stays")
		m.AddPolicies(list...)
		m.SetPolicies(list...)
		for _, name := range list {
			m.Decision(name, ResultAllowed, limiter.SourceOwner)
		}
	}
	text := scrape(t, m)
	if _, policies := sum(text, labelled); policies != 1+31+maxRemoved {
		t.Errorf("%d policies have series", policies)
	}
	wantLines(t, text,
		`murmurate_decisions_total{policy="stays",result="allowed",source="owner"} 60`,
		`murmurate_decisions_total{policy="r58-0",result="allowed",source="owner"} 1`,
		`murmurate_decisions_total{policy="r59-0",result="error",source="fail_closed"} 0`)
}

func TestLimitNamesAreBounded(t *testing.T) {
	t.Parallel()
	list := names("p", 100)
	m := New(Options{Policies: list})
	for _, limit := range names("l", 60) {
		for _, name := range list {
			m.Denied(name, limit)
		}
	}
	text := scrape(t, m)
	if total, series := sum(text, "murmurate_denials_total{"); total != 6000 || series != maxLimits+len(list) {
		t.Errorf("%v denials in %d series", total, series)
	}
	m.SetPolicies(list...)
	m.Denied("p0", "new")
	wantLines(t, scrape(t, m), `murmurate_denials_total{limit="new",policy="p0"} 1`)
}

func TestPolicyNamedUnknown(t *testing.T) {
	t.Parallel()
	m := New(Options{Policies: []string{UnknownPolicy}})
	m.Decision(UnknownPolicy, ResultAllowed, limiter.SourceOwner)
	m.Decision("never announced", ResultAllowed, limiter.SourceOwner)
	wantLines(t, scrape(t, m),
		`murmurate_decisions_total{policy="unknown",result="allowed",source="owner"} 2`,
		`murmurate_decisions_total{policy="unknown",result="denied",source="share"} 0`)
}

func TestNothingIsLostDuringScrapesAndReloads(t *testing.T) {
	t.Parallel()
	m := New(Options{Policies: []string{"api"}})
	var running sync.WaitGroup
	for range 4 {
		running.Go(func() {
			for range 5000 {
				m.Decision("api", ResultDenied, limiter.SourceOwner)
				m.Denied("api", "burst")
				m.NearLimit("api", 1)
				m.QuotaUsed("api", "month", rand.Float64(), time.Hour)
				m.CheckDuration(time.Millisecond, 2)
			}
		})
	}
	for i := range 5 {
		m.SetPolicies("api", fmt.Sprint("p", i))
		scrape(t, m)
	}
	running.Wait()
	wantLines(t, scrape(t, m),
		`murmurate_decisions_total{policy="api",result="denied",source="owner"} 20000`,
		`murmurate_denials_total{limit="burst",policy="api"} 20000`,
		`murmurate_decision_duration_seconds_bucket{le="0.0005"} 0`,
		`murmurate_decision_duration_seconds_bucket{le="0.001"} 40000`,
		`murmurate_decision_duration_seconds_count 40000`)
}

func TestRecentKeys(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	for _, n := range []float64{1, 10, 1000, 5000, 200_000} {
		var r recentKeys
		for i := range int(n) {
			hash := random.Uint64()
			r.add(hash, time.Duration(i%2)*keyPeriod)
			r.add(hash, time.Duration(i%2)*keyPeriod)
		}
		if got := r.count(keyPeriod); math.Abs(got-n) > 0.1*n {
			t.Errorf("%v keys are counted as %v", n, got)
		}
		if got := r.count(3 * keyPeriod); got != 0 {
			t.Errorf("%v of %v keys are left after a minute", got, n)
		}
		r.add(1, 4*keyPeriod)
		if r.count(4*keyPeriod) != 1 {
			t.Errorf("old keys have come back: %v", r.count(4*keyPeriod))
		}
	}
}
