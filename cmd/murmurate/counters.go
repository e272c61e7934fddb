package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/spf13/cobra"

	"github.com/murmurate/murmurate/internal/base/plaintext"
	"github.com/murmurate/murmurate/policy"
)

// counters is a node's answer to a peek or a reset.
type counters struct {
	decision
	existence
	uncertainty
}

// uncertainty says why a peek has no verdict, and what is known despite that.
type uncertainty struct {
	DependsOn []string           `json:"depends_on"` // nil: the node does not say
	InUse     []conditionalLimit `json:"in_use"`
}

// conditionalLimit is a counter under one limit that may apply to a key.
type conditionalLimit struct {
	limitOutcome
	condition
}

// condition says when a limit applies.
type condition struct {
	Tiers     []string `json:"tiers,omitempty"`
	CountFrom string   `json:"count_from,omitempty"`
	Override  bool     `json:"override,omitempty"`
}

// appliesTo is the cell under APPLIES TO.
func (c *condition) appliesTo() string {
	if c.Override {
		return "an override"
	}
	var tiers []string
	for _, tier := range c.Tiers {
		if tier == policy.NoTier {
			tiers = append(tiers, "no tier")
		} else {
			tiers = append(tiers, "tier "+tier)
		}
	}
	return cmp.Or(strings.Join(tiers, ", "), "all")
}

// countCell returns n, unless it depends on an unknown count.
func (c *condition) countCell(n string) string {
	if c.CountFrom != "" {
		return "unknown"
	}
	return n
}

// usedCell is the cell under USED, which includes the excess.
func usedCell(format func(int64) string, used *int64, excess int64) string {
	if used == nil {
		return "unknown"
	}
	return format(*used + excess)
}

// excessNote returns a line about a limit that is exceeded, or nothing.
func excessNote(name string, u unit, used *int64, excess int64) string {
	if excess == 0 {
		return ""
	}
	return fmt.Sprintf("%s: %s used, %s over the limit\n", name, usedCell(u.format, used, excess), u.format(excess))
}

// verdictFlags returns a line with the flags that give what the verdict depends on, if any.
func (c *counters) verdictFlags(byKey bool) string {
	var flags []string
	for _, field := range c.DependsOn {
		switch limit, isCount := strings.CutPrefix(field, "counts."); {
		case isCount:
			flags = append(flags, "--counts "+limit+"=N")
		case field == "tier" && byKey:
			flags = append(flags, "--tier "+strings.Join(c.Tiers, " or --tier ")+" or --tier "+policy.NoTier)
		}
	}
	if len(flags) == 0 {
		return ""
	}
	return "use: " + strings.Join(flags, ", and ") + "\n"
}

// withoutTier is the note under the policy's own limits.
func withoutTier(tiers []string) string {
	return "these are the limits of requests without a tier; the policy has tiers: --tier " + strings.Join(tiers, " or ") + "\n"
}

// existence says whether a target had counters, and why it may have none.
type existence struct {
	Found *bool    `json:"found,omitempty"` // nil: unknown
	Hint  string   `json:"hint,omitempty"`
	Needs []string `json:"needs,omitempty"`
}

func newCounters(a answer) (c counters, err error) {
	c.decision, err = newDecision(a)
	if err == nil {
		err = errors.Join(json.Unmarshal(a.body, &c.existence), json.Unmarshal(a.body, &c.uncertainty))
	}
	return c, err
}

// notes returns lines for the terminal: notFound if there was no counter, the node's
// hint, and the flags that follow the hint.
func (e *existence) notes(notFound string) (text string) {
	if e.notFound() {
		text += notFound + "\n"
	}
	if e.Hint != "" {
		text += plaintext.EscapeLine(e.Hint) + "\n"
	}
	if flags := flagsFor(e.Needs); flags != "" {
		text += "use: " + flags + "\n"
	}
	return text
}

// notFound reports that there are known to be no counters.
func (e *existence) notFound() bool { return e.Found != nil && !*e.Found }

// missed reports that there were no counters, and that the target cannot be the client's key.
// The numbers of such a target would only mislead.
func (e *existence) missed() bool { return e.notFound() && len(e.Needs) > 0 }

// noCounter is the note of a peek that found none.
const noCounter = "no counter exists for this key"

// peekHelp describes peekFlags.
const peekHelp = `The limits of a key may depend on its requests, which select a tier or carry the size
of a limit (count_from). KEY alone does not tell which limits apply then, so the
command lists the counters in use under each limit that may apply. To get the exact
limits, give --tier (- for none) and --counts.`

// peekFlags select a target and say what its limits depend on.
type peekFlags struct {
	targetFlags
	tier   string
	counts countsFlag
}

// countsFlag is a list of counts, by limit. That of a money limit is an amount.
type countsFlag map[string]any

func (f *countsFlag) Type() string   { return "counts" }
func (f *countsFlag) String() string { return formatPairs(*f) }

func (f *countsFlag) Set(s string) error {
	return addPairs(f, s, func(_, written string) (any, error) {
		if n, err := policy.ParseSize(written); err == nil || !strings.Contains(written, ".") {
			return n, err
		}
		return policy.ParseAmount(written)
	}, "write each count as LIMIT=N, such as month=5000")
}

func (f *peekFlags) add(cmd *cobra.Command) {
	f.targetFlags.add(cmd, impliedPolicyUsage)
	cmd.Flags().StringVar(&f.tier, "tier", "", "`NAME` of the key's tier, or - for none")
	cmd.Flags().Var(&f.counts, "counts", "the sizes of the key's limits that have count_from, as `LIMIT=N,...`")
}

// peek reads the counters that the command line selects.
func (f *peekFlags) peek(cmd *cobra.Command, args []string, c *client) (counters, error) {
	t, err := f.target(cmd, args)
	if err != nil {
		return counters{}, err
	}
	ctx := cmd.Context()
	hasTier := cmd.Flags().Changed("tier")
	if hasTier && t.key == "" && f.tier != policy.NoTier {
		return counters{}, usagef("--tier goes with KEY: the attributes of a request select the tier themselves")
	}
	if err := t.implyPolicy(ctx, c); err != nil {
		return counters{}, err
	}
	var a answer
	switch {
	case t.key == "" || f.counts != nil:
		a, err = c.do(ctx, http.MethodPost, "/v1/peek", struct {
			target
			Key    string     `json:"key,omitempty"`
			Tier   string     `json:"tier,omitempty"`
			Counts countsFlag `json:"counts,omitempty"`
		}{t, t.key, f.tier, f.counts})
	case !hasTier:
		a, err = c.get(ctx, keyPath(t.Policy, t.key))
	default:
		a, err = c.get(ctx, keyPath(t.Policy, t.key)+"?"+url.Values{"tier": {f.tier}}.Encode())
	}
	if err != nil {
		return counters{}, err
	}
	return newCounters(a)
}
