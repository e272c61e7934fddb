package httpapi

import (
	"fmt"
	"net/http"

	"github.com/murmurate/murmurate/policy"
)

// Usage reads the counters that a [Middleware] with the same node, key and options would
// charge for r, and charges nothing. The decision has the limits of r's tier and overrides.
// With [WithPolicy] it reads that policy whatever r's path is, so a handler can report a
// client's usage of another route's limit.
//
// The errors are those of [Checker]. A nil node, or an invalid key or option, is a
// policy.ErrInput. If a policy asks for body:FIELD, r.Body is read and replaced by a reader of
// the same content.
func Usage(node Checker, r *http.Request, key Key, opts ...Option) (policy.Decision, error) {
	if isNil(node) {
		return policy.Decision{}, fmt.Errorf("%w: %s", policy.ErrInput, nilNodeMessage)
	}
	s := newSettings(opts)
	for _, misuse := range [...]string{key.Validate(), s.misuse()} {
		if misuse != "" {
			return policy.Decision{}, fmt.Errorf("%w: %s", policy.ErrInput, misuse)
		}
	}
	a := s.attributesOf(r)
	a.Address = s.addressFor(key)
	peek := policy.Request{Policy: s.policy, Attributes: a, OnUnreachable: s.mode, Peek: true}
	peek.DefaultKey, peek.FormerKey = key.Spellings(a)
	return node.Check(r.Context(), peek)
}
