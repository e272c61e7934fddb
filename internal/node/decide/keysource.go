package decide

import (
	"strings"

	"github.com/murmurate/murmurate/policy"
)

// keySource returns SOURCE for a key of the form SOURCE=VALUE that is no address, and otherwise "".
func keySource(key string) string {
	const maxSourceBytes = 128
	source, value, found := strings.Cut(key, "=")
	if !found || strings.Contains(value, "&") || len(source) > maxSourceBytes {
		return ""
	}
	kind, _, _ := strings.Cut(source, ":")
	switch policy.KeyKind(kind) {
	case policy.KeyHeader, policy.KeyCookie, policy.KeyQuery, policy.KeyAttr, policy.KeyJWT, policy.KeyBody, policy.KeyPath, policy.KeyHost:
		return source
	default:
		return ""
	}
}
