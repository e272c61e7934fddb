package main

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/policy"
)

// countersElsewhere returns the counters of t under one-line limits and under policies that only other members
// have, those that deny first. It returns none if the node does not tell, as when the caller is no
// administrator.
func (c *client) countersElsewhere(ctx context.Context, t target) (found []counters) {
	t.Policy = ""
	report, _ := c.why(ctx, t)
	own, err := c.policyNames(ctx)
	for _, s := range report.Policies {
		isForeign := err == nil && !slices.Contains(own, s.Policy)
		isElsewhere := isForeign || policy.IsInline(s.Policy)
		if !isElsewhere || s.Counters == nil {
			continue
		}
		if !s.Counters.notFound() || len(s.Overrides) > 0 {
			found = append(found, s.Counters.counters)
		}
	}
	return found
}

// findsNothing reports whether the result of a command without --policy leaves open where the key is
// counted: no policy is implied, or the key is neither counted nor denied in it.
func findsNothing(c *counters, err error) bool {
	if err != nil {
		return errors.Is(err, errPolicyNeeded)
	}
	return c.notFound() && c.Allowed
}

// allInline reports whether all are the counters of one-line limits.
func allInline(all []counters) bool {
	return !slices.ContainsFunc(all, func(c counters) bool { return !policy.IsInline(c.Policy) })
}

// policyFlags lists the flags that select the policies of all.
func policyFlags(all []counters) string {
	const most = 10
	var flags []string
	for i := range all {
		flags = append(flags, "--policy "+printable(all[i].Policy))
	}
	if len(flags) > most {
		flags = slices.Replace(flags, most, len(flags), "another that murmurate why shows")
	}
	return strings.Join(flags, " or ")
}
