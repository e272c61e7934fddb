package usage

import (
	"net/url"
	"strings"
	"unicode/utf8"

	"github.com/murmurate/murmurate/policy"
)

// keyPrefix returns what a policy puts before a value to make a key, such as "attr:customer=". It is
// empty if the policy's keys need more than a value.
func keyPrefix(set *policy.Set, policyName string) string {
	const value = "x"
	keys, _ := set.LookupKeys(policyName, value)
	for _, key := range keys {
		if strings.HasSuffix(key, "="+value) {
			return strings.TrimSuffix(key, value)
		}
	}
	return ""
}

// shortKey returns the value from which a key was built, because that is what a billing system knows.
func shortKey(key, prefix string) string {
	escaped, found := strings.CutPrefix(key, prefix)
	if prefix == "" || !found || strings.Contains(escaped, "&") {
		return key
	}
	value, err := url.PathUnescape(escaped)

	// A client must not be able to pass for another by sending its full key or its fingerprint as a value.
	meansOther := strings.HasPrefix(value, prefix) || strings.HasPrefix(value, "fp:")
	if err != nil || value == "" || meansOther || !utf8.ValidString(value) {
		return key
	}
	return value
}
