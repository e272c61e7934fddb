package server

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

func TestNonPolicyFillCountsOnlyEntriesInUse(t *testing.T) {
	t.Parallel()
	f, _, _ := followed(t, "limiter: {max_keys: 2000}\npolicies: [{name: p, limits: [{algorithm: token_bucket, rate: 5/h}]}]\n")
	for i := range 300 {
		if _, err := f.node.Allow(t.Context(), "p", fmt.Sprint(i)); err != nil {
			t.Fatal(err)
		}
	}
	inline := limiter.Limit{Algorithm: limiter.TokenBucket, Count: 5, Period: time.Hour}
	for _, keys := range []int{0, 1, 500, 1000} {
		for i := range keys {
			if _, err := f.node.Check(t.Context(), policy.Request{Key: fmt.Sprint(i), Limit: &inline, OnCut: new(policy.Conserve)}); err != nil {
				t.Fatal(err)
			}
		}
		w := httptest.NewRecorder()
		f.metrics.Handler().ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", nil))
		_, value, _ := strings.Cut(w.Body.String(), `murmurate_table_fill_ratio{table="non_policy"}`)
		var got float64
		_, err := fmt.Sscan(value, &got)
		if want := float64(keys) / 1000; err != nil || got < want || got > want+0.001 {
			t.Errorf("with %d inline keys the ratio is %v (%v), want %v", keys, got, err, want)
		}
	}
}
