package integration

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
)

func TestSettlementUsesThePricesOfItsCheck(t *testing.T) {
	runPlans(t, 2, billingPolicies, func(t *testing.T, c *planCluster) {
		cases := []struct {
			user     string
			payLater bool
			actual   policy.Costs
			want     policy.Amount
			decision policy.Decision
		}{
			{user: "rounded once", actual: policy.Costs{"input_tokens": 1, "output_tokens": 1}, want: 1},
			{user: "input keeps its estimate", actual: policy.Costs{"output_tokens": 200}, want: 225},
			{user: "nothing priced", actual: policy.Costs{"requests": 2}, want: 705},
			{user: "amount", actual: policy.Costs{"output_tokens": 9}.WithAmount("usd", 250_000), want: 250_000},
			{user: "pay later", payLater: true, actual: policy.Costs{"output_tokens": 200}, want: 120},
		}
		for i, tc := range cases {
			r := llmCall(tc.user, 700, 1000)
			estimate := policy.Amount(705)
			r.Peek = tc.payLater
			if r.Peek {
				estimate = 0
			}
			cases[i].decision = c.check(r, true)
			wantValue(t, tc.user+", estimate", cases[i].decision.Limits[1].Charged(), estimate)
		}
		changed := parsePolicies(t, strings.Replace(billingPolicies, "input_tokens: 0.15, output_tokens: 0.60", "input_tokens: 9", 1))
		for _, n := range c.Nodes() {
			testkit.Must(t, n.SetPolicies(changed))
		}
		for _, tc := range cases {
			budget := c.settle(tc.decision, tc.actual)
			wantValue(t, tc.user+", charged", budget.Charged(), tc.want)
			wantValue(t, tc.user+", remaining", budget.Remaining, 249_500_000-int64(tc.want))
		}
	})
}

func TestInvalidMoneyCallsChargeNothing(t *testing.T) {
	runPlans(t, 1, billingPolicies, func(t *testing.T, c *planCluster) {
		n := c.first()
		ctx := t.Context()
		refused := func(field string) func(policy.Decision, error) {
			return func(_ policy.Decision, err error) {
				t.Helper()
				if input, ok := errors.AsType[*policy.InputError](err); !ok || input.Field != field {
					t.Errorf("got %v, want an error about %s", err, field)
				}
			}
		}
		unpriced := policy.Request{Policy: "llm", Attributes: policy.Values{Attrs: map[string]string{"user": "acme", "model": "huge"}}}
		refused("attributes.model")(n.Check(ctx, unpriced))
		refused("attributes.model")(n.WaitCheck(ctx, unpriced))
		wantValue(t, "a denial's charge", c.check(llmCall("acme", 2e9, 0), false).Limits[1].Charged(), 0)
		receipt := c.check(llmCall("acme", 700, 0), true).Receipt
		refused("cost")(n.Settle(ctx, receipt, 5))
		refused("costs.budget")(n.SettleCosts(ctx, receipt, policy.Costs{"budget": 5}))
		refused("amounts.eur")(n.SettleCosts(ctx, receipt, policy.Costs{}.WithAmount("eur", 5)))
		wantValue(t, "after a refund", testkit.Value(n.Settle(ctx, receipt, 0)).Limits[1].Remaining, 249_500_000)

		// These need no price.
		testkit.Value(n.Pause(ctx, unpriced, time.Second))
		testkit.Value(n.PeekTarget(ctx, policy.Target{Policy: "llm", Attributes: unpriced.Attributes}))
		testkit.Value(resetByName(ctx, n, "llm", "acme"))
		testkit.Value(n.Fingerprint("llm", "acme"))
	})
}
