package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/murmurate/murmurate/policy"
)

func newOverride(sh *shell) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "override",
		Short: "Change the limits of individual keys or networks at run time",
		Long: `Override changes the limits of one key, exempts the key from them, or blocks it.
An override applies on every node, takes precedence over overrides in the
configuration, and lasts until it expires or is removed. KEY is the key or its
fingerprint (fp:HEX). Request flags or --cidr can take its place. For a one-line
limit, give --policy inline:NAME.

These commands need a token with the role support or admin (--token-file), unless the
node listens on loopback and has no tokens. The role read can list overrides.`,
	}
	onlyCommands(cmd)
	cmd.AddCommand(newOverrideSet(sh), newOverrideList(sh), newOverrideRemove(sh))
	return cmd
}

// overrideBody is the body of PUT /v1/overrides/{policy}/{key}, or with a target that of
// POST /v1/overrides/set or /remove.
type overrideBody struct {
	*target
	Key       string            `json:"key,omitempty"`
	Limits    policy.LimitSpecs `json:"limits,omitempty"`
	Unlimited bool              `json:"unlimited,omitempty"`
	Blocked   bool              `json:"blocked,omitempty"`
	ExpiresIn string            `json:"expires_in,omitempty"`
	Layer     *bool             `json:"layer,omitempty"` // nil: the node decides
	Note      string            `json:"note,omitempty"`
	ID        string            `json:"id,omitempty"`
}

func newOverrideSet(sh *shell) *cobra.Command {
	var (
		on             keyOnNode
		body           overrideBody
		limits         []string
		layer, replace bool
	)
	cmd := &cobra.Command{
		Use:   "set (KEY | request flags | --cidr NETWORK) --policy NAME (--limit LIMIT... | --unlimited | --blocked)",
		Short: "Set the override of KEY",
		Long: `Set changes the limits of KEY in one policy, exempts it, or blocks it.

An override with --expires is a layer: it goes on top of the key's other overrides,
which apply again when it ends. It changes only the limits that it names, and those
do not lift a block. With --replace, or without an expiry, the override replaces all
earlier ones. The command prints what it replaced, and warns if limits were dropped.

Write a LIMIT as NAME=RATE, or as RATE if the policy has a single unnamed limit.
It changes the limit with that name; the policy's other limits still apply.

Two other forms change what the key has, whatever its tier or override gives it.
They are layers even without an expiry. Raises add up, unless they have the same --id.

  month=+500          raises the count by 500
  minute,burst=50     changes only the burst

After a whole rate, settings can follow, with commas: burst, algorithm, align,
timezone, anchor, starts_at, unit, soft, notify_at and spill_to. For example:

  minute=600/min,burst=50
  month=1M/month,soft=false,notify_at=80%,100%

A setting that you omit keeps the value that it has in the request's tier or the
policy. But burst returns to its default if the new rate is lower, or if the new
count exceeds a token bucket's burst. docs/reference/policies.md#what-an-override-changes has the details.

The rate and burst of a money limit are amounts in its currency. In a whole
rate, the count of a lifetime quota is its new total, not an amount to add.

` + targetHelp + `
The command warns on standard error if no request can match KEY, if a ban or a pause
still denies it, or if the name of a one-line limit may not outlast a deploy.

With --cidr the override applies to each request from that network whose key has
no override of its own. The smallest network wins. Limits apply to each key
separately, not to the network as a whole.`,
		Example: `  murmurate override set partner-1 --policy api --limit minute=600/min
  murmurate override set partner-1 --policy api --limit burst=200/s,burst=400 --limit day=1M/day --expires 7d
  murmurate override set partner-1 --policy api --limit burst=500/s --expires 2h --note "product launch"
  murmurate override set customer-7 --policy plan --limit month=+500 --expires 7d
  murmurate override set team-7 --policy llm --limit budget=499.50/month,anchor=15
  murmurate override set customer-7 --policy trial --limit 8000/lifetime
  murmurate override set nightly-job --policy api --unlimited --expires 24h
  murmurate override set fp:9a1c0f5be2d34786a0b1c2d3e4f50617 --policy api --blocked
  murmurate override set --attr user=ana --ip 203.0.113.9 --policy login-guessing --unlimited --expires 1h
  murmurate override set --cidr 198.51.100.0/24 --policy api --blocked`,
		RunE: action(func(cmd *cobra.Command, args []string) error {
			t, err := on.target(cmd, args)
			if err != nil {
				return err
			}
			if layer && replace {
				return usagef("give --layer or --replace, not both")
			}
			if replace || cmd.Flags().Changed("layer") {
				body.Layer = &layer
			}
			if err := body.fill(limits, t.Policy); err != nil {
				return err
			}
			method := http.MethodPut
			path := overridePath(&t)
			if t.key == "" {
				method = http.MethodPost
				path = "/v1/overrides/set"
				body.target = &t
			}
			a, err := on.node.do(cmd.Context(), method, path, body)
			if err != nil {
				return err
			}
			return sh.printOverride("set", "on top of", a)
		}),
	}
	on.flags(sh, cmd)
	cmd.Flags().StringArrayVar(&limits, "limit", nil, "a `LIMIT` such as minute=600/min, month=+500 or minute,burst=400; can be repeated")
	cmd.Flags().BoolVar(&body.Unlimited, "unlimited", false, "allow every request without counting it")
	cmd.Flags().BoolVar(&body.Blocked, "blocked", false, "deny every request")
	cmd.Flags().StringVar(&body.ExpiresIn, "expires", "", "remove the override after a `TIME` such as 30m, 24h or 7d (default never)")
	cmd.Flags().BoolVar(&layer, "layer", false, "add a layer on top of the existing overrides, as --expires does by default")
	cmd.Flags().BoolVar(&replace, "replace", false, "replace the existing overrides, even if this one expires or is a raise")
	cmd.Flags().StringVar(&body.Note, "note", "", "a `TEXT` of at most 200 characters that says why")
	cmd.Flags().StringVar(&body.ID, "id", "", "an `ID` such as an order number, so that a repeated raise is added only once")
	return cmd
}

// fill judges the flags, and reads the limits.
func (b *overrideBody) fill(limits []string, policyName string) error {
	effects := 0
	for _, given := range []bool{len(limits) > 0, b.Unlimited, b.Blocked} {
		if given {
			effects++
		}
	}
	if effects != 1 {
		return usagef("give one of --limit, --unlimited and --blocked: what the key is to have")
	}
	if !utf8.ValidString(b.Note) { // JSON would change it
		return usagef("--note must be valid UTF-8")
	}
	if !utf8.ValidString(b.ID) {
		return usagef("--id must be valid UTF-8")
	}
	if b.ExpiresIn != "" {
		if _, err := policy.ParsePeriod(b.ExpiresIn); err != nil {
			return usagef("--expires %v", err)
		}
	}
	for _, text := range splitRateLists(limits, policyName) {
		spec, err := parseLimit(text, policyName)
		if err != nil {
			return usagef("--limit %s: %v", printable(text), err)
		}
		b.Limits = append(b.Limits, spec)
	}
	hasChange := slices.ContainsFunc(b.Limits, func(s policy.LimitSpec) bool { return s.IsChange() })
	if hasChange {
		b.ID = cmp.Or(b.ID, rand.Text()) // the call may be sent to a second node
	}
	if b.Layer != nil && *b.Layer && b.ExpiresIn == "" && !hasChange {
		return usagef("--layer needs --expires: say how long the layer lasts")
	}
	return nil
}

func newOverrideList(sh *shell) *cobra.Command {
	var (
		node       client
		policyName string
	)
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List the overrides that are set",
		Long: `List shows the overrides that were set at run time. Keys are fingerprints, unless
the policy has store_keys. A network is shown as its fingerprint and size, because
nodes do not keep its address. A layer (see "override set") is listed directly above
the override that it modifies. The list omits overrides in the configuration.

An override whose policy or limit has been removed is inactive until that policy or
limit is restored.

For a one-line limit, the list shows how long it has had no check. It marks the
override as unused if a deploy may have renamed or removed the limit.`,
		Example: `  murmurate override list
  murmurate override list --policy api -o json`,
		Args: arguments(),
		RunE: action(func(cmd *cobra.Command, _ []string) error {
			list, err := node.overrides(cmd.Context(), policyName)
			if err != nil {
				return err
			}
			return sh.print(list)
		}),
	}
	node.flags(sh, cmd)
	cmd.Flags().StringVar(&policyName, "policy", "", "list only the overrides of the policy `NAME`, or of inline:NAME")
	return cmd
}

func newOverrideRemove(sh *shell) *cobra.Command {
	var (
		on        keyOnNode
		onlyLayer bool
	)
	cmd := &cobra.Command{
		Use:     "rm (KEY | request flags | --cidr NETWORK) --policy NAME",
		Aliases: []string{"remove"},
		Short:   "Remove the override of KEY",
		Long: `Rm removes the override of KEY that was set at run time, and its layers. The
configured limits apply to the key again. With --layer it removes only the newest
layer.

` + targetHelp,
		Example: `  murmurate override rm partner-1 --policy api
  murmurate override rm partner-1 --policy api --layer
  murmurate override rm --cidr 198.51.100.0/24 --policy api`,
		RunE: action(func(cmd *cobra.Command, args []string) error {
			t, err := on.target(cmd, args)
			if err != nil {
				return err
			}
			method := http.MethodDelete
			path := overridePath(&t)
			body := any(nil)
			if t.key == "" || onlyLayer {
				method = http.MethodPost
				path = "/v1/overrides/remove"
				removal := overrideBody{target: &t, Key: t.key}
				if onlyLayer {
					removal.Layer = &onlyLayer
				}
				body = removal
			}
			a, err := on.node.do(cmd.Context(), method, path, body)
			if err != nil {
				return err
			}
			return sh.printOverride("removed", "removed", a)
		}),
	}
	on.flags(sh, cmd)
	cmd.Flags().BoolVar(&onlyLayer, "layer", false, "remove only the newest layer, and keep the overrides beneath it")
	return cmd
}

// keyOnNode selects an override, and the node to ask.
type keyOnNode struct {
	node     client
	selector targetFlags
}

func (k *keyOnNode) flags(sh *shell, cmd *cobra.Command) {
	k.node.flags(sh, cmd)
	k.selector.add(cmd, "`NAME` of the policy, or inline:NAME (required)")
	cmd.Flags().StringVar(&k.selector.cidr, "cidr", "", "in place of KEY, select all clients in a `NETWORK` such as 10.0.0.0/8")
}

func (k *keyOnNode) target(cmd *cobra.Command, args []string) (target, error) {
	t, err := k.selector.target(cmd, args)
	if err == nil && t.Policy == "" {
		err = usagef("--policy NAME is needed: it says which limits of the key are meant")
	}
	return t, err
}

// overridePath is the path of the override of t's key.
func overridePath(t *target) string {
	return "/v1/overrides/" + pathSegment(t.Policy) + "/" + pathSegment(t.key)
}

// overrides asks for those of a policy, or for all if it is empty.
func (c *client) overrides(ctx context.Context, policyName string) (overrideList, error) {
	target := "/v1/overrides"
	if policyName != "" {
		target += "?" + url.Values{"policy": {policyName}}.Encode()
	}
	a, err := c.get(ctx, target)
	if err != nil {
		return overrideList{}, err
	}
	list := overrideList{raw: a.body}
	if err := json.Unmarshal(a.body, &list); err != nil || list.Overrides == nil {
		return overrideList{}, errors.Join(errors.New("the answer is not a list of overrides"), err)
	}
	return list, nil
}

// printOverride prints what was done with the override that a node answered.
func (sh *shell) printOverride(done, beneath string, a answer) error {
	o := changedOverride{done: done, beneath: beneath, raw: a.body}
	if err := json.Unmarshal(a.body, &o.overrideStatus); err != nil || o.Fingerprint == "" {
		return errors.Join(errors.New("the answer is not an override"), err)
	}
	for _, warning := range o.Warnings {
		if _, err := fmt.Fprintln(sh.stderr, "warning:", printable(warning)); err != nil {
			return err
		}
	}
	return sh.print(o)
}

// changedOverride is an override that was set or removed.
type changedOverride struct {
	overrideStatus
	done    string          // labels the override
	beneath string          // labels those beneath a layer
	raw     json.RawMessage // as the node sent it
}

// MarshalJSON passes on what the node sent, fields unknown here included.
func (o changedOverride) MarshalJSON() ([]byte, error) { return o.raw, nil } //nolint:unparam // as json.Marshaler has it

func (o changedOverride) text(w *strings.Builder) {
	fmt.Fprintf(w, "%s: %s\n", o.done, o.summary())
	for lower := o.Beneath; lower != nil; lower = lower.Beneath {
		fmt.Fprintf(w, "%s: %s\n", o.beneath, lower.summary())
	}
	for i := range o.Replaced {
		fmt.Fprintf(w, "replaced: %s\n", o.Replaced[i].summary())
	}
}
