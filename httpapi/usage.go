package httpapi

import (
	"fmt"
	"net/http"

	"github.com/murmurate/murmurate/policy"
)

// Usage reads the counters that a [Middleware] with the same node, key and options would
// charge for r, and charges nothing. The decision has the limits of r's tier and overrides.
// With [WithPolicy] it is about that policy, whatever r's path, so a handler can tell a
// client how much it has used of another route's limit.
//
// The errors are those of [Checker]; a nil node or an invalid key or option is a policy.ErrInput. If a
// policy asks for body:FIELD, r.Body is read and replaced by a reader of the same content.
func Usage(node Checker, r *http.Request, key Key, opts ...Option) (policy.Decision, error) {
	if missing(node) {
		return policy.Decision{}, fmt.Errorf("%w: %s", policy.ErrInput, nilNodeMessage)
	}
	s := newSettings(opts)
	for _, fault := range [...]string{key.check(), s.fault()} {
		if fault != "" {
			return policy.Decision{}, fmt.Errorf("%w: %s", policy.ErrInput, fault)
		}
	}
	a := &requestAttributes{request: r, address: s.address, attr: s.attr, readers: s.readers}
	peek := policy.Request{Policy: s.policy, Attributes: a, OnUnreachable: s.mode, Peek: true}
	peek.DefaultKey, peek.FormerKey = key.spellings(a)
	return node.Check(r.Context(), peek)
}
