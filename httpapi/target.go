package httpapi

import (
	"errors"
	"net/http"
	"net/netip"
	"slices"

	"github.com/murmurate/murmurate/internal/web/problem"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// The fields of the bodies that select a policy.Target.
var (
	peekNames           = []string{"policy", "key", "attributes", "tier", "counts"}
	resetNames          = []string{"policy", "key", "attributes", "all"}
	overrideTargetNames = []string{"policy", "key", "attributes", "cidr"}
)

const exampleTarget = `{"policy":"login","attributes":{"ip":"203.0.113.9","user":"ana"}}`

// targetRequest is a body that selects a client of a policy, or all of them.
type targetRequest struct {
	policy.Target
	all bool
}

// keyTarget returns a policy.Target that selects one key of the named policy, with the API's
// prefix lengths for addresses.
func (a *API) keyTarget(policyName, key string) policy.Target {
	return policy.Target{Policy: policyName, Key: key, AddressBits: a.addressBits()}
}

// addressBits returns the prefix lengths by which client addresses are grouped into keys.
func (a *API) addressBits() policy.AddressBits {
	return policy.AddressBits{IPv4: a.client.prefixes.ipv4, IPv6: a.client.prefixes.ipv6}
}

// readTarget reads a body with the given fields. If that fails, it has answered and ok is false.
func (a *API) readTarget(w http.ResponseWriter, r *http.Request, names []string) (t targetRequest, ok bool) {
	buf := getBuffers()
	defer buf.release()
	return decodeBody(buf, w, r, func(body []byte) (targetRequest, error) { return a.decodeTarget(body, names) })
}

// decodeTarget reads the fields of a target, and skips the other ones among names.
func (a *API) decodeTarget(data []byte, names []string) (targetRequest, error) {
	t := targetRequest{Target: a.keyTarget("", "")}
	r, err := newReader(data, exampleTarget)
	if err != nil {
		return t, err
	}
	selectors := 0
	var counts *reader // read last, because the policy has their units
	err = r.object(names, func(name string) (err error) {
		switch name {
		case "policy":
			t.Policy, err = r.text(name)
		case "tier":
			t.Tier, err = r.text(name)
		case "counts":
			counts = &reader{data: r.value()}
		case "key":
			selectors++
			t.Key, err = r.text(name)
		case "attributes":
			selectors++
			t.Attributes, err = r.attributes()
		case "cidr":
			selectors++
			t.Network, err = r.cidr(name)
		case "all":
			t.all, err = r.boolean(name)
			if t.all {
				selectors++
			}
		default:
			r.value()
		}
		return err
	})
	switch {
	case err != nil:
		return t, err
	case t.Policy == "":
		return t, problem.Invalid("policy", "is required: give the name of a policy")
	case selectors != 1:
		return t, problem.Invalid("", "must have exactly one of "+selectorsIn(names))
	}
	if counts != nil {
		t.Counts, err = counts.counts(a.node.Policies(), t.Policy)
		if err != nil {
			return t, err
		}
	}
	c := checkRequest{Request: policy.Request{Policy: t.Policy, Attributes: t.Attributes}}
	err = a.prepare(&c, a.node.Policies())
	t.Attributes = c.Attributes
	return t, err
}

// counts reads counts by the names of a policy's limits. That of a money limit is an amount.
func (r *reader) counts(set *policy.Set, policyName string) (*map[string]int64, error) {
	p, err := set.Policy(policyName)
	if err != nil {
		return nil, err
	}
	counts := make(map[string]int64)
	err = r.members(func(name string) (err error) {
		if l := p.LimitNamed(name); l == nil || l.Unit != limiter.Money {
			counts[name], err = r.integer("")
			return err
		}
		amount, err := r.amount()
		counts[name] = int64(amount)
		return err
	})
	return &counts, problem.PrefixField("counts", err)
}

// selectorsIn lists, for an error message, the fields among names that select a target.
func selectorsIn(names []string) string {
	switch {
	case slices.Contains(names, "all"):
		return `key, attributes and "all":true`
	case slices.Contains(names, "cidr"):
		return "key, attributes and cidr"
	}
	return "key and attributes"
}

// cidr reads a network, or an address as a network of one.
func (r *reader) cidr(field string) (netip.Prefix, error) {
	text, err := r.text(field)
	if err != nil {
		return netip.Prefix{}, err
	}
	network, err := policy.ParseAddressRange(text)
	if err != nil {
		return netip.Prefix{}, problem.Invalid(field, err.Error())
	}
	return network, nil
}

// writeIfInputError answers with err and reports true if the caller's input caused it.
func writeIfInputError(w http.ResponseWriter, err error) bool {
	if !errors.Is(err, policy.ErrInput) {
		return false
	}
	problem.Write(w, problem.Of(err))
	return true
}
