package usage

import (
	"net/url"
	"strings"
	"unicode/utf8"

	"github.com/murmurate/murmurate/policy"
)

const addressPrefix = string(policy.KeyIP) + "="

// keyForm is how a policy makes a key of a value.
type keyForm struct {
	set    *policy.Set
	policy string
	// prefix is what it puts before the value, such as "attr:customer=". It is empty if its keys need more than a value.
	prefix string
}

func keyFormOf(set *policy.Set, policyName string) keyForm {
	const value = "x"
	form := keyForm{set: set, policy: policyName}
	keys, _ := set.LookupKeys(policyName, value)
	for _, key := range keys {
		if strings.HasSuffix(key, "="+value) {
			form.prefix = strings.TrimSuffix(key, value)
			break
		}
	}
	return form
}

// listed returns a key as a row shows it.
func (f keyForm) listed(key string) string {
	value := shortKey(key, f.prefix)

	// Under "header:X | ip", a client must not be able to pass for an address by sending it as the header.
	mayBeAddress := value != key && strings.ContainsAny(value, ".:")
	if mayBeAddress && f.prefix != addressPrefix {
		counted := f.set.CountedKey(f.policy, value, policy.AddressBits{})
		if strings.HasPrefix(counted, addressPrefix) {
			return key
		}
	}
	return value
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
