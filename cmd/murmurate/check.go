package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"github.com/spf13/cobra"

	"github.com/murmurate/murmurate/policy"
)

// question is the body of POST /v1/check.
type question struct {
	Policy     string         `json:"policy"`
	Key        string         `json:"key,omitempty"`
	Attributes map[string]any `json:"attributes,omitempty"`
	charge
	Peek    bool   `json:"peek,omitempty"`
	Receipt bool   `json:"receipt,omitempty"`
	ID      string `json:"id,omitempty"`
}

func newCheck(sh *shell) *cobra.Command {
	var (
		node    client
		q       question
		request targetFlags
	)
	cmd := &cobra.Command{
		Use:   "check [KEY] [request flags]",
		Short: "Check a request for KEY against a policy and count it",
		Long: `Check asks a running node whether a policy allows a request for KEY, and counts
the request if it does. The exit code is 0 if it is allowed and 3 if it is denied.
With --peek nothing is counted, and KEY may be a fingerprint (fp:HEX).

KEY alone is checked without tiers or exemptions. It shares the counter of the
requests that have this value: for a policy with the key header:X-Api-Key, k1 and
header:x-api-key=k1 are one key.

Request flags such as --attr and -H describe a request. The policy takes the tier,
the prices and the billing day from that request, and also the key if you omit KEY.`,
		Example: `  murmurate check user:42
  murmurate check user:42 --policy api --cost 5
  murmurate check user:42 --policy llm --costs input_tokens=700,output_tokens=200
  murmurate check --policy llm --attr team=red --attr model=small --costs input_tokens=700 --receipt
  murmurate check team-7 --policy budget --amounts usd=0.25
  murmurate check nightly-job --policy jobs && ./nightly-job`,
		RunE: action(func(cmd *cobra.Command, args []string) error {
			if err := q.complete(cmd, args, &request); err != nil {
				return err
			}
			a, err := node.do(cmd.Context(), http.MethodPost, "/v1/check", q)
			p, refused := errors.AsType[*problem](err)
			lacksPolicy := refused && p.status == http.StatusNotFound && !p.lacksPath()
			if lacksPolicy && !cmd.Flags().Changed("policy") {
				return fmt.Errorf("%w; choose a policy with --policy NAME", err)
			}
			if err != nil {
				return err
			}
			d, err := newDecision(a)
			if err != nil {
				return err
			}
			if err := sh.print(d); err != nil {
				return err
			}
			if !d.Allowed {
				return errDenied
			}
			return nil
		}),
	}
	node.flags(sh, cmd)
	cmd.Flags().StringVar(&q.Policy, "policy", policy.DefaultName, "`NAME` of the policy that applies")
	request.addRequest(cmd)
	q.flags(cmd, 1, "charge `N` units instead of the policy's cost")
	cmd.Flags().BoolVar(&q.Receipt, "receipt", false, "print a receipt, with which settle can correct the cost")
	cmd.Flags().StringVar(&q.ID, "id", "", "count the request once, however often it is repeated with this `ID` in ten minutes")
	cmd.Flags().BoolVar(&q.Peek, "peek", false, "check without counting the request")
	return cmd
}

// complete checks the optional KEY and the request flags, and adds them to q.
func (q *question) complete(cmd *cobra.Command, args []string, request *targetFlags) (err error) {
	q.read(cmd)
	q.Attributes, err = request.attributes()
	if err != nil || (len(args) == 0 && len(q.Attributes) > 0) {
		return err
	}
	if err := arguments("KEY")(cmd, args); err != nil {
		return err
	}
	q.Key = args[0]
	if q.Peek || (q.Cost != nil && *q.Cost == 0) { // which charges nothing either
		return checkLookup("KEY", q.Key)
	}
	return checkCharged("KEY", q.Key)
}

// keysOf returns value and the keys that the policy builds from requests with that value. It also
// returns the entries of the policy's key.
func (c *client) keysOf(ctx context.Context, policyName, value string) (keys, entries []string, err error) {
	var shown struct {
		Policies []struct {
			Name  string
			Match struct {
				Path      string
				Paths     []string
				PathRegex string `json:"path_regex"`
			}
			Key []string
		}
	}
	a, err := c.get(ctx, "/v1/policies")
	if err != nil {
		return nil, nil, err
	}
	if err := json.Unmarshal(a.body, &shown); err != nil {
		return nil, nil, fmt.Errorf("the answer is not a list of policies: %w", err)
	}
	for _, p := range shown.Policies {
		if p.Name != policyName || len(p.Key) == 0 {
			continue
		}
		entries = p.Key
		outline := policy.Default() // for its limit; only the key and its path captures matter
		outline.Key = p.Key
		outline.Match = policy.Match{Path: p.Match.Path, Paths: p.Match.Paths, PathRegex: p.Match.PathRegex}
		if set, err := policy.NewSet(outline); err == nil {
			keys, _ = set.TargetKeys(&policy.Target{Policy: outline.Name, Key: value}) // none after an error
		}
	}
	if len(keys) == 0 {
		keys = []string{value}
	}
	return keys, entries, nil
}
