package replay

import (
	"cmp"
	"slices"

	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/internal/cli/accesslog"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// matcher does the part of one side's work that depends on no counter.
type matcher struct {
	policies *policy.Set
	indexes  map[string]uint32 // of the policies, by name
	keyless  bool              // some policy counts by the default key
	request  recordRequest
	applied  []policy.Applied // reused

	needs, unmet []need
	addresses    *AddressCheck
	pathless     int64 // requests without a path
}

// matched is a request as one side's policies see it.
type matched struct {
	matches []match
	clients []clientID // each once, and at least one
	// invalid is set if a node would answer with 400. Then matches have only policy and err.
	invalid bool
}

// match is one policy that applies to a request.
type match struct {
	policy.Applied
	policy  uint32 // its index in the configuration
	client  int    // an index into matched.clients, unless the request is exempt
	subject limiter.Subject
	err     error // why the policy cannot read the request
}

func newMatcher(set *policy.Set, c *config.HTTP) (*matcher, error) {
	attributes, err := NewRequest(c)
	if err != nil {
		return nil, err
	}
	m := &matcher{policies: set, indexes: make(map[string]uint32), request: recordRequest{attributes}, needs: needsOf(set), addresses: NewAddressCheck(c)}
	m.unmet = slices.Clone(m.needs)
	m.keyless = slices.ContainsFunc(set.Policies(), func(p policy.Policy) bool { return len(p.Key) == 0 })
	for i, name := range set.Names() {
		m.indexes[name] = uint32(i)
	}
	return m, nil
}

// match overwrites out, and reuses its memory.
func (m *matcher) match(record *accesslog.Record, out *matched) {
	m.request.Set(record)
	m.unmet = slices.DeleteFunc(m.unmet, func(n need) bool { return n.metBy(record, m.request) })
	m.addresses.Add(m.request.Request)
	m.pathless += oneIf(record.Target == "")

	var options policy.MatchOptions
	if m.keyless {
		options.DefaultKey = m.request.DefaultKey()
	}
	var err error
	m.applied, err = m.policies.Match(m.applied[:0], m.request, options)
	*out = matched{matches: out.matches[:0], clients: out.clients[:0], invalid: err != nil}
	if out.invalid {
		for _, e := range m.policies.Explain(m.request, options) {
			if e.NoMatch == "" {
				out.matches = append(out.matches, match{policy: m.indexes[e.Policy], err: e.Err})
			}
		}
	}
	for i := range m.applied {
		a := &m.applied[i]
		one := match{Applied: *a, policy: m.indexes[a.Plan.Namespace()]}
		switch {
		case a.Exempt, a.CooldownOnly: // see addCovered
		case a.Key == string(policy.KeyGlobal): // everybody shares the key, so it is no client
			one.client = out.addClient(m.addressKey(options))
		default:
			one.client = out.addClient(a.Key)
		}
		out.matches = append(out.matches, one)
	}
	if len(out.clients) == 0 {
		out.addClient(m.addressKey(options))
	}
}

func (m *matcher) addressKey(o policy.MatchOptions) string {
	if m.keyless {
		return o.DefaultKey
	}
	return m.request.DefaultKey()
}

// hash fills in the subjects and the clients' hashes. The goroutine that decides does this,
// because it has less to do than the one that matches.
func (m *matched) hash() {
	for i := range m.matches {
		if one := &m.matches[i]; one.Plan != nil {
			one.subject = identity.Subject(one.Plan.Namespace(), one.Key)
		}
	}
	for i := range m.clients {
		m.clients[i] = newClientID(m.clients[i].key)
	}
}

// addCovered gives a client to a match whose cooldown has denied a request that it does not count.
// Until then, the policy has no part in the request.
func (m *matched) addCovered(one *match) {
	if one.Key != string(policy.KeyGlobal) {
		one.client = m.addClient(one.Key)
		m.clients[one.client] = newClientID(one.Key)
	}
}

func (m *matched) addClient(key string) (index int) {
	index = slices.IndexFunc(m.clients, func(c clientID) bool { return c.key == key })
	if index < 0 {
		index = len(m.clients)
		m.clients = append(m.clients, clientID{key: key})
	}
	return index
}

// recordRequest adds claims and body fields, which no log has as such, to a record's attributes:
// jwt:sub is the attribute jwt.sub, and body:user is body.user.
type recordRequest struct{ *Request }

// Path spells the root out, because policies match an empty path the slow way.
func (r recordRequest) Path() string { return cmp.Or(r.Request.Path(), "/") }

func (r recordRequest) Claim(name string) (value string, verified bool, err error) {
	return r.Attr(attributeFor(policy.KeyJWT, name)), true, nil
}

func (r recordRequest) BodyField(name string) []string {
	if value := r.Attr(attributeFor(policy.KeyBody, name)); value != "" {
		return []string{value}
	}
	return nil
}

func attributeFor(kind policy.KeyKind, name string) string { return string(kind) + "." + name }
