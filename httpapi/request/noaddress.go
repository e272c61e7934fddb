package request

import (
	"slices"
	"strings"

	"github.com/murmurate/murmurate/policy"
)

// LacksAddress reports whether a part of key should be the client's address, but the request had none.
func LacksAddress(key string) bool {
	const unknown = "=" + UnknownKey
	if !strings.Contains(key, unknown) {
		return false
	}
	for part := range strings.SplitSeq(key, "&") {
		source, isUnknown := strings.CutSuffix(part, unknown)
		kind, _, _ := strings.Cut(source, ":")
		if isUnknown && policy.KeyKind(kind) == policy.KeyIP {
			return true
		}
	}
	return false
}

// AnyLacksAddress reports whether [LacksAddress] holds for the key of one of the policies.
func AnyLacksAddress(applied []policy.Applied) bool {
	return slices.ContainsFunc(applied, func(a policy.Applied) bool { return LacksAddress(a.Key) })
}
