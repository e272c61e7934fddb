package integration

import (
	"maps"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// usageRecords is a handler that follows "Bill overage" in docs/guides/api-plans.md. It holds one
// customer's usage, by the end of its period.
type usageRecords map[string]int64

func (u usageRecords) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	d, _ := httpapi.DecisionFrom(r.Context())
	for _, l := range d.Limits {
		if l.Name == "plan/month" && l.Excess > 0 && d.Source != limiter.SourceShare {
			end := minuteOf(time.Now().Add(l.ResetAfter))
			u[end] = max(u[end], l.Limit+l.Excess)
		}
	}
}

func TestOverageRecipeBillsEachPeriod(t *testing.T) {
	t.Parallel()
	_, policies, _ := strings.Cut(string(testkit.Value(os.ReadFile("../../examples/plans/murmurate.yaml"))), "\npolicies:")
	const key = "attr:customer=globex"
	end := time.Date(2000, time.January, 15, 0, 0, 0, 0, time.UTC)
	for _, event := range []string{"nothing", "failover", "higher limit", "new billing day"} {
		t.Run(event, func(t *testing.T) {
			if event != "failover" {
				testkit.FullOnly(t)
			}
			startLate := func(*testcluster.Options) { time.Sleep(time.Until(end) - time.Minute) }
			runPlans(t, 3, policies, func(t *testing.T, c *planCluster) {
				account := map[string]string{"customer": "globex", "plan": "pro", "billing_day": "15"}
				owner, node := c.stranger("plan", key)
				records := make(usageRecords)
				app := httpapi.Middleware(node, httpapi.ByHost(),
					httpapi.WithAttributes(func(_ *http.Request, name string) string { return account[name] }))(records)
				send := func(sinceEnd time.Duration, requests int) {
					time.Sleep(time.Until(end.Add(sinceEnd)))
					for range requests {
						wantParts(t, "response", answerOf(app, "GET", "/v1/items", ""), " 200 ")
					}
				}

				send(-5*time.Second, 23)
				nextEnd := "Feb 15 00:00"
				switch event {
				case "failover":
					c.Kill(owner)
				case "higher limit":
					month := testkit.Value(node.Policies().Policy("plan")).Tiers.Sets[0].Limits[1]
					month.Count = 25
					setOverride(t, node, policy.Target{Policy: "plan", Key: key}, withLimits(month), 0)
				case "new billing day":
					account["billing_day"], nextEnd = "20", "Jan 20 00:00"
				}
				send(-100*time.Millisecond, 4)
				send(0, 26)

				if want := (usageRecords{"Jan 15 00:00": 23 + 4, nextEnd: 26}); !maps.Equal(records, want) {
					t.Errorf("recorded %v, want %v", records, want)
				}
			}, startLate)
		})
	}
}
