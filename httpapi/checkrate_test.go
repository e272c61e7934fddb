package httpapi_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/testcluster"
)

// wantChecksAdmitted sends ten checks with a limit, half of them in a batch.
func wantChecksAdmitted(t *testing.T, api http.Handler, limit string, want int) {
	t.Helper()
	check := fmt.Sprintf(`{"key":"ana","limit":%s}`, limit)
	got := 0
	for range 5 {
		switch w := httpapi.Serve(api, http.MethodPost, "/v1/check", check); w.Code {
		case http.StatusOK:
			got++
		case http.StatusTooManyRequests:
		default:
			t.Fatalf("%s: status %d, %s", limit, w.Code, w.Body)
		}
	}
	w := httpapi.Serve(api, http.MethodPost, "/v1/check/batch", `{"checks":[`+strings.Repeat(check+",", 4)+check+`]}`)
	var batch struct{ Results []admitResult }
	testkit.Must(t, json.Unmarshal(w.Body.Bytes(), &batch))
	got += countAllowed(batch.Results)
	if got != want {
		t.Errorf("%s: admitted %d, want %d", limit, got, want)
	}
}

func TestACheckTakesARateAsItsLimit(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		limit string
		wait  time.Duration
		// The checks that are admitted at first, and after the wait.
		first, later int
	}{
		{`"7/min"`, 59 * time.Second, 7, 0},
		{`"7/m"`, time.Minute, 7, 7},
		{`{"rate":"7/min"}`, 59 * time.Second, 7, 0},
		{`{"count":7,"period":"1m"}`, 59 * time.Second, 7, 0},
		{`{"rate":"7/min","unit":"tokens"}`, 59 * time.Second, 7, 0},
		{`{"rate":"1/s","burst":7}`, 2 * time.Second, 7, 2},
		{`"7/month"`, time.Hour, 7, 0},
		{`"9 per day, 7 per minute"`, time.Minute, 7, 2},
		{`"0/min"`, time.Minute, 0, 0},
	} {
		t.Run(c.limit, func(t *testing.T) {
			testcluster.Lone(t, func(t *testing.T, n *murmurate.Node) {
				api := admitAPI(n)
				wantChecksAdmitted(t, api, c.limit, c.first)
				time.Sleep(c.wait)
				wantChecksAdmitted(t, api, c.limit, c.later)
			})
		})
	}
}

func TestACheckSharesTheCounterOfAOneLineLimit(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, rate string
		options    []httpapi.Option
		limit      string
	}{
		{"login", "5/min", nil, `{"name":"login","rate":"5/min"}`},
		{"password reset", "5/min", nil, `{"name":"password reset","rate":"5/60s"}`},
		{"POST /login", "5/min;9/day", nil, `{"name":"POST /login","rate":"9 per day, 5 per minute"}`},
		{"login", "1/min", []httpapi.Option{httpapi.WithBurst(5)}, `{"name":"login","rate":"1/min","burst":5}`},
		{"inline", "5/min", nil, `"5/min"`},
	} {
		t.Run(c.limit, func(t *testing.T) {
			testcluster.Lone(t, func(t *testing.T, n *murmurate.Node) {
				testkit.Value(n.Limiter(c.name, c.rate, c.options...).AllowN(t.Context(), "ana", 2))
				wantChecksAdmitted(t, admitAPI(n), c.limit, 3)
			})
		})
	}
}

func TestShorteningAnUnnamedLimitToItsRateKeepsTheUsage(t *testing.T) {
	t.Parallel()
	testcluster.Lone(t, func(t *testing.T, n *murmurate.Node) {
		api := admitAPI(n)
		wantChecksAdmitted(t, api, `{"algorithm":"sliding_log","rate":"2/min"}`, 2)
		wantChecksAdmitted(t, api, `"2/min"`, 0)
		wantChecksAdmitted(t, api, `"2/min, 100/day"`, 0)
		wantChecksAdmitted(t, api, `"3/min"`, 3)
	})
}
