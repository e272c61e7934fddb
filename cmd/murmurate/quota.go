package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/murmurate/murmurate/limiter"
)

func newQuota(sh *shell) *cobra.Command {
	var (
		node  client
		flags peekFlags
	)
	cmd := &cobra.Command{
		Use:   "quota (KEY | request flags)",
		Short: "Show how much of its quotas KEY has used",
		Long: `Quota shows how much KEY has used of each quota in a policy, how much is left, and
when the period ends in the quota's time zone. It charges nothing. The limits and
overrides are those of the node that you ask. Usage beyond a quota, which a soft
quota allows, is shown below the table.
Without --policy it uses the policy named "default", or the node's only policy.

If the policy takes its key from requests, KEY also matches that form (for example
header:x-api-key=KEY), and the counter with the higher use is shown. A key that an
override blocks is only reported as blocked.

` + targetHelp + `

` + peekHelp + `

The exit code is 5 if the node that owns KEY is unreachable.`,
		Example: `  murmurate quota customer-7 --policy plan
  murmurate quota customer-7 --policy plan --tier pro
  murmurate quota --policy plan -H 'X-Api-Key: k1' --attr plan=pro`,
		RunE: action(func(cmd *cobra.Command, args []string) error {
			c, err := flags.peek(cmd, args, &node)
			if err != nil {
				return err
			}
			use, err := newQuotaUse(&c)
			if err != nil {
				return err
			}
			known := []string{limiter.SourceOwner.String(), limiter.SourceStandby.String(), limiter.SourceNone.String()}
			if !slices.Contains(known, c.Source) {
				return c.unavailable("the key's quota use is not known: the node that counts it is out of reach")
			}
			if err := sh.print(use); err != nil || sh.output == formatJSON {
				return err
			}
			_, err = fmt.Fprint(sh.stderr, use.notes(noCounter)+c.verdictFlags(len(args) > 0)) // apart from the table, which scripts read
			return err
		}),
	}
	node.flags(sh, cmd)
	flags.add(cmd)
	return cmd
}

// quotaUse is what a key has used of its quotas.
type quotaUse struct {
	Policy string   `json:"policy"`
	Source string   `json:"source"`
	Tier   string   `json:"tier,omitempty"`
	Tiers  []string `json:"tiers,omitempty"` // that there are, if none was asked for
	// Blocked: an override denies the key, whatever it has used.
	Blocked bool        `json:"blocked,omitempty"`
	Quotas  []usedQuota `json:"quotas"`
	// DependsOn is set if Quotas is an estimate. InUse then has the quotas that may apply.
	DependsOn []string    `json:"depends_on,omitempty"`
	InUse     []usedQuota `json:"in_use,omitempty"`
	existence

	tierUnknown  bool
	retryAfterMS int64 // of a blocked key
}

type usedQuota struct {
	Limit    string    `json:"limit"`
	Unit     unit      `json:"unit"`
	Used     *int64    `json:"used,omitempty"`   // nil: unknown
	Excess   int64     `json:"excess,omitempty"` // used beyond Of
	Left     int64     `json:"left"`
	Of       int64     `json:"of"`
	Resets   time.Time `json:"resets_at,omitzero"` // zero: the next call opens the period, or nobody knows
	Lifetime bool      `json:"lifetime,omitempty"`
	Soft     bool      `json:"soft,omitempty"`
	Money    *money    `json:"money,omitempty"`
	condition
}

func newUsedQuota(l *limitOutcome, when condition) usedQuota {
	return usedQuota{
		Limit: l.Name, Unit: l.Unit, Used: l.Used, Excess: l.Excess, Left: l.Remaining, Of: l.Limit, Resets: l.Resets,
		Lifetime: l.ResetAfterMS < 0, Soft: l.Soft, Money: l.Money, condition: when,
	}
}

// newQuotaUse is what d says of the quotas among its limits.
func newQuotaUse(d *counters) (quotaUse, error) {
	use := quotaUse{
		Policy: d.Policy, Source: d.Source, Tier: d.Tier, Tiers: d.Tiers, Blocked: d.blocked(), Quotas: []usedQuota{},
		DependsOn: d.DependsOn, existence: d.existence, retryAfterMS: d.RetryAfterMS,
		tierUnknown: len(d.Tiers) > 0 && (d.DependsOn == nil || slices.Contains(d.DependsOn, "tier")),
	}
	for i := range d.Limits {
		if l := &d.Limits[i]; l.Algorithm == limiter.Quota.String() {
			use.Quotas = append(use.Quotas, newUsedQuota(l, condition{}))
		}
	}
	for i := range d.InUse {
		if l := &d.InUse[i]; l.Algorithm == limiter.Quota.String() {
			use.InUse = append(use.InUse, newUsedQuota(&l.limitOutcome, l.condition))
		}
	}
	if len(d.Limits) > 0 && len(use.Quotas)+len(use.InUse) == 0 {
		return use, fmt.Errorf("policy %q has no quota; murmurate peek KEY --policy %[1]s shows its limits", d.Policy)
	}
	return use, nil
}

// blocked reports whether d is about a key that an override
// blocks: no limit has counted it, and none lets it pass.
func (d *decision) blocked() bool {
	return len(d.Limits) > 0 && d.Source == limiter.SourceOwner.String() && !slices.ContainsFunc(d.Limits, func(l limitOutcome) bool {
		mayBeSpent := l.ResetAfterMS < 0 && l.Algorithm == "" // only a lookup tells a spent lifetime quota from a block
		return mayBeSpent || l.Used != nil || l.Cooling || l.RetryAfterMS == 0 || l.ResetAfterMS > 0
	})
}

func (u quotaUse) text(w *strings.Builder) {
	if len(u.Quotas)+len(u.InUse) == 0 {
		fmt.Fprintf(w, "nothing is counted for this key (policy %s, source %s)\n", u.Policy, u.Source)
		return
	}
	if u.Blocked {
		fmt.Fprintf(w, "this key is blocked by an override%s (policy %s)\n", blockEnd(u.retryAfterMS), u.Policy)
		return
	}
	rows := [][]string{{"QUOTA", "USED", "LEFT", "OF", "UNIT", "RESETS"}}
	if len(u.InUse) > 0 {
		rows[0] = append(rows[0], "APPLIES TO")
		for i := range u.InUse {
			rows = append(rows, append(u.InUse[i].cells(), u.InUse[i].appliesTo()))
		}
		table(w, rows)
		return
	}
	for i := range u.Quotas {
		rows = append(rows, u.Quotas[i].cells())
	}
	table(w, rows)
	for i := range u.Quotas {
		q := &u.Quotas[i]
		w.WriteString(excessNote(q.Limit, q.Unit, cmp.Or(q.Used, &q.Of), q.Excess))
	}
	if u.tierUnknown {
		w.WriteString(withoutTier(u.Tiers))
	}
}

func (q *usedQuota) cells() []string {
	resets := "unknown"
	switch {
	case q.Lifetime:
		resets = "never"
	case !q.Resets.IsZero():
		resets = q.Resets.Format(time.RFC3339)
	case q.Used != nil:
		resets = "with the next call"
	}
	number := q.Unit.number
	return []string{q.Limit, usedCell(number, q.Used, q.Excess), q.countCell(number(q.Left)), q.countCell(number(q.Of)), q.Unit.name(), resets}
}
