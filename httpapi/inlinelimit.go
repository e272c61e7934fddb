package httpapi

import (
	"cmp"
	"slices"

	"github.com/murmurate/murmurate/httpapi/routescope"
	"github.com/murmurate/murmurate/policy/routelimit"
)

// inlineLimit is a limit that is given as a rate, to [Limit] or to [NewLimiter].
type inlineLimit struct {
	rate   routelimit.Rate
	inline routelimit.Limit
	scope  *routescope.Scope
	warn   func(message string, attrs ...any)
}

// newInlineLimit returns the limit and its settings, or describes the first invalid argument.
func newInlineLimit(node Checker, rate string, opts []Option) (l inlineLimit, s settings, misuse string) {
	if isNil(node) {
		return l, s, nilNodeMessage
	}
	l.scope = routescope.Of(node)
	defaults := []Option{WithLogger(defaultLogger(l.scope))}
	s = newSettings(slices.Concat(defaults, opts))
	s.limit.accepted = true
	misuse = s.misuse()
	if misuse != "" {
		return l, s, misuse
	}

	var err error
	l.rate, err = s.limit.parseRate(rate)
	if err != nil {
		return l, s, err.Error()
	}
	l.inline = l.rate.Limit(cmp.Or(s.limit.name, "limit"))
	l.warn = warnerOf(node, &s)
	return l, s, ""
}
