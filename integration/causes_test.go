package integration

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/observe"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// serveWithin returns the status and the JSON field "cause" of a handler's answer to a caller who is in a hurry.
func serveWithin(t *testing.T, h http.Handler, timeout time.Duration, r *http.Request) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r.WithContext(ctx))

	var body struct{ Cause string }
	testkit.Must(t, json.Unmarshal(w.Body.Bytes(), &body))
	return fmt.Sprint(w.Code, " ", body.Cause)
}

// The answer, the log, the metric and why all give the same reason for a refusal.
func TestARefusalNamesItsCause(t *testing.T) {
	for cause, row := range map[limiter.Cause]struct {
		fault   func(c *planCluster) (end func())
		timeout time.Duration
		logs    string
	}{
		limiter.CauseOverloaded: {
			fault: func(c *planCluster) func() {
				spike := c.startSpike(c.t.Context(), c.requestAt("api", "n2"), 3000)
				return func() { spike() }
			},
			timeout: 2 * time.Millisecond, logs: "overloaded: checks that have waited too long are refused",
		},
		limiter.CauseOwnerSlow: {
			fault:   func(*planCluster) func() { return func() {} },
			timeout: spikeRoundTrip / 2, logs: "owner is slow",
		},
		limiter.CauseOwnerUnreachable: {
			fault: func(c *planCluster) func() {
				c.Cut([]string{"n1"}, []string{"n2", "n3"})
				time.Sleep(5 * time.Second)
				return c.Heal
			},
			timeout: time.Minute, logs: "owner out of reach",
		},
	} {
		t.Run(cause.String(), func(t *testing.T) {
			var log testkit.Log
			metrics := observe.New(observe.Options{})
			observed := func(o *testcluster.Options) {
				o.Logger = log.Logger()
				o.Observer = func(string) murmurate.Observer { return metrics }
				o.Policies[0].OnUnreachable = policy.Deny
			}
			runSpike(t, func(t *testing.T, c *planCluster) {
				n := c.Node("n1")
				key := c.requestAt("api", "n2").Key
				api := httpapi.New(httpapi.Options{Node: n, OpenAdmin: true}).Handler()
				byKey := httpapi.ByFunc(func(*http.Request) string { return key })
				middleware := httpapi.Middleware(n, byKey)(http.NotFoundHandler())
				check := httptest.NewRequest(http.MethodPost, "http://localhost/v1/check", strings.NewReader(`{"policy":"api","key":"`+key+`"}`))

				end := row.fault(c)
				want := "503 " + cause.String()
				wantValue(t, "/v1/check", serveWithin(t, api, row.timeout, check), want)
				wantValue(t, "the middleware", serveWithin(t, middleware, row.timeout, httptest.NewRequest(http.MethodGet, "/api", nil)), want)
				end()

				scrape := httptest.NewRecorder()
				metrics.Handler().ServeHTTP(scrape, httptest.NewRequest(http.MethodGet, "/metrics", nil))
				series := fmt.Sprintf("murmurate_degraded_checks_total{cause=%q,source=\"fail_closed\"} 2\n", cause)
				wantValue(t, series, strings.Contains(scrape.Body.String(), series), true)

				if lines := log.Lines("cause="); len(lines) != 1 || len(log.Lines(row.logs, "cause="+cause.String())) != 1 {
					t.Errorf("the lines with a cause are %q, want one with %q", lines, row.logs)
				}

				report := testkit.Value(n.Why(t.Context(), policy.Target{Policy: "api", Key: key}))
				if denials := report.Policies[0].Denials; len(denials) != 1 || denials[0].Count != 2 || denials[0].Cause != cause {
					t.Errorf("why reports %+v, want 2 denials because of %v", denials, cause)
				}
			}, observed)
		})
	}
}

func TestOnlyADecisionWithoutItsOwnerHasACause(t *testing.T) {
	runPlans(t, 3, spikePolicies, func(t *testing.T, c *planCluster) {
		causes := func() (all string) {
			for _, owner := range []string{"n1", "n2"} {
				d, _ := c.Node("n1").Check(t.Context(), c.requestAt("api", owner))
				all += fmt.Sprintf("[%v %v]", d.Source, d.Cause)
			}
			return all
		}
		wantValue(t, "in a healthy cluster", causes(), "[owner ][owner ]")
		c.Cut([]string{"n1"}, []string{"n2", "n3"})
		time.Sleep(3 * time.Second)
		wantValue(t, "in a minority", causes(), "[share owner_unreachable][share owner_unreachable]")
	})
}
