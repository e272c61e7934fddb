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
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// billedUsage follows "Bill overage" in docs/guides/api-plans.md. It returns the total and the excess
// of each final row, by its key and the end of its period.
func billedUsage(t *testing.T, node *testcluster.Node) map[string][2]int64 {
	t.Helper()
	billed := make(map[string][2]int64)
	q := policy.UsageQuery{Policy: "plan", Period: policy.PreviousPeriod, OnlyExcess: true}
	for _, row := range testkit.Value(node.ListUsage(t.Context(), q)).Rows {
		if row.Final {
			billed[row.Key+" "+minuteOf(row.End)] = [2]int64{row.Used, row.Excess}
		}
	}
	return billed
}

func TestOverageRecipeBillsEachPeriod(t *testing.T) {
	t.Parallel()
	_, policies, _ := strings.Cut(string(testkit.Value(os.ReadFile("../examples/plans/murmurate.yaml"))), "\npolicies:")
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
				served := http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
				app := httpapi.Middleware(node, httpapi.ByHost(),
					httpapi.WithAttributes(func(_ *http.Request, name string) string { return account[name] }))(served)
				send := func(sinceEnd time.Duration, requests int) {
					time.Sleep(time.Until(end.Add(sinceEnd)))
					for range requests {
						wantParts(t, "response", answerOf(app, "GET", "/v1/items", ""), " 200 ")
					}
				}

				send(-5*time.Second, 23)
				nextEnd := "Feb 15 00:00"
				count := int64(20)
				switch event {
				case "failover":
					c.Kill(owner)
				case "higher limit":
					month := testkit.Value(node.Policies().Policy("plan")).Tiers.Sets[0].Limits[1]
					count = 25
					month.Count = count
					setOverride(t, node, policy.Target{Policy: "plan", Key: key}, withLimits(month), 0)
				case "new billing day":
					account["billing_day"] = "20"
					nextEnd = "Jan 20 00:00"
				}
				send(-100*time.Millisecond, 4)
				send(0, 26)

				if event == "failover" {
					c.Restart(owner) // no row is final while a member may hold a pending share
				}
				time.Sleep(10 * time.Second)

				want := map[string][2]int64{"globex Jan 15 00:00": {23 + 4, 23 + 4 - count}}
				if got := billedUsage(t, node); !maps.Equal(got, want) {
					t.Errorf("billed %v, want %v", got, want)
				}
				current := testkit.Value(node.ListUsage(t.Context(), policy.UsageQuery{Policy: "plan"})).Rows
				if len(current) != 1 || current[0].Used != 26 || minuteOf(current[0].End) != nextEnd {
					t.Errorf("the next period is %+v, want 26 until %s", current, nextEnd)
				}
			}, startLate)
		})
	}
}
