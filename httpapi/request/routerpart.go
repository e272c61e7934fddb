package request

import (
	"net/http"
	"strings"

	"github.com/murmurate/murmurate/policy"
)

// RouterPart is a part of a [Key] that a router must put into the request.
type RouterPart struct {
	// Wildcard is the name of a path value. It is empty for the pattern itself.
	Wildcard string
	// optional is set if the key has an alternative to this part.
	optional bool
}

// RouterParts returns those of k.
func (k *Key) RouterParts() []RouterPart {
	if k.kind == policy.KeyPath || k.kind == policy.KeyPattern {
		return []RouterPart{{Wildcard: k.name}}
	}
	var parts []RouterPart
	for i := range k.keys {
		for _, part := range k.keys[i].RouterParts() {
			part.optional = part.optional || k.firstOf
			parts = append(parts, part)
		}
	}
	return parts
}

// MissingFrom reports whether r lacks p because of how the program is set up.
func (p RouterPart) MissingFrom(r *http.Request) bool {
	switch {
	case p.Wildcard != "" && r.PathValue(p.Wildcard) != "":
		return false
	case p.Wildcard == "" || p.optional:
		return r.Pattern == ""
	}
	return !strings.Contains(r.Pattern, "{"+p.Wildcard) // {rest...} can match nothing
}
