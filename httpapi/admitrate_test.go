package httpapi_test

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/testnode"
	"github.com/murmurate/murmurate/testcluster"
)

// rateCall returns a call of /v1/admit as the one-line limits send it.
func rateCall(rate, name, key string) string {
	call := map[string]any{
		"rate":    rate,
		"name":    name,
		"key":     key,
		"request": map[string]string{"method": "POST", "path": "/login", "peer": "192.0.2.1"},
	}
	return string(testkit.Value(json.Marshal(call)))
}

type admitResult struct {
	Allowed bool
	Error   struct{ Field string }
}

func admitBatch(t *testing.T, api http.Handler, calls ...string) []admitResult {
	t.Helper()
	body := fmt.Sprintf(`{"admissions":[%s]}`, strings.Join(calls, ","))
	w := httpapi.Serve(api, http.MethodPost, "/v1/admit/batch", body)
	var answer struct{ Results []admitResult }
	testkit.Must(t, json.Unmarshal(w.Body.Bytes(), &answer))
	if len(answer.Results) != len(calls) {
		t.Fatalf("status %d, %s", w.Code, w.Body)
	}
	return answer.Results
}

func countAllowed(results []admitResult) int {
	allowed := 0
	for _, result := range results {
		if result.Allowed {
			allowed++
		}
	}
	return allowed
}

func admitAPI(node httpapi.Node) http.Handler {
	return httpapi.New(httpapi.Options{Node: node}).Handler()
}

func TestARateHoldsInEveryMinuteAcrossNodes(t *testing.T) {
	twoNodes(t, func(t *testing.T, c *testcluster.Cluster, _ http.Handler, _ string) {
		apis := []http.Handler{admitAPI(c.Node("n1")), admitAPI(c.Node("n2"))}
		call := rateCall("5/min", "POST /login", "k")
		var admitted []time.Time
		for i := range 20 {
			for range countAllowed(admitBatch(t, apis[i%2], call, call)) {
				admitted = append(admitted, time.Now())
			}
			time.Sleep(4 * time.Second)
		}

		if len(admitted) != 10 {
			t.Fatalf("admitted %d in 80 s, want 10", len(admitted))
		}
		for i, first := range admitted[:5] {
			if gap := admitted[i+5].Sub(first); gap < time.Minute {
				t.Errorf("admitted 6 within %v", gap)
			}
		}
	})
}

// During a deploy, old and new workers send different counts for one route.
func TestAChangedCountKeepsTheUsage(t *testing.T) {
	t.Parallel()
	api := admitAPI(testnode.WithPolicies(t))
	for _, step := range []struct {
		rate string
		want int
	}{{"5/h", 5}, {"8/h", 3}, {"5/h", 0}, {"8/h", 0}} {
		calls := slices.Repeat([]string{rateCall(step.rate, "POST /login", "k")}, 10)
		if got := countAllowed(admitBatch(t, api, calls...)); got != step.want {
			t.Errorf("%s admitted %d more, want %d", step.rate, got, step.want)
		}
	}
}

func TestEachNameAndKeyHasItsOwnCounter(t *testing.T) {
	t.Parallel()
	api := admitAPI(testnode.WithPolicies(t))
	texts := []string{"a", "A", "a b", "a-b", "a/b", "a\nb", "a|b=c", "é", `"`}
	var calls []string
	for _, name := range texts {
		for _, key := range texts {
			calls = append(calls, rateCall("1/h", name, key))
		}
	}
	for _, want := range []int{len(calls), 0} {
		if got := countAllowed(admitBatch(t, api, calls...)); got != want {
			t.Errorf("admitted %d, want %d", got, want)
		}
	}
}

func TestAMalformedRateFailsOnlyItsOwnAdmission(t *testing.T) {
	t.Parallel()
	api := admitAPI(testnode.WithPolicies(t))
	valid := rateCall("5/h", "login", "k")
	results := admitBatch(t, api, valid, rateCall("five", "login", "k"), valid)
	if countAllowed(results) != 2 || results[1].Error.Field != "admissions[1].rate" {
		t.Errorf("got %+v", results)
	}
}

func TestAdmissionsOfABatchWaitTogetherForASlowOwner(t *testing.T) {
	twoNodes(t, func(t *testing.T, c *testcluster.Cluster, _ http.Handler, _ string) {
		const oneWay = 10 * time.Millisecond
		c.Delay(oneWay, 0)
		var calls []string
		for i := range 128 {
			calls = append(calls, rateCall("1/min", "login", strconv.Itoa(i/2)))
		}

		began := time.Now()
		allowed := countAllowed(admitBatch(t, admitAPI(c.Node("n1")), calls...))
		if waited := time.Since(began); allowed != 64 || waited > 3*oneWay {
			t.Errorf("admitted %d after %v, want 64 after one round trip", allowed, waited)
		}
	})
}

func TestTheDenialLogNamesTheRoute(t *testing.T) {
	t.Parallel()
	var log testkit.Log
	node := testnode.Start(t, murmurate.Options{Logger: slog.New(slog.NewTextHandler(&log, nil))})
	call := rateCall("1/h", "POST /login", "k")
	admitBatch(t, admitAPI(node), call, call)
	if !strings.Contains(log.String(), "login") {
		t.Errorf("the log does not name the route:\n%s", log.String())
	}
}
