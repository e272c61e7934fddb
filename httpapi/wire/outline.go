package wire

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"net/textproto"
	"reflect"
	"slices"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// Redacted replaces a secret value or expression in a match.
const Redacted = "[redacted]"

// Outline is what a client knows of a node's policies. It has no overrides, time zones or
// secret values. It applies a policy to every request that the node does, and may apply it
// to more.
type Outline struct {
	// Version is a hash of the encoded outline.
	Version string
	// Set holds the policies.
	Set *policy.Set
	// LacksStrict is set if Set lacks a strict policy, which only a newer version understands.
	LacksStrict bool
	always      []Lookup // see alwaysRead
}

// EncodeOutline returns the outline of policies, whose secret values must be Redacted.
func EncodeOutline(policies []policy.Policy) (version string, data []byte) {
	public := make([]policy.Policy, len(policies))
	for i := range policies {
		p := &policies[i]
		public[i] = policy.Policy{ // field by field, so that a new one is not published by accident
			Name: p.Name, Match: p.Match, Key: p.Key, Limits: withoutZones(p.Limits), Counts: p.Counts,
			Anchors: p.Anchors, Tiers: policy.Tiers{By: p.Tiers.By}, Exempt: p.Exempt, Cost: p.Cost,
			OnUnreachable: p.OnUnreachable, OnCut: p.OnCut, Shadow: p.Shadow, Cooldown: p.Cooldown,
			DenyStatus: p.DenyStatus, Deny: p.Deny, Prices: p.Prices,
		}
		for _, tier := range p.Tiers.Sets {
			public[i].Tiers.Sets = append(public[i].Tiers.Sets, policy.TierSet{Name: tier.Name, Limits: withoutZones(tier.Limits), Unlimited: tier.Unlimited})
		}
	}
	data, _ = json.Marshal(public) // strings and numbers cannot fail
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:8]), data
}

// withoutZones drops the time zones, which a client's machine may not know.
func withoutZones(limits []limiter.Limit) []limiter.Limit {
	limits = slices.Clone(limits)
	for i := range limits {
		limits[i].Zone = nil
	}
	return limits
}

// DecodeOutline compiles an encoded outline. It leaves out policies that only a newer version
// understands: the node still applies them, and asks for what they read.
func DecodeOutline(version string, data []byte) (*Outline, error) {
	var public []outlinePolicy
	if err := json.Unmarshal(data, &public); err != nil {
		return nil, ErrMalformed
	}
	policies := make([]policy.Policy, len(public))
	for i := range public {
		policies[i] = public[i].exact()
	}
	o := &Outline{Version: version, always: alwaysRead(policies)}
	for i := range policies {
		p := &policies[i]
		replaceSecrets(&p.Match, "", "(?s).") // any value matches
		if p.Cooldown.Covers != nil {
			replaceSecrets(p.Cooldown.Covers, "", "(?s).")
		}
		// JSON drops empty lists, and an exemption without conditions is invalid.
		p.Exempt = slices.DeleteFunc(p.Exempt, func(e policy.Exemption) bool { return reflect.ValueOf(e).IsZero() })
		for j := range p.Exempt {
			unguessable := rand.Text()
			replaceSecrets(&p.Exempt[j].Match, unguessable, unguessable)
		}
	}
	var err error
	o.Set, err = policy.NewSet(policies...)
	if err != nil {
		isUnknown := func(p policy.Policy) bool { return p.Validate() != nil }
		o.LacksStrict = slices.ContainsFunc(policies, func(p policy.Policy) bool { return policy.IsStrict(&p) && isUnknown(p) })
		o.Set, err = policy.NewSet(slices.DeleteFunc(policies, isUnknown)...)
	}
	if err != nil {
		return o, err
	}
	o.Set = o.Set.WithQuotasInMemory() // a node of release 0.7 marks only the durable ones
	return o, nil
}

func replaceSecrets(m *policy.Match, value, regex string) {
	for _, fields := range [][]policy.Field{m.Header, m.Query, m.Attribute} {
		for i := range fields {
			if fields[i].Value == Redacted {
				fields[i].Value = value
			}
		}
	}
	for _, fields := range [][]policy.RegexField{m.HeaderRegex, m.QueryRegex, m.AttributeRegex} {
		for i := range fields {
			if fields[i].Regex == Redacted {
				fields[i].Regex = regex
			}
		}
	}
}

// alwaysRead returns the fields that four or more policies match by value. A node of release 0.7 reads
// those of every request, whatever the policies' other conditions are.
func alwaysRead(policies []policy.Policy) (always []Lookup) {
	const minUses = 4
	uses := make(map[Lookup]int)
	note := func(l Lookup, value string) {
		if value != "" {
			uses[l]++
		}
	}
	for i := range policies {
		m := &policies[i].Match
		for _, f := range m.Header {
			note(Lookup{partHeader, textproto.CanonicalMIMEHeaderKey(f.Name)}, f.Value)
		}
		for _, f := range m.Query {
			note(Lookup{partQuery, f.Name}, f.Value)
			note(Lookup{partLenientQuery, f.Name}, f.Value)
		}
		for _, f := range m.Attribute {
			note(Lookup{partAttr, f.Name}, f.Value)
		}
	}
	for l, n := range uses {
		if n >= minUses {
			always = append(always, l)
		}
	}
	return always
}

// Record adds to s what the outline's policies read of r.
func (o *Outline) Record(s *Snapshot, r policy.Request) {
	r.Attributes = s
	if r.Policy == "" {
		s.Add(o.always)
	}
	var room [2]policy.Applied
	_, _ = o.Set.Apply(room[:0], &r, policy.MatchOptions{}) // the node reports what is wrong
}
