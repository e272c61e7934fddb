package scenario

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// checkFunc makes one check through a node.
type checkFunc func(*member, policy.Request) *call

// checkFuncFor returns a checkFunc for a comma-separated list of policy names.
func (r *run) checkFuncFor(names string) (checkFunc, error) {
	var all []*policy.Policy
	for name := range strings.SplitSeq(names, ",") {
		p, err := r.policy(name)
		if err != nil {
			return nil, err
		}
		all = append(all, p)
	}
	if len(all) == 1 {
		return func(m *member, request policy.Request) *call { return r.callVia(m, limiter.Take, all[0], request) }, nil
	}
	return func(m *member, request policy.Request) *call {
		request.Attributes = selection(strings.Split(names, ","))
		return r.do(&call{op: limiter.Take, request: request, policy: all[0], joint: all, via: m})
	}, nil
}

// selectedBy matches the requests whose selection has the policy's name.
func selectedBy(name string) policy.Match { return policy.Match{Query: []policy.Field{{Name: name}}} }

// selection is a policy.Attributes that the named policies match.
type selection []string

func (s selection) Query(name string) string {
	if slices.Contains(s, name) {
		return name
	}
	return ""
}

func (selection) Method() string                          { return "" }
func (selection) Host() string                            { return "" }
func (selection) Path() string                            { return "" }
func (selection) Addr() netip.Addr                        { return netip.Addr{} }
func (selection) IPKey() string                           { return "" }
func (selection) Header(string) string                    { return "" }
func (selection) Cookie(string) string                    { return "" }
func (selection) Attr(string) string                      { return "" }
func (selection) Repeats(policy.KeyKind, string) []string { return nil }
