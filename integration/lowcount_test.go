package integration

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/config/diff"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
)

const planWithCredits = `
- name: plan
  protect: true
  key: [attr:customer]
  cooldown: 1min
  limits:
    - {name: month, algorithm: quota, rate: 10000/month, spill_to: credits}
    - {name: credits, algorithm: quota, rate: 50/lifetime}
`

// The steps are those of docs/guides/operations.md#undo-a-count-that-was-too-low.
func TestWayBackFromACountThatWasTooLow(t *testing.T) {
	runCustomers(t, planWithCredits, func(t *testing.T, c *planCluster) {
		slip := strings.Replace(planWithCredits, "10000", "10", 1)
		diff := diff.Compare(diff.NewOutline(nil, c.first().Policies()), diff.NewOutline(nil, parsePolicies(t, slip)))
		wantParts(t, "warnings", fmt.Sprint(diff.Warnings), "the count of limit month falls from 10000 to 10")

		// Every customer spends credits, and every other one runs out and is banned.
		c.deploy(slip)
		for i := range planCustomers {
			c.check(customerCall(i, 30), true)
			if i%2 == 0 {
				c.check(customerCall(i, 30), false)
			}
		}
		time.Sleep(5 * time.Second)

		// A revert alone leaves the bans and the spent credits.
		c.deploy(planWithCredits)
		time.Sleep(2 * time.Second)
		c.check(peekAt(0), false)
		c.wantBalances(c.check(peekAt(1), true), 9500, 20)

		c.deploy(strings.Replace(planWithCredits, "1min", "1s", 1))
		time.Sleep(2 * time.Second)
		for i := range planCustomers {
			c.wantBalances(c.check(peekAt(i), true), 9500, 20)
		}

		query := policy.UsageQuery{Policy: "plan", LimitName: "credits"}
		rows := testkit.Value(c.first().ListUsage(t.Context(), query)).Rows
		wantValue(t, "customers who have spent credits", len(rows), planCustomers)
		for _, row := range append(rows, rows...) { // the ID makes a second run harmless
			testkit.Value(c.first().Adjust(t.Context(), policy.Adjustment{
				Target: policy.Target{Policy: "plan", Key: row.Fingerprint.String()},
				Costs:  policy.Costs{"month": row.Used, "credits": -row.Used},
				ID:     "low-count",
			}))
		}
		for i := range planCustomers {
			c.wantBalances(c.check(customerCall(i, 1), true), 9469, 50)
		}

		time.Sleep(time.Minute)
		c.deploy(planWithCredits)
		for i := range planCustomers {
			c.wantBalances(c.check(customerCall(i, 1), true), 9468, 50)
		}
	})
}
