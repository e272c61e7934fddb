package httpapi

import (
	"errors"
	"net/http"
	"net/netip"
	"slices"

	"github.com/murmurate/murmurate/httpapi/internal/jsonreader"
	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/internal/base/plaintext"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// The fields of the bodies that select a policy.Target.
var (
	peekNames           = []string{"policy", "key", "attributes", "tier", "counts"}
	resetNames          = []string{"policy", "key", "attributes", "all", "limit"}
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
	return policy.AddressBits{IPv4: a.client.Prefixes().IPv4, IPv6: a.client.Prefixes().IPv6}
}

// readTarget reads a body with the given fields. If that fails, it has answered and ok is false.
func (a *API) readTarget(w http.ResponseWriter, r *http.Request, names []string) (t targetRequest, ok bool) {
	buf := getBuffers()
	defer buf.release()
	return decodeBody(buf, w, r, func(body []byte) (targetRequest, error) { return a.decodeTarget(body, names) })
}

// decodeTarget reads the fields of a target, and skips the other ones among names. It drops the spaces
// around a pasted address as the node does, so that warnings and the audit log are about the same key.
func (a *API) decodeTarget(data []byte, names []string) (targetRequest, error) {
	t, err := a.decodeSelection(data, names, true)
	t.Key = plaintext.PastedKey(t.Key)
	return t, err
}

// decodeSelection is decodeTarget that leaves the key as it is written. The policy may be optional.
func (a *API) decodeSelection(data []byte, names []string, needsPolicy bool) (targetRequest, error) {
	t := targetRequest{Target: a.keyTarget("", "")}
	r, err := jsonreader.New(data, exampleTarget)
	if err != nil {
		return t, err
	}
	selectors := 0
	var counts *jsonreader.Reader // read last, because the policy has their units
	err = r.Object(names, func(name string) (err error) {
		switch name {
		case "policy":
			t.Policy, err = r.Text(name)
		case "tier":
			t.Tier, err = r.Text(name)
		case "limit":
			t.Limit, err = r.Text(name)
			if err == nil && t.Limit == "" { // or a script with an unset variable would reset all limits
				err = response.Invalid(name, "must name a limit, or be left out")
			}
		case "counts":
			counts = r.Sub()
		case "key":
			selectors++
			t.Key, err = r.Text(name)
		case "attributes":
			selectors++
			t.Attributes, err = readAttributes(&r, plaintext.PastedKey)
		case "cidr":
			selectors++
			t.Network, err = readCIDR(&r, name)
		case "all":
			t.all, err = r.Boolean(name)
			if t.all {
				selectors++
			}
		default:
			r.Value()
		}
		return err
	})
	switch {
	case err != nil:
		return t, err
	case t.Policy == "" && needsPolicy:
		return t, response.Invalid("policy", "is required: give the name of a policy")
	case t.all && t.Limit != "":
		return t, response.Invalid("limit", `cannot be combined with "all": give a key or attributes`)
	case selectors != 1:
		return t, response.Invalid("", "must have exactly one of "+selectorsIn(names))
	}
	set := a.policiesFor(t.Policy).Set
	if counts != nil {
		t.Counts, err = readCounts(counts, set, t.Policy)
		if err != nil {
			return t, err
		}
	}
	c := checkRequest{Request: policy.Request{Policy: t.Policy, Attributes: t.Attributes}}
	err = a.prepare(&c, set)
	t.Attributes = c.Attributes
	return t, err
}

// readCounts reads counts by the names of a policy's limits. That of a money limit is an amount.
func readCounts(r *jsonreader.Reader, set *policy.Set, policyName string) (*map[string]int64, error) {
	p, err := set.Policy(policyName)
	if err != nil {
		return nil, err
	}
	counts := make(map[string]int64)
	err = r.Members(func(name string) (err error) {
		if l := p.LimitNamed(name); l == nil || l.Unit != limiter.Money {
			counts[name], err = r.Integer("")
			return err
		}
		amount, err := readAmount(r)
		counts[name] = int64(amount)
		return err
	})
	return &counts, response.PrefixField("counts", err)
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

// readCIDR reads a network, or an address as a network of one.
func readCIDR(r *jsonreader.Reader, field string) (netip.Prefix, error) {
	text, err := r.Text(field)
	if err != nil {
		return netip.Prefix{}, err
	}
	network, err := policy.ParseAddressRange(plaintext.PastedKey(text))
	if err != nil {
		return netip.Prefix{}, response.Invalid(field, err.Error())
	}
	return network, nil
}

// writeIfInputError answers with err and reports true if the caller's input caused it.
func writeIfInputError(w http.ResponseWriter, err error) bool {
	if !errors.Is(err, policy.ErrInput) {
		return false
	}
	response.WriteProblem(w, response.ProblemOf(err))
	return true
}
