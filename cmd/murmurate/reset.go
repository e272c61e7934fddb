package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/murmurate/murmurate/policy"
)

func newReset(sh *shell) *cobra.Command {
	var (
		node       client
		policyName string
	)
	cmd := &cobra.Command{
		Use:   "reset KEY",
		Short: "Reset the counters of KEY",
		Long: `Reset clears the counters of KEY in one policy, on whichever node holds them.
This includes keys that the policy derives from requests, such as
header:x-api-key=KEY. Without --policy it uses the policy named "default", or
the node's only policy.

It needs an admin token, unless the node listens on loopback and has no tokens.
Another node that has just denied KEY may keep doing so for up to a second.`,
		Example: `  murmurate reset user:42
  murmurate reset user:42 --policy api --token-file admin.token`,
		Args: arguments("KEY"),
		RunE: action(func(cmd *cobra.Command, args []string) error {
			if policyName == "" && cmd.Flags().Changed("policy") {
				return usagef("--policy must not be empty")
			}
			if err := checkLookup("KEY", args[0]); err != nil {
				return err
			}
			if policyName == "" {
				var err error
				if policyName, err = impliedPolicy(cmd.Context(), &node); err != nil {
					return err
				}
			}
			a, err := node.do(cmd.Context(), http.MethodDelete, keyPath(policyName, args[0]), nil)
			if err != nil {
				return err
			}
			d, err := newDecision(a)
			if err != nil {
				return err
			}
			return sh.print(resetKey{d})
		}),
	}
	node.flags(sh, cmd)
	cmd.Flags().StringVar(&policyName, "policy", "", "`NAME` of the policy; unset: \"default\", or the only policy")
	return cmd
}

// impliedPolicy returns the policy to use when none is named. A reset cannot be
// undone, so it does not guess among several.
func impliedPolicy(ctx context.Context, node *client) (string, error) {
	a, err := node.get(ctx, "/v1/policies")
	if err != nil {
		return "", err
	}
	var list struct {
		Policies []struct {
			Name string `json:"name"`
		} `json:"policies"`
	}
	if err := json.Unmarshal(a.body, &list); err != nil {
		return "", fmt.Errorf("the answer is not a list of policies: %w", err)
	}
	var names []string
	for _, p := range list.Policies {
		if p.Name == policy.DefaultName || len(list.Policies) == 1 {
			return p.Name, nil
		}
		names = append(names, strconv.Quote(p.Name))
	}
	return "", usagef("--policy NAME is needed: choose one of %s", strings.Join(names, ", "))
}

// resetKey is the decision that a check would meet after the reset.
type resetKey struct{ decision }

func (r resetKey) text(w *strings.Builder) {
	fmt.Fprintf(w, "reset: %d left of %d", r.Remaining, r.Limit)
	r.details(w)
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
