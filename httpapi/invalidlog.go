package httpapi

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/murmurate/murmurate/policy"
)

// logInvalid tells the developer why an attribute was refused, which the response does not say.
func (m *middleware) logInvalid(ctx context.Context, input *policy.InputError) {
	skipped, due := m.invalidLogged.Due(struct{}{}, time.Now())
	if !due {
		return
	}
	reason := input.Detail
	if mayQuoteKey(m.denier.policies(), strings.TrimPrefix(input.Field, "attributes.")) {
		reason = "not logged, because the value may be a key; try the request with murmurate explain"
	}
	m.log.WarnContext(ctx, "a request got 400 because of an invalid attribute", "field", input.Field, "reason", reason, "more_since_last_line", skipped)
}

// mayQuoteKey reports whether an error about the named attribute may quote a part of a key.
func mayQuoteKey(set *policy.Set, name string) bool {
	kind, _, _ := strings.Cut(name, ".")
	if set == nil || len(set.Policies()) == 0 || slices.Contains([]string{"ip", "host", "path", "headers", "cookies", "query"}, kind) {
		return true // the middleware's own key can come from these
	}
	mentions := func(entry string) bool { return strings.Contains(entry, name) }
	return slices.ContainsFunc(set.Policies(), func(p policy.Policy) bool {
		// An error names the first source of Prices.By, but quotes the one that had a value.
		return slices.ContainsFunc(p.Key, mentions) || (mentions(p.Prices.By) && strings.Contains(p.Prices.By, "|"))
	})
}
