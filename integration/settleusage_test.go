package integration

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
)

// The prices are powers of ten, so that each digit of an amount shows the tokens of one kind.
const modelPrices = `
  key: [attr:user]
  limits: [{algorithm: quota, rate: 1000/month, unit: usd}]
  prices:
    by: lower(attr:model)
    per: 1M
    default: cheap
    sets:
      - {name: cheap, costs: {input_tokens: 0, output_tokens: 0}}
      - {name: plain, costs: {input_tokens: 1, output_tokens: 100}}
      - {name: flat, costs: {tokens: 1, requests: 1000}}
      - {name: embed, costs: {input_tokens: 1}}
      - {name: gpt*, costs: {input_tokens: 1, cached_input_tokens: 10, output_tokens: 100, reasoning_tokens: 1000}}
      - {name: gpt-mini*, costs: {input_tokens: 2, output_tokens: 200}}
      - {name: gpt-nano, costs: {input_tokens: 3, output_tokens: 300}}
      - name: claude
        costs: {input_tokens: 1, cached_input_tokens: 10, cache_write_tokens: 100, cache_write_1h_tokens: 1000, output_tokens: 10000}
      - name: long
        costs: {input_tokens: 1, cached_input_tokens: 0, output_tokens: 1}
        above: [{input_tokens: 200k, costs: {input_tokens: 2, cached_input_tokens: 0, output_tokens: 100}}]
`

const pricedModelPolicies = `
- name: budget` + modelPrices + `
- name: trial
  shadow: true` + modelPrices + `
- name: volume
  key: [attr:user]
  limits:
    - {name: input_tokens, algorithm: quota, rate: 1M/month, unit: tokens}
    - {name: output_tokens, algorithm: quota, rate: 1M/month}
    - {name: all, algorithm: quota, rate: 1M/month, unit: tokens}
    - {name: calls, algorithm: quota, rate: 1M/month}
- name: misnamed
  match: {path: /other}
  limits: [{algorithm: quota, rate: 1000/month, unit: usd}]
  prices: {per: 1M, sets: [{name: m, costs: {in: 1, out: 1}}]}
`

const (
	chatUsage = `{"prompt_tokens":9,"completion_tokens":5,"total_tokens":14,
		"prompt_tokens_details":{"cached_tokens":2,"audio_tokens":1},"completion_tokens_details":{"reasoning_tokens":4}}`
	messagesUsage = `{"input_tokens":1,"cache_read_input_tokens":2,"cache_creation_input_tokens":7,"output_tokens":5,
		"cache_creation":{"ephemeral_5m_input_tokens":3,"ephemeral_1h_input_tokens":4},"server_tool_use":{"web_search_requests":1}}`
)

// modelReceipt checks a call with an estimate of 50 input tokens against every policy that matches.
func (c *planCluster) modelReceipt(user, model string) string {
	c.t.Helper()
	attributes := policy.Values{Attrs: map[string]string{"user": user, "model": model}}
	costs := policy.Costs{"input_tokens": 50, "output_tokens": 0, "all": 50}
	return c.check(policy.Request{Attributes: attributes, Costs: &costs, Receipt: true}, true).Receipt
}

// modelCounts returns what a user has used of each limit of a policy.
func (c *planCluster) modelCounts(policyName, user string) string {
	var counts []any
	counters := testkit.Value(c.first().PeekTarget(c.t.Context(), policy.Target{Policy: policyName, Key: user}))
	for _, l := range counters.Decision.Limits {
		counts = append(counts, l.Capacity-l.Remaining)
	}
	return fmt.Sprint(counts...)
}

func TestSettleUsageChargesEachTokenOnce(t *testing.T) {
	runPlans(t, 2, pricedModelPolicies, func(t *testing.T, c *planCluster) {
		for _, tc := range []struct {
			name, asked, answered, usage string
			costs                        policy.Costs
			amount, volume               string
		}{
			{"details", "gpt-5", "", chatUsage, nil, "4127", "9 5 14 1"},
			{"prices of parents", "plain", "", chatUsage, nil, "509", "9 5 14 1"},
			{"anthropic", "claude", "", messagesUsage, nil, "54321", "10 5 15 1"},
			{"anthropic at parents", "plain", "", messagesUsage, nil, "510", "10 5 15 1"},
			{"embeddings", "embed", "", `{"prompt_tokens":8,"total_tokens":8}`, nil, "8", "8 0 8 1"},
			{"input keeps its estimate", "plain", "", `{"input_tokens":null,"output_tokens":2}`, nil, "250", "50 2 50 1"},
			{"cost replaces a detail", "gpt-5", "", chatUsage, policy.Costs{"cached_input_tokens": 8}, "4181", "9 5 14 1"},
			{"amount", "embed", "", chatUsage, policy.Costs{}.WithAmount("usd", 7), "7", "9 5 14 1"},
			{"one price and a fee", "plain", "flat", chatUsage, nil, "1014", "9 5 14 1"},
			{"longest pattern", "plain", "GPT-mini-2", chatUsage, nil, "1018", "9 5 14 1"},
			{"dated name beats a pattern", "gpt-nano", "gpt-nano-2025-04-14", chatUsage, nil, "1527", "9 5 14 1"},
			{"dated name after the default", "auto", "plain-20250414", chatUsage, nil, "509", "9 5 14 1"},
			{"unknown model", "plain", "new-2026-01-01", chatUsage, nil, "509", "9 5 14 1"},
			{"only a model", "plain", "gpt-nano", "null", nil, "150", "50 0 50 1"},
			{"at the size", "long", "", `{"input_tokens":1,"cache_read_input_tokens":199999,"output_tokens":3}`, nil, "4", "200000 3 200003 1"},
			{"above the size", "long", "", `{"input_tokens":1,"cache_read_input_tokens":200000,"output_tokens":3}`, nil, "302", "200001 3 200004 1"},
		} {
			receipt := c.modelReceipt(tc.name, tc.asked)
			for i, n := range c.Nodes() {
				d, err := n.SettleUsage(t.Context(), receipt, policy.Settlement{Usage: []byte(tc.usage), Model: tc.answered, Costs: tc.costs})
				testkit.Must(t, err)
				wantValue(t, tc.name+", repeated", d.Repeated, i > 0)
			}
			wantValue(t, tc.name+", budget", c.modelCounts("budget", tc.name), tc.amount)
			wantValue(t, tc.name+", shadow", c.modelCounts("trial", tc.name), tc.amount)
			wantValue(t, tc.name+", tokens", c.modelCounts("volume", tc.name), tc.volume)
		}
	})
}

func TestSettleSeveralCalls(t *testing.T) {
	call := func(model string) policy.ModelCall { return policy.ModelCall{Usage: []byte(chatUsage), Model: model} }
	half := policy.ModelCall{Usage: []byte(`{"input_tokens":150000,"output_tokens":0}`), Model: "long"}
	runPlans(t, 1, pricedModelPolicies, func(t *testing.T, c *planCluster) {
		for _, tc := range []struct {
			name, asked    string
			actual         policy.Settlement
			amount, volume string
		}{
			{"own models", "plain", policy.Settlement{Calls: []policy.ModelCall{call("gpt-5"), call(""), call("new")}}, "5145", "27 15 42 1"},
			{"beside usage", "plain", policy.Settlement{Usage: []byte(chatUsage), Calls: []policy.ModelCall{call("gpt-5")}}, "4636", "18 10 28 1"},
			{"one fee", "plain", policy.Settlement{Model: "flat", Calls: []policy.ModelCall{call("flat"), call("flat")}}, "1028", "18 10 28 1"},
			{"own sizes", "long", policy.Settlement{Calls: []policy.ModelCall{half, half}}, "300000", "300000 0 300000 1"},
			{"partial", "plain", policy.Settlement{Calls: []policy.ModelCall{call("")}, Partial: true}, "509", "50 5 50 1"},
		} {
			testkit.Value(c.first().SettleUsage(t.Context(), c.modelReceipt(tc.name, tc.asked), tc.actual))
			wantValue(t, tc.name+", budget", c.modelCounts("budget", tc.name), tc.amount)
			wantValue(t, tc.name+", shadow", c.modelCounts("trial", tc.name), tc.amount)
			wantValue(t, tc.name+", tokens", c.modelCounts("volume", tc.name), tc.volume)
		}
	})
}

func TestSettleUsageAfterAChangeOfPrices(t *testing.T) {
	runPlans(t, 1, pricedModelPolicies, func(t *testing.T, c *planCluster) {
		receipts := []string{c.modelReceipt("same", "gpt-nano"), c.modelReceipt("other", "plain")}
		testkit.Must(t, c.first().SetPolicies(parsePolicies(t, strings.ReplaceAll(pricedModelPolicies, "output_tokens: 300", "output_tokens: 0"))))
		for _, receipt := range receipts {
			testkit.Value(c.first().SettleUsage(t.Context(), receipt, policy.Settlement{Usage: []byte(chatUsage), Model: "gpt-nano"}))
		}
		wantValue(t, "the set of the check", c.modelCounts("budget", "same"), "1527")
		wantValue(t, "another set", c.modelCounts("budget", "other"), "27")
	})
}

func TestSettleUsageRefusalsLeaveTheReceiptOpen(t *testing.T) {
	runPlans(t, 2, pricedModelPolicies, func(t *testing.T, c *planCluster) {
		receipt := c.modelReceipt("acme", "embed")
		misnamed := c.check(policy.Request{Policy: "misnamed", Key: "acme", Receipt: true}, true).Receipt
		for _, tc := range []struct{ receipt, usage, want string }{
			{receipt, `{"prompt_eval_count":5}`, "usage: has none of"},
			{receipt, `{"prompt_tokens":-5}`, "usage.prompt_tokens: must be"},
			{receipt, chatUsage, "no price for the output_tokens"},
			{misnamed, chatUsage, `no limit or price of policy "misnamed"`},
		} {
			_, err := c.first().SettleUsage(t.Context(), tc.receipt, policy.Settlement{Usage: []byte(tc.usage)})
			if !errors.Is(err, policy.ErrInput) || !strings.Contains(err.Error(), tc.want) {
				t.Errorf("got %v, want %s", err, tc.want)
			}
		}
		wantValue(t, "estimate", c.modelCounts("budget", "acme"), "50")

		// Nobody can correct this settlement, so it charges what it can.
		c.first().SettleUsageSoon(receipt, policy.Settlement{Usage: []byte(chatUsage), Costs: policy.Costs{"unknown": 1}})
		time.Sleep(time.Second)
		wantValue(t, "budget", c.modelCounts("budget", "acme"), "9")
		wantValue(t, "tokens", c.modelCounts("volume", "acme"), "9 5 14 1")

		skipping := policy.Settlement{Usage: []byte(chatUsage), SkipUnpriced: true}
		testkit.Value(c.first().SettleUsage(t.Context(), c.modelReceipt("remote", "embed"), skipping))
		wantValue(t, "with SkipUnpriced", c.modelCounts("budget", "remote"), "9")
	})
}
