package request

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/internal/httpsyntax"
	"github.com/murmurate/murmurate/policy"
)

// Key selects the parts of a request by which middleware counts it. See httpapi.Key.
type Key struct {
	// A Key is a single part with a value, or is made of other keys.
	kind    policy.KeyKind
	name    string
	value   func(*http.Request) string
	address *ClientAddress // set by AddressKey

	keys    []Key
	firstOf bool // keys are alternatives

	orAddress bool // a request that lacks every part is counted by its address

	misuse string // why the Key is invalid, or ""
}

// PartKey returns a Key that has one part. value returns "" for a request that lacks it.
func PartKey(kind policy.KeyKind, name string, value func(*http.Request) string) Key {
	return Key{kind: kind, name: name, value: value}
}

// AddressKey returns a Key whose only part is the address that finder finds.
func AddressKey(finder *ClientAddress) Key {
	return Key{kind: policy.KeyIP, value: finder.Key, address: finder}
}

// JoinedKey returns a Key that has the parts of all keys. It retains the slice.
func JoinedKey(keys []Key) Key { return Key{keys: keys} }

// FirstKey returns a Key that uses the first of keys that a request has. It retains the slice.
func FirstKey(keys []Key) Key { return Key{keys: keys, firstOf: true} }

// InvalidKey returns a Key for which Validate returns misuse.
func InvalidKey(misuse string) Key { return Key{misuse: misuse} }

// FallBackToAddress makes k count a request that lacks every part by its address.
func (k *Key) FallBackToAddress() { k.orAddress = true }

// FallbackKey returns the key of a request that lacks the key of a one-line limit, which is its address.
// Browsers send CORS preflights without credentials, so those are counted apart, as under a policy.
func FallbackKey(a policy.Attributes) string {
	address := policy.KeyPart{Kind: policy.KeyIP, Value: a.IPKey()}
	if a.Method() == http.MethodOptions && a.Header(response.RequestMethod) != "" {
		return policy.JoinKey(policy.KeyPart{Kind: policy.KeyMethod, Value: "preflight"}, address)
	}
	return policy.JoinKey(address)
}

// Spellings returns the key of a request, and the spelling that the first release gave it if that
// differs.
func (k *Key) Spellings(a *Attributes) (key, former string) {
	if k.kind == policy.KeyFunc {
		value := k.value(a.Request)
		a.lacksKey = value == ""
		if a.lacksKey && k.orAddress {
			return FallbackKey(a), ""
		}
		return policy.PlainKey(value), ""
	}
	if k.address != nil && k.address == a.Address {
		return string(a.addressKey()), ""
	}
	var room [4]policy.KeyPart
	parts := k.appendParts(room[:0], a)
	a.lacksKey = !anyPresent(parts)
	if a.lacksKey && k.orAddress {
		return FallbackKey(a), ""
	}
	for i := range parts {
		if normal := normalValue(&parts[i]); normal != parts[i].Value {
			if former == "" {
				former = policy.JoinKey(parts...)
			}
			parts[i].Value = normal
		}
	}
	return policy.JoinKey(parts...), former
}

// appendParts appends the parts of a request's key.
func (k *Key) appendParts(parts []policy.KeyPart, a *Attributes) []policy.KeyPart {
	switch {
	case k.address != nil && k.address == a.Address: // policies may need the same text
		return append(parts, policy.KeyPart{Kind: k.kind, Value: a.IPKey()})
	case k.value != nil:
		value := k.value(a.Request)
		if value == "" && k.kind == policy.KeyHeader && len(a.Request.Header.Values(k.name)) > 1 {
			a.ambiguousKeyHeader = k.name
		}
		return append(parts, policy.KeyPart{Kind: k.kind, Name: k.name, Value: value})
	}
	before := len(parts)
	for i := range k.keys {
		if k.firstOf {
			parts = parts[:before]
		}
		parts = k.keys[i].appendParts(parts, a)
		if k.firstOf && allPresent(parts[before:]) {
			break
		}
	}
	return parts
}

// normalValue returns p's value in normal form, so that equivalent credentials, cookies and
// methods give the same key.
func normalValue(p *policy.KeyPart) string {
	switch {
	case p.Kind == policy.KeyHeader && httpsyntax.IsCredentialHeader(p.Name):
		return httpsyntax.NormalCredentials(p.Value)
	case p.Kind == policy.KeyCookie:
		return httpsyntax.NormalEscapes(p.Value)
	case p.Kind == policy.KeyMethod && strings.EqualFold(p.Value, http.MethodHead):
		return http.MethodGet
	case p.Kind == policy.KeyMethod:
		return strings.ToUpper(p.Value)
	}
	return p.Value
}

// allPresent reports whether every part has a value.
func allPresent(parts []policy.KeyPart) bool {
	for i := range parts {
		if parts[i].Value == "" {
			return false
		}
	}
	return true
}

// anyPresent reports whether some part has a value.
func anyPresent(parts []policy.KeyPart) bool {
	return slices.ContainsFunc(parts, func(p policy.KeyPart) bool { return p.Value != "" })
}

// Validate describes why k is invalid, or returns "".
func (k *Key) Validate() string {
	if k.misuse == "" && k.value == nil && k.keys == nil {
		return "the key is the zero Key, which says nothing of requests; make one with ByHeader, ByClientAddress, ByFunc and their like"
	}
	return k.misuse
}

// Kind returns the kind of a Key that has one part, and "" for one that is made of other keys.
func (k *Key) Kind() policy.KeyKind { return k.kind }

// Describe returns a text that tells keys with different parts apart. It is part of the names of
// counters, so it must not change.
func (k *Key) Describe() string {
	parts := make([]string, len(k.keys))
	for i := range k.keys {
		parts[i] = k.keys[i].Describe()
	}
	return string(k.kind) + ":" + k.name + "(" + strings.Join(parts, ",") + ")"
}

// ClientAddress returns the argument of the first [AddressKey] in k, or nil.
func (k *Key) ClientAddress() *ClientAddress {
	address := k.address
	for i := range k.keys {
		address = cmp.Or(address, k.keys[i].ClientAddress())
	}
	return address
}
