package policy

import (
	"errors"
	"fmt"
	"slices"

	"github.com/murmurate/murmurate/internal/httpsyntax"
	"github.com/murmurate/murmurate/limiter"
)

// A request's values choose its tier, its prices, and who is billed. The defaults are for values
// that are absent or unknown. A value that is ambiguous or unreadable is refused instead, because
// the application may still act on it, and the default may be cheaper.

const severalValues = "the request has several different values for it; send one"

// tierOf returns the plan index and name of v's tier, or 0 and "" if it has none of the
// policy's tiers. unknown is set if v names a tier that the policy lacks.
func (r *rules) tierOf(v *view) (plan int, name string, unknown bool, err error) {
	name, err = r.tierName(v)
	if plan, ok := r.tiers[name]; ok {
		return plan, name, false, nil
	}
	return 0, "", name != "", err
}

// tierName returns the tier that v asks for, which the policy need not have.
func (r *rules) tierName(v *view) (string, error) {
	for i := range r.tierBy {
		s := &r.tierBy[i]
		// The application refuses an invalid token, so its tier does not matter.
		name, _ := v.singleValue(s)
		if name == "" && s.kind == KeyJWT {
			name = r.tierInList(v, s)
		}
		if name != "" {
			return name, nil
		}
		if cause := v.whyUnreadable(s); cause != "" {
			return "", unreadableError(r.policy(), "tier", s, cause)
		}
	}
	return "", nil
}

// tierInList returns the first of the policy's tiers that a list claim contains, or "". A list
// such as groups usually has other names too, so those do not count as unknown tiers.
func (r *rules) tierInList(v *view, s *source) string {
	lists, ok := v.Attributes.(httpsyntax.ClaimLists)
	if !ok {
		return ""
	}
	first := ""
	for _, element := range lists.ClaimList(s.name) {
		name := s.normalize(element)
		position, isTier := r.tiers[name]
		if isTier && (first == "" || position < r.tiers[first]) {
			first = name
		}
	}
	return first
}

// setName returns the price set that v asks for, which p need not have. v is nil for a check
// without attributes.
func (l *priceList) setName(p *Policy, v *view) (string, error) {
	if v == nil {
		return "", nil
	}
	// Only some applications find a field such as "Model", or one in the query. Its value counts
	// only if a later source confirms it.
	var unconfirmed error
	var unconfirmedName string
	for i := range l.by {
		s := &l.by[i]
		name, tokenErr := v.singleValue(s)
		if name == "" {
			if cause := v.whyUnreadable(s); cause != "" {
				return "", unreadableError(p, "prices", s, cause)
			}
		}
		doubt := v.bodyDoubt(s).Cause
		if tokenErr != nil {
			doubt = tokenErr.Error()
		}
		switch {
		case name != "" && unconfirmedName != "" && name != unconfirmedName:
			return "", unconfirmed
		case doubt != "":
			unconfirmed = unreadableError(p, "prices", s, doubt)
			if name != "" {
				unconfirmedName = name
			}
		case name != "":
			return name, nil
		}
	}
	return "", unconfirmed
}

// isBilled reports whether customers are likely to pay for what l counts.
func isBilled(l limiter.Limit) bool { return isMoney(l) || l.Soft || l.Durable }

// hasBilledLimit reports whether the policy or one of its tiers has a limit that is billed.
func (r *rules) hasBilledLimit() bool {
	return slices.ContainsFunc(r.plans, func(plan *Plan) bool {
		return slices.ContainsFunc(plan.policy.Limits, isBilled)
	})
}

// checkBilledKey returns an error if the key of v leaves out a value that the application may
// use. Other policies count such a request under a fallback key, but there nobody would pay for it.
func (r *rules) checkBilledKey(v *view) error {
	if keyed, ok := v.Attributes.(httpsyntax.DefaultKeyed); ok && len(r.key) == 0 {
		if name := keyed.AmbiguousKeyHeader(); name != "" {
			return unreadableError(r.policy(), "key", &source{kind: KeyHeader, name: name}, severalValues)
		}
	}
	if !v.fellBack {
		return nil
	}
	for _, entry := range r.key {
		for i := range entry {
			s := &entry[i]
			if value, _ := v.singleValue(s); value != "" {
				break
			}
			if s.kind == KeyCookie {
				continue // a browser repeats a cookie that was set for two paths, and its user cannot help that
			}
			if cause := v.whyUnreadable(s); cause != "" {
				return unreadableError(r.policy(), "key", s, cause)
			}
		}
	}
	return nil
}

// whyUnreadable returns the reason why singleValue has found no value for s, or "" if the request
// simply has none.
func (v *view) whyUnreadable(s *source) string {
	switch s.kind {
	case KeyJWT:
		if _, _, err := v.claim(s.name); errors.Is(err, httpsyntax.ErrSeveralTokens) {
			return err.Error()
		}
	case KeyPath:
		if v.route != nil && v.paths().Dotted() {
			return "the path has a . or .. segment; send the resolved path"
		}
		if _, others := v.values(s); len(others) > 0 {
			return "that part of the path is empty or not UTF-8"
		}
	case KeyHeader, KeyCookie, KeyQuery, KeyBody:
		if doubt := v.bodyDoubt(s); doubt.Unreadable {
			return doubt.Cause
		}
		first, others := v.values(s)
		hasText := func(value string) bool { return s.normalize(s.trim(value)) != "" }
		if hasText(first) || slices.ContainsFunc(others, hasText) {
			return severalValues
		}
	default: // the other sources have at most one value
	}
	return ""
}

// bodyDoubt returns the doubt about s, if that is a body field.
func (v *view) bodyDoubt(s *source) httpsyntax.BodyDoubt {
	if body, ok := v.Attributes.(httpsyntax.BodyDoubts); ok && s.kind == KeyBody {
		return body.BodyDoubt(s.name)
	}
	return httpsyntax.BodyDoubt{}
}

// unreadableError returns the error for a request whose value of s cannot be used. Its field
// begins with "attributes.", for which every version of the middleware answers 400.
func unreadableError(p *Policy, purpose string, s *source, cause string) error {
	return &InputError{
		Field:      "attributes." + attributeField(s.String()),
		Detail:     fmt.Sprintf("policy %q cannot read %s, which selects its %s: %s", p.Name, s, purpose, cause),
		Unreadable: true,
		Policy:     p.Name,
		Source:     s.String(),
	}
}
