package policy

import (
	"fmt"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/internal/limits/sourcetext"
)

// MissingKey returns the first part of the key for which the request has no value, such as
// "attr:team", or "" if the key is complete. Such requests share one counter.
func (a *Applied) MissingKey() string {
	if a.missingKey == 0 {
		return ""
	}
	if entries := a.Plan.policy.Key; len(entries) > 0 {
		return entries[a.missingKey-1]
	}
	parts := strings.Split(a.Key, "&")
	if !isJoinedKey(a.Key) || len(parts) < int(a.missingKey) { // the key has been replaced, as by its fingerprint
		return "key"
	}
	source, _, _ := strings.Cut(parts[a.missingKey-1], "=")
	return clip(source)
}

// missingPart returns the first part of a joined key that has no value, counting from 1.
// It returns 0 if there is none, or if key is not a joined one.
func missingPart(key string) (n int32) {
	for part := range strings.SplitSeq(key, "&") {
		n++
		source, value, _ := strings.Cut(part, "=")
		noAddress := source == string(KeyIP) && value == unknownAddress
		if (value == "" || noAddress) && source != string(KeyGlobal) && slices.Contains(keyKinds, firstKind(part)) && isJoinedKey(key) {
			return n
		}
	}
	return 0
}

// unknownAddress is the IPKey that package httpapi gives a client without an address.
const unknownAddress = "unknown"

// missingKeyError returns the error for a request that lacks source. Clients see it. Its
// field begins with "attributes.", for which every version of the middleware answers 400.
func missingKeyError(policyName, source string) error {
	return &InputError{
		Field:      "attributes." + attributeField(source),
		Detail:     fmt.Sprintf("policy %q requires one value for %s, and the request has none or several that differ", policyName, source),
		MissingKey: true, Policy: policyName, Source: source,
	}
}

// attributeField returns the field of a check's JSON attributes that supplies the first source
// in entry. For example, "header:X-Api-Key | ip" gives "headers.X-Api-Key".
func attributeField(entry string) string {
	first, _, _ := strings.Cut(entry, "|")
	switch kind, name, _ := strings.Cut(sourcetext.Bare(first), ":"); KeyKind(kind) {
	case KeyAttr:
		return name
	case KeyHeader, KeyCookie:
		return kind + "s." + name
	case KeyQuery:
		return kind + "." + name
	case KeyJWT:
		return "headers"
	default:
		kind, _, _ = strings.Cut(kind, "/") // ip/24
		return kind
	}
}
