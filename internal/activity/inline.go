package activity

import (
	"slices"
	"strings"

	"github.com/murmurate/murmurate/policy"
)

// MaxInlineNames bounds the one-line limits in a table. Callers choose their names, so they have room of
// their own, and cannot take that of the policies. A name keeps its place until its columns are empty.
const MaxInlineNames = 500

// inlineKindPrefix and an outcome make the Kind of a one-line limit's decisions, whose Key.Name is the limit's
// name. Only administrators may see those names.
const inlineKindPrefix = "inline."

// InlineKey returns the key that counts the decisions of the named one-line limit with one outcome.
func InlineKey(name, outcome string) Key {
	return Key{Kind: Kind(inlineKindPrefix + outcome), Policy: policy.InlineName, Name: name}
}

// InlineDeniedBy returns the key that counts the named one-line limit's part of the DeniedBy of policy.InlineName.
func InlineDeniedBy(name string) Key { return InlineKey(name, string(DeniedBy)) }

// IsInline reports whether k is a result of InlineKey.
func (k Key) IsInline() bool {
	outcome, found := strings.CutPrefix(string(k.Kind), inlineKindPrefix)
	return found && (slices.Contains(Outcomes[:], outcome) || outcome == string(DeniedBy))
}
