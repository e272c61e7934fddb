package integration

import (
	"fmt"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
)

const pricedModels = `
- name: llm
  limits: [%s]
  prices:
    by: attr:model
    per: 1
    sets:
      - {name: free, costs: {tokens: 0.0}}
      - {name: small, costs: {tokens: 1.5e-07, images: $0.04}}
      - {name: float, costs: {tokens: 2.9999900000000002e-06, images: 0.04}}
`

func modelCall(key, model string, tokens int64) policy.Request {
	attributes := policy.Values{Attrs: map[string]string{"model": model}}
	return policy.Request{Policy: "llm", Key: key, Attributes: attributes, Costs: &policy.Costs{"tokens": tokens}, Receipt: true}
}

func TestOnlyTheTotalIsRounded(t *testing.T) {
	runPlans(t, 2, fmt.Sprintf(pricedModels, "{algorithm: quota, rate: 100/day, unit: usd}"), func(t *testing.T, c *planCluster) {
		for _, test := range []struct {
			model  string
			tokens int64
			want   policy.Amount
		}{
			{"small", 1, 1},
			{"small", 1e6, 150_000},
			{"float", 1, 3},
			{"float", 1e6, 2_999_991},
		} {
			d := c.check(modelCall("acme", test.model, test.tokens), true)
			wantValue(t, "estimate", d.Limits[0].Charged(), test.want)
			wantValue(t, "settlement", c.settle(d, policy.Costs{"images": 2}).Charged(), test.want+80_000)
		}
	})
}

func TestFreeModelPassesASpentBudget(t *testing.T) {
	for _, algorithm := range []string{"quota", "fixed_window", "sliding_window", "token_bucket", "leaky_bucket"} {
		limits := "{name: budget, rate: 1/day, unit: usd, algorithm: " + algorithm + "}"
		t.Run(algorithm, func(t *testing.T) {
			if algorithm != "quota" {
				testkit.FullOnly(t)
			}
			runPlans(t, 2, fmt.Sprintf(pricedModels, limits), func(t *testing.T, c *planCluster) {
				for i := range 8 { // so that both nodes own some
					key := fmt.Sprint("team", i)
					free := modelCall(key, "free", 500)
					c.settle(c.check(modelCall(key, "small", 0), true), policy.Costs{"images": 50})
					for range 3 {
						c.check(modelCall(key, "small", 0), false)
						wantValue(t, "charged", c.settle(c.check(free, true), policy.Costs{"tokens": 9}).Charged(), 0)
					}
					withAmount := free
					withAmount.Costs = new(policy.Costs{}.WithAmount("usd", 1))
					c.check(withAmount, false)
					testkit.Value(c.first().Pause(t.Context(), policy.Request{Policy: "llm", Key: key}, time.Minute))
					c.check(free, false)
				}
			})
		})
	}
}

func TestFreeModelObeysOtherLimits(t *testing.T) {
	const limits = "{name: budget, algorithm: quota, rate: 0/day, unit: usd}, {name: calls, algorithm: quota, rate: 1/day}"
	runPlans(t, 1, fmt.Sprintf(pricedModels, limits), func(_ *testing.T, c *planCluster) {
		c.check(modelCall("acme", "free", 5), true)
		c.check(modelCall("acme", "free", 5), false)
	})
}
