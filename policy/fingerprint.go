package policy

import (
	"fmt"
	"strings"

	"github.com/murmurate/murmurate/limiter"
)

// fingerprintPrefix begins the text of every [limiter.Subject].
const fingerprintPrefix = "fp:"

// CheckLookup returns an [InputError] unless key can be looked up or reset: it must be a
// valid key ([CheckKey]) or a key's fingerprint. A malformed fingerprint is rejected as a
// likely typo, although a check accepts it as a key, because clients choose their keys.
func CheckLookup(key string) error {
	if looksLikeFingerprint(key) && !isFingerprint(key) {
		return &InputError{Field: "key", Detail: fmt.Sprintf(
			"begins like a fingerprint and is none: write %s and 32 hexadecimal digits, such as %v", fingerprintPrefix, limiter.Subject{Hi: 0x0123456789abcdef, Lo: 0xfedcba9876543210})}
	}
	return CheckKey(key)
}

// isFingerprint reports whether key is a well-formed fingerprint.
func isFingerprint(key string) bool {
	_, whole := limiter.ParseSubject(key)
	return whole
}

// looksLikeFingerprint reports whether key has the prefix of a fingerprint, or is one in
// another letter case.
func looksLikeFingerprint(key string) bool {
	return strings.HasPrefix(key, fingerprintPrefix) || isFingerprint(strings.ToLower(key))
}
