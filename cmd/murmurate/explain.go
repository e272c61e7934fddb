package main

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/internal/cli/replay"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

func newExplain(sh *shell) *cobra.Command {
	var (
		source config.Source
		flags  requestFlags
		cost   charge
	)
	cmd := &cobra.Command{
		Use:   "explain METHOD URL",
		Short: "Show which policies match a request, without a running node",
		Long: `Explain reads a configuration and shows which policies match a request, with the
key, cost, tier and limits of each, and why the others do not match. URL is a path
or a full URL, and is used exactly as typed.

The request is treated as the gateway endpoint treats it: a policy without a key
counts it by the client's address. Gateways send no attributes and no body, so use
--attr and --data to see what the middleware would do, and --costs to see a price.

Explain contacts no node. It counts nothing, and does not know the overrides that
were set at run time.`,
		Example: `  murmurate explain GET /search -H 'X-Api-Key: k1' --config murmurate.yaml
  murmurate explain POST https://example.com/login --ip 203.0.113.9 --data user=ana
  murmurate explain POST /chat --attr team=red --attr model=small --costs input_tokens=700
  murmurate explain GET /reports --attr plan=pro -o json`,
		Args: arguments("METHOD", "URL"),
		RunE: action(func(cmd *cobra.Command, args []string) error {
			request, err := flags.parse(args[0], args[1])
			if err != nil {
				return err
			}
			if err := sh.completeSource(cmd, &source, nil); err != nil {
				return err
			}
			source.Flags = map[string]any{"http.open": true} // this command listens on nothing, so it needs no token
			cfg, err := config.Load(source)
			if err != nil {
				return err
			}
			sh.warn(cfg.Warnings())
			e, err := explain(cfg, request, cost.named())
			if err != nil {
				return err
			}
			return sh.print(e)
		}),
	}
	sourceFlags(cmd, &source)
	cmd.Flags().StringArrayVarP(&flags.headers, "header", "H", nil, "a `HEADER` of the request, as 'NAME: VALUE'; can be repeated")
	cmd.Flags().StringArrayVar(&flags.attrs, "attr", nil, "an attribute of the request, as `NAME=VALUE`; can be repeated")
	cmd.Flags().StringVar(&flags.ip, "ip", exampleAddress, "the `ADDRESS` that the request comes from")
	cmd.Flags().StringVarP(&flags.data, "data", "d", "", "the request's `BODY`, as JSON or a URL-encoded form")
	cost.namedFlags(cmd)
	return cmd
}

// explanation is the result of explain.
type explanation struct {
	Method   string            `json:"method"`
	Host     string            `json:"host,omitempty"`
	Path     string            `json:"path"`
	IP       string            `json:"ip"`
	Policies []explainedPolicy `json:"policies"`
	Notes    []string          `json:"notes,omitempty"`
}

// explainedPolicy uses the member names of POST /v1/check?explain=1.
type explainedPolicy struct {
	Policy  string `json:"policy"`
	Applies bool   `json:"applies"`
	// Because is why the policy does not match, or why the request is invalid.
	Because string `json:"because,omitempty"`
	// Invalid is set if the policy matches and a node would answer with an error.
	Invalid     bool             `json:"invalid,omitempty"`
	Key         string           `json:"key,omitempty"`
	KeyFrom     []string         `json:"key_from,omitempty"`
	Cost        int64            `json:"cost,omitempty"`
	Costs       costsFlag        `json:"costs,omitempty"`   // by limit, instead of Cost
	Amounts     amountsFlag      `json:"amounts,omitempty"` // by limit
	PriceSet    string           `json:"price_set,omitempty"`
	Rule        string           `json:"rule,omitempty"`
	Exempt      bool             `json:"exempt,omitempty"`
	Unlimited   bool             `json:"unlimited,omitempty"`
	Blocked     bool             `json:"blocked,omitempty"`
	Shadow      bool             `json:"shadow,omitempty"`
	Tier        string           `json:"tier,omitempty"`
	UnknownTier bool             `json:"unknown_tier,omitempty"`
	Limits      []explainedLimit `json:"limits,omitempty"`
	// Covered is set if the policy does not match, but denies the request during a cooldown of Key.
	Covered bool `json:"covered,omitempty"`

	cost, prices, cooldown string // for the text form
}

type explainedLimit struct {
	Name      string    `json:"name"`
	Algorithm string    `json:"algorithm"`
	Limit     int64     `json:"limit"`
	WindowMS  int64     `json:"window_ms"`
	Burst     int64     `json:"burst,omitempty"`
	Unit      string    `json:"unit"`
	Soft      bool      `json:"soft,omitempty"`
	NotifyAt  *[]string `json:"notify_at,omitempty"`
	Anchor    int       `json:"anchor,omitempty"`
	StartsAt  string    `json:"starts_at,omitempty"`

	description string
}

func explain(cfg *config.Config, r *typedRequest, costs policy.Costs) (explanation, error) {
	policies, err := cfg.PolicySet()
	if err != nil {
		return explanation{}, err
	}
	if err := policies.CheckCosts(costs, nil); err != nil {
		return explanation{}, usagef("%v", err)
	}
	notes, err := r.configure(cfg)
	if err != nil {
		return explanation{}, err
	}
	if cfg.BuiltIn() {
		notes = append(notes, "no policies are configured, so the built-in default policy applies; name a file with --config")
	}
	e := explanation{Method: r.Method(), Host: r.Host(), Path: r.Path(), IP: r.Addr().String(), Policies: []explainedPolicy{}, Notes: notes}
	byAddress := policy.JoinKey(policy.KeyPart{Kind: policy.KeyIP, Value: r.IPKey()})
	for _, one := range policies.Explain(r, policy.MatchOptions{DefaultKey: byAddress, Costs: costs}) {
		e.Policies = append(e.Policies, explainPolicy(&one))
	}
	return e, nil
}

func explainPolicy(e *policy.Explanation) explainedPolicy {
	switch {
	case e.NoMatch != "":
		return explainedPolicy{Policy: e.Policy, Because: e.NoMatch, Covered: e.Applied.CooldownOnly, Key: e.Applied.Key}
	case e.Err != nil:
		return explainedPolicy{Policy: e.Policy, Because: e.Err.Error(), Invalid: true}
	}
	a := &e.Applied
	p := explainedPolicy{
		Policy: e.Policy, Applies: true, Key: a.Key, KeyFrom: e.KeyFrom, Cost: a.Cost, Rule: e.Rule,
		Exempt: a.Exempt, Unlimited: a.Unlimited, Blocked: a.Blocked, Shadow: a.Plan.Policy().Shadow,
		Tier: a.Tier, UnknownTier: a.UnknownTier,
	}
	if a.Exempt || a.Unlimited || a.Blocked {
		return p
	}
	p.setCosts(a)
	if q := a.Quote(); q != nil && q.Set != "" {
		p.PriceSet = q.Set
		p.prices = pricesText(q)
	}
	p.cooldown = cooldownText(a.Plan.Policy().Cooldown)
	for i, l := range a.Plan.Policy().Limits {
		p.Limits = append(p.Limits, explainLimit(a.Plan.LimitName(i), &l))
	}
	return p
}

// setCosts sets what a charges to each limit.
func (p *explainedPolicy) setCosts(a *policy.Applied) {
	if a.LimitCosts() == nil {
		p.cost = strconv.FormatInt(a.Cost, 10)
		return
	}
	p.Cost = 0
	p.Costs = make(costsFlag)
	p.Amounts = make(amountsFlag)
	shown := make(map[string]string)
	for i, c := range a.LimitCosts() {
		l := &a.Plan.Policy().Limits[i]
		p.Costs[l.Name] = c.Units
		shown[cmp.Or(l.Name, p.Policy)] = unit(l.UnitLabel()).format(c.Units)
		if l.Unit == limiter.Money {
			p.Amounts[l.Name] = policy.Amount(c.Units)
		}
	}
	p.cost = formatPairs(shown)
}

func pricesText(q *policy.Quote) string {
	parts := []string{printable(q.Set) + ": " + itemPricesText(q.Items, q.Per)}
	for _, step := range q.Above {
		parts = append(parts, fmt.Sprintf("above %d input tokens: %s", step.InputTokens, itemPricesText(step.Items, step.Per)))
	}
	return strings.Join(parts, "; ")
}

func itemPricesText(items []policy.QuoteItem, per int64) string {
	prices := make(map[string]policy.Amount)
	for _, item := range items {
		if item.Price != policy.NoPrice {
			prices[item.Name] = item.Price
		}
	}
	return fmt.Sprintf("%s per %d", formatPairs(prices), per)
}

// cooldownText lists the lengths of successive cooldowns. It returns "" if there are none.
func cooldownText(c policy.Cooldown) string {
	if c.For == 0 {
		return ""
	}
	var steps []string
	for _, step := range c.Steps() {
		steps = append(steps, replay.FormatDuration(step))
	}
	return strings.Join(steps, ", then ")
}

func explainLimit(name string, l *limiter.Limit) explainedLimit {
	spec := policy.SpecOf(l)
	e := explainedLimit{
		Name: name, Algorithm: spec.Algorithm, Limit: l.Count, WindowMS: policy.WindowOf(l).Milliseconds(), Burst: l.Burst,
		Unit: l.UnitLabel(), Soft: l.Soft, NotifyAt: spec.NotifyAt, Anchor: l.Anchor, StartsAt: spec.StartsAt,
	}
	if begins, ok := limiter.CycleOf(l.Anchor); ok {
		e.Anchor = begins.Day
		e.StartsAt = begins.Clock()
	}
	if l.Algorithm == limiter.Concurrency {
		e.description = fmt.Sprintf("%d concurrent requests", l.Count)
	} else {
		e.description = replay.DescribeLimit(l, unit(e.Unit).number, true)
	}
	return e
}

func (e explanation) text(w *strings.Builder) {
	fmt.Fprintf(w, "%s %s from %s\n", e.Method, printable(e.Host+e.Path), e.IP)
	var others [][]string
	for i := range e.Policies {
		if p := &e.Policies[i]; p.Applies || p.Invalid || p.Covered {
			p.text(w)
		} else {
			others = append(others, []string{"  " + p.Policy, printable(p.Because)})
		}
	}
	if len(others) == len(e.Policies) {
		w.WriteString("\nNo policy matches, so the request is not limited.\n")
	}
	if len(others) > 0 {
		w.WriteString("\nNot matched:\n")
		table(w, others)
	}
	for _, note := range e.Notes {
		fmt.Fprintf(w, "\nnote: %s\n", note)
	}
}

func (p *explainedPolicy) text(w *strings.Builder) {
	if p.Covered {
		fmt.Fprintf(w, "\n%s: does not count the request, but its cooldown covers it\n  key  %s\n", p.Policy, printable(p.Key))
		return
	}
	fmt.Fprintf(w, "\n%s: matches%s\n", p.Policy, p.outcome())
	if p.Invalid || p.Exempt {
		return
	}
	from := cmp.Or(strings.Join(p.KeyFrom, ", "), "the client's address, because the policy has no key")
	rows := [][]string{{"  key", printable(p.Key)}, {"  key from", printable(from)}}
	if slices.ContainsFunc(strings.Split(p.Key, "&"), func(part string) bool { return !strings.Contains(part, "=") && part != "global" }) {
		rows = append(rows, []string{"  note", "the request has no value for a part of the key, or several that differ; such requests share a counter"})
	}
	if p.Tier != "" {
		rows = append(rows, []string{"  tier", printable(p.Tier)})
	}
	if p.UnknownTier {
		rows = append(rows, []string{"  tier", "unknown, so no tier's limits apply"})
	}
	if p.prices != "" {
		rows = append(rows, []string{"  prices", p.prices})
	}
	if len(p.Limits) > 0 {
		rows = append(rows, []string{"  cost", p.cost})
	}
	for i := range p.Limits {
		rows = append(rows, []string{"  limit", p.Limits[i].Name + ": " + p.Limits[i].description})
	}
	if p.cooldown != "" {
		rows = append(rows, []string{"  cooldown", p.cooldown})
	}
	table(w, rows)
}

// outcome continues the sentence "POLICY: matches".
func (p *explainedPolicy) outcome() string {
	var text string
	switch {
	case p.Invalid:
		return ", but the request is invalid: " + printable(p.Because)
	case p.Exempt:
		return ", but is exempt by " + p.Rule
	case p.Unlimited:
		text = ", but the key is unlimited by " + p.Rule
	case p.Blocked:
		text = ", and the key is blocked by " + p.Rule
	case p.Rule != "":
		text = ", with the limits of " + p.Rule
	}
	if p.Shadow {
		text += " (shadow mode: nothing is denied)"
	}
	return text
}

// printable quotes s if a terminal would not show it as it is.
func printable(s string) string {
	if !utf8.ValidString(s) || strings.ContainsFunc(s, func(r rune) bool { return !strconv.IsPrint(r) }) {
		return strconv.Quote(s)
	}
	return s
}
