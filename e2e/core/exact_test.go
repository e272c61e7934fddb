package core

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// TestReplayedTrafficIsExact replays an access log, spread over three
// nodes: each address is admitted as often as it asked, up to its limit, and
// not once more.
func TestReplayedTrafficIsExact(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	t.Run("generated", func(t *testing.T) { replayExactly(t, addresses(t, generatedLog())) })
	t.Run("public", func(t *testing.T) { replayExactly(t, addresses(t, publicLog(t))) })
}

func replayExactly(t *testing.T, log []string) {
	nodes := harness.StartCluster(t, harness.ClusterOptions{Size: 3}).Nodes
	if len(log) != 10_000 {
		t.Fatalf("the access log has %d requests, not 10,000", len(log))
	}
	requests := make(map[string]int)
	for _, address := range log {
		requests[address]++
	}
	for _, limit := range []struct {
		spec  string
		count int
	}{
		{`{"name":"log-fixed","algorithm":"fixed_window","rate":"20/24h","align":"first"}`, 20},
		{`{"name":"log-log","algorithm":"sliding_log","rate":"7/24h"}`, 7},
		{`{"name":"log-bucket","algorithm":"token_bucket","rate":"20/24h"}`, 20},
	} {
		want := 0
		for _, n := range requests {
			want += min(n, limit.count)
		}
		var admitted, elsewhere atomic.Int64
		harness.InParallel(len(log), 32, func(i int) {
			body := fmt.Sprintf(`{"key":%q,"limit":%s}`, log[i], limit.spec)
			a, err := harness.Check(nodes[i%len(nodes)].HTTP, body)
			switch {
			case err != nil:
				t.Error(err)
			case !a.Exact():
				elsewhere.Add(1)
			case a.Allowed:
				admitted.Add(1)
			}
		})
		if got := admitted.Load(); got != int64(want) || elsewhere.Load() != 0 {
			t.Errorf("%s: admitted %d of %d, want %d; %d decisions were not the owner's", limit.spec, got, len(log), want, elsewhere.Load())
		}
	}
}

// TestBuiltInPolicy is a newcomer's first minute: a lone node without any
// configuration grants 100 a minute, then says when to come back.
func TestBuiltInPolicy(t *testing.T) {
	t.Parallel()
	lone := harness.Start(t, harness.Setup{Name: "lone"})
	began := time.Now().Truncate(time.Minute)
	const body = `{"policy":"default","key":"me"}`
	admitted := 0
	a := lone.Check(body)
	for ; a.Allowed; a = lone.Check(body) {
		admitted++
		if a.Header.Get("RateLimit") == "" || a.Header.Get("RateLimit-Policy") != `"default";q=100;w=60` {
			t.Fatalf("call %d: headers %v", admitted, a.Header)
		}
	}
	if sameMinute := time.Now().Truncate(time.Minute).Equal(began); sameMinute && admitted != 100 {
		t.Errorf("admitted %d within a minute", admitted)
	}
	retry, err := strconv.Atoi(a.Header.Get("Retry-After"))
	if a.Status != http.StatusTooManyRequests || err != nil || retry < 1 || !strings.HasPrefix(a.Header.Get("RateLimit"), `"default";r=0;t=`) {
		t.Errorf("denied with %d, headers %v", a.Status, a.Header)
	}
}

func TestParallelChecksOverThreeNodes(t *testing.T) {
	t.Parallel()
	nodes := harness.StartCluster(t, harness.ClusterOptions{Size: 3}).Nodes
	for round := range 5 {
		body := fmt.Sprintf(`{"key":"crowd-%d","limit":{"algorithm":"fixed_window","rate":"40/1h","align":"first"}}`, round)
		var admitted atomic.Int64
		harness.InParallel(500, 64, func(i int) {
			a, err := harness.Check(nodes[i%3].HTTP, body)
			if err != nil {
				t.Error(err)
			} else if a.Allowed {
				admitted.Add(1)
			}
		})
		if admitted.Load() != 40 {
			t.Errorf("round %d: admitted %d of 500 at a limit of 40", round, admitted.Load())
		}
	}
}

func TestRemainingFallsByOneWhicheverNodeIsAsked(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	nodes := harness.StartCluster(t, harness.ClusterOptions{Size: 3}).Nodes
	for i := range 30 {
		a := nodes[i%3].Check(`{"key":"one-by-one","limit":{"algorithm":"token_bucket","rate":"30/24h"}}`)
		if !a.Allowed || a.Remaining != int64(29-i) {
			t.Fatalf("call %d: allowed %v with %d remaining, want %d", i+1, a.Allowed, a.Remaining, 29-i)
		}
	}
}

// TestSmallLimitsOverManyNodes: a limit smaller than the number of nodes
// still admits what it says.
func TestSmallLimitsOverManyNodes(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	nodes := harness.StartCluster(t, harness.ClusterOptions{Size: 7}).Nodes
	t.Run("1 per minute over 7", func(t *testing.T) {
		admitted := 0
		for i := range 21 {
			if nodes[i%7].Check(`{"key":"rare","limit":{"algorithm":"token_bucket","rate":"1/min"}}`).Allowed {
				admitted++
			}
		}
		if admitted != 1 {
			t.Errorf("admitted %d of 21 at once, want 1", admitted)
		}
	})
	t.Run("3 per second over 5", func(t *testing.T) {
		threePerSecond(t, nodes[:5])
	})
}

// threePerSecond asks for four seconds and counts by the second. A call that
// was under way when a second ended may belong to either.
func threePerSecond(t *testing.T, nodes []*harness.Node) {
	t.Helper()
	const body = `{"key":"few","limit":{"algorithm":"fixed_window","rate":"3/1s"}}`
	type second struct{ asked, admitted, unsure int }
	seconds := make(map[int64]*second)
	at := func(s int64) *second {
		if seconds[s] == nil {
			seconds[s] = &second{}
		}
		return seconds[s]
	}
	until := time.Now().Add(4 * time.Second)
	for i := 0; time.Now().Before(until); i++ {
		before := time.Now().Unix()
		a := nodes[i%len(nodes)].Check(body)
		after := time.Now().Unix()
		at(before).asked++
		switch {
		case a.Allowed && before == after:
			at(before).admitted++
		case a.Allowed:
			at(before).unsure++
			at(after).unsure++
		}
	}
	for s, count := range seconds {
		if count.admitted > 3 {
			t.Errorf("second %d: admitted %d, want at most 3", s, count.admitted)
		}
		if count.asked > 20 && count.admitted+count.unsure < 3 {
			t.Errorf("second %d: admitted %d (%d unsure) of %d, want 3", s, count.admitted, count.unsure, count.asked)
		}
	}
	if len(seconds) < 4 {
		t.Errorf("asked in %d seconds only", len(seconds))
	}
}
