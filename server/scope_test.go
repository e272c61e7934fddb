package server

import (
	"fmt"
	"math"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/base/race"
)

// The tokens have the same length, so that hashing them takes equally long.
const (
	plainToken  = "a-token-without-any-scope"
	scopedToken = "a-token-that-has-a-scope-"
)

// tokenCosts returns the hot requests of a server with many tokens, once with each of the two tokens.
func tokenCosts(tb testing.TB) (plain, scoped []hotRequest) {
	tb.Helper()
	var text strings.Builder
	fmt.Fprintf(&text, "http:\n  check_tokens: [%s]\n  tokens:\n", plainToken)
	fmt.Fprintf(&text, "  - {name: shop, token: %s, role: check, policies: [api, header, ip, once, \"inline:*\"]}\n", scopedToken)
	for i := range 100 {
		fmt.Fprintf(&text, "  - {name: team%d, token: the-token-of-team-%[1]d, role: check, policies: [team%[1]d-*]}\n", i)
	}
	text.WriteString(hotPolicies + "- {name: team1-api, match: {path: /other}, limits: [{algorithm: token_bucket, rate: 1/h}]}\n")

	withToken := func(h hotRequest, token string) hotRequest {
		next := h.handler
		values := []string{token}
		h.handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			r.Header["X-Murmurate-Token"] = values
			next.ServeHTTP(w, r)
		})
		return h
	}
	for _, h := range hotRequestsOf(tb, text.String()) {
		if !strings.HasPrefix(h.name, "middleware") { // it takes no token
			plain = append(plain, withToken(h, plainToken))
			scoped = append(scoped, withToken(h, scopedToken))
		}
	}
	return plain, scoped
}

func TestAScopeAllocatesNothing(t *testing.T) {
	if race.Enabled {
		t.Skip("the race detector allocates, and empties pools")
	}
	_, scoped := tokenCosts(t)
	for _, h := range scoped {
		serve := h.start(t)
		got := math.Inf(1) // the node's background work can only add to a count
		for range 5 {
			got = min(got, testing.AllocsPerRun(20, serve))
		}
		if got > h.allocations {
			t.Errorf("%s: %v allocations, but at most %v without a token", h.name, got, h.allocations)
		}
	}
}

// BenchmarkScopedToken relates the cost of a request with a scoped token to that with a plain check token.
// The two take turns, and the medians of the rounds are reported, which discounts interruptions.
func BenchmarkScopedToken(b *testing.B) {
	const round = 20
	plain, scoped := tokenCosts(b)
	timed := func(serve func()) float64 {
		began := time.Now()
		for range round {
			serve()
		}
		return float64(time.Since(began)) / round
	}
	median := func(times []float64) float64 { return slices.Sorted(slices.Values(times))[len(times)/2] }
	for i := range plain {
		b.Run(plain[i].name, func(b *testing.B) {
			servePlain, serveScoped := plain[i].start(b), scoped[i].start(b)
			var plainTimes, scopedTimes []float64
			for b.Loop() {
				plainTimes = append(plainTimes, timed(servePlain))
				scopedTimes = append(scopedTimes, timed(serveScoped))
			}
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(median(plainTimes), "ns/plain")
			b.ReportMetric(median(scopedTimes), "ns/scoped")
			b.ReportMetric(median(scopedTimes)/median(plainTimes), "scoped/plain")
		})
	}
}
