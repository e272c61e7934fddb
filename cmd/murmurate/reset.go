package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/murmurate/murmurate/internal/base/plaintext"
	"github.com/murmurate/murmurate/policy"
)

// impliedPolicyUsage describes --policy for the commands that call implyPolicy.
const impliedPolicyUsage = "`NAME` of the policy (default \"default\", or the node's only policy)"

func newReset(sh *shell) *cobra.Command {
	var (
		node  client
		flags targetFlags
		limit string
	)
	cmd := &cobra.Command{
		Use:   "reset (KEY | request flags | --all)",
		Short: "Reset the counters of KEY, or of a whole policy",
		Long: `Reset clears the counters, cooldowns and pause of KEY in one policy, on whichever node
holds them. This includes keys that the policy derives from requests, such as
header:x-api-key=KEY, and the counters of tiers and overrides. It says so if there
was no counter; the exit code is 0 then too. Without --policy it uses the policy
named "default", or the node's only policy. For a one-line limit, give
--policy inline:NAME.

It leaves the usage of durable, soft, lifetime and money limits, in any tier, and
names those limits. It still ends their cooldowns. If the policy has no other limits,
and the key is neither banned nor paused, it fails.

With --limit it clears only that limit's counter and cooldown, and the pause. That
also deletes durable or billed usage, and prints how much.

` + targetHelp + `

With --all it resets every key of the policy in the whole cluster, including
durable quotas. That cannot be undone. Overrides stay. A node refuses it for a
policy with "protect: true".

It needs a token with the role support or admin, unless the node listens on loopback and
has no tokens. Only admin can use --all, or delete durable or billed usage.
Other nodes may keep denying for up to a second.`,
		Example: `  murmurate reset user:42
  murmurate reset user:42 --policy api --token-file admin.token
  murmurate reset --policy login-guessing --attr user=ana --ip 203.0.113.9
  murmurate reset --policy api --all`,
		RunE: action(func(cmd *cobra.Command, args []string) error {
			t, err := flags.target(cmd, args)
			if err != nil {
				return err
			}
			if err := refuseEmpty(cmd, "limit"); err != nil {
				return err
			}
			done, err := node.reset(cmd.Context(), &t, limit)
			if after, _ := done.(resetKey); flags.policyName == "" && findsNothing(&after.counters, err) {
				if elsewhere := node.countersElsewhere(cmd.Context(), t); len(elsewhere) > 0 {
					other := "another policy"
					if allInline(elsewhere) {
						other = "a one-line limit"
					}
					sh.note("nothing was reset, but " + other + " counts this key: give " + policyFlags(elsewhere))
				}
			}
			if err != nil {
				return err
			}
			return sh.print(done)
		}),
	}
	node.flags(sh, cmd)
	flags.add(cmd, impliedPolicyUsage)
	cmd.Flags().StringVar(&limit, "limit", "", "reset only the limit `NAME`, even if it is durable or billed")
	cmd.Flags().BoolVar(&flags.all, "all", false, "reset every key of the policy; needs --policy")
	return cmd
}

// reset resets t, or only its limit if that is not empty, and returns what to print.
func (c *client) reset(ctx context.Context, t *target, limit string) (_ finding, err error) {
	if t.All && t.Policy == "" {
		return nil, usagef("--all needs --policy NAME")
	}
	if err := t.implyPolicy(ctx, c); err != nil {
		return nil, err
	}
	var a answer
	if t.key != "" && limit == "" {
		a, err = c.do(ctx, http.MethodDelete, keyPath(t.Policy, t.key), nil)
	} else {
		a, err = c.do(ctx, http.MethodPost, "/v1/reset", struct {
			keyedTarget
			Limit string `json:"limit,omitempty"`
		}{keyedTarget{target: *t, Key: t.key}, limit})
	}
	switch {
	case err != nil:
		return nil, err
	case t.All:
		var done resetPolicy
		if err := json.Unmarshal(a.body, &done); err != nil || !done.All {
			return nil, errors.Join(errors.New("the answer does not confirm the reset"), err)
		}
		return done, nil
	}
	after, err := newCounters(a)
	if err != nil {
		return nil, err
	}
	done := resetKey{counters: after}
	err = json.Unmarshal(a.body, &done.billed)
	return done, err
}

// implyPolicy gives t a policy if it has none.
func (t *target) implyPolicy(ctx context.Context, node *client) (err error) {
	if t.Policy == "" {
		t.Policy, err = impliedPolicy(ctx, node)
	}
	return err
}

var errPolicyNeeded = usagef("--policy NAME is needed")

// impliedPolicy returns the policy to use when none is named. A reset cannot be
// undone, so it does not guess among several.
func impliedPolicy(ctx context.Context, node *client) (string, error) {
	names, err := node.policyNames(ctx)
	if err != nil {
		return "", err
	}
	var quoted []string
	for _, name := range names {
		if name == policy.DefaultName || len(names) == 1 {
			return name, nil
		}
		quoted = append(quoted, strconv.Quote(name))
	}
	return "", fmt.Errorf("%w: choose one of %s", errPolicyNeeded, strings.Join(quoted, ", "))
}

// policyNames returns the names of the node's own policies.
func (c *client) policyNames(ctx context.Context) ([]string, error) {
	a, err := c.get(ctx, "/v1/policies")
	if err != nil {
		return nil, err
	}
	var list struct {
		Policies []struct {
			Name string `json:"name"`
		} `json:"policies"`
	}
	if err := json.Unmarshal(a.body, &list); err != nil {
		return nil, fmt.Errorf("the answer is not a list of policies: %w", err)
	}
	var names []string
	for _, p := range list.Policies {
		names = append(names, p.Name)
	}
	return names, nil
}

// resetKey is the decision that a check would meet after the reset.
type resetKey struct {
	counters
	// billed says what has become of durable or billed usage.
	billed struct {
		Kept    []string              `json:"kept"`
		Cleared []policy.ClearedUsage `json:"cleared"`
	}
}

func (r resetKey) text(w *strings.Builder) {
	if !r.missed() {
		w.WriteString("reset: " + r.left())
		r.details(w)
	}
	w.WriteString(r.notes("no counter existed for this key, so nothing changed"))
	for _, name := range r.billed.Kept {
		fmt.Fprintf(w, "kept: the durable or billed usage of %s; --limit %[1]s deletes it\n", plaintext.EscapeLine(name))
	}
	for _, c := range r.billed.Cleared {
		u := unit(plaintext.EscapeLine(c.Unit))
		fmt.Fprintf(w, "deleted: %s %s of %s\n", u.number(c.Used), u.name(), plaintext.EscapeLine(c.Name))
	}
}

// resetPolicy confirms the reset of a whole policy.
type resetPolicy struct {
	Policy string `json:"policy"`
	All    bool   `json:"all"`
}

func (r resetPolicy) text(w *strings.Builder) {
	fmt.Fprintf(w, "reset: all counters of policy %s\n", r.Policy)
}

// keyPath is the path of the counters of key.
func keyPath(policyName, key string) string {
	return "/v1/keys/" + pathSegment(policyName) + "/" + pathSegment(key)
}

// pathSegment escapes s so that it stays one segment: "." and ".." would be
// taken for directories.
func pathSegment(s string) string {
	if s == "." || s == ".." {
		return strings.ReplaceAll(s, ".", "%2E")
	}
	return url.PathEscape(s)
}
