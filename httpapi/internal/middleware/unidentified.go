package middleware

import (
	"net/http"
	"slices"
	"sync/atomic"

	"github.com/murmurate/murmurate/httpapi/request"
	"github.com/murmurate/murmurate/policy"
)

// A sample has the first sampleFirst events, and then one in sampleEvery. That is a prime, so that the
// sample does not keep to one route if clients call several in turn.
const (
	sampleFirst = 1000
	sampleEvery = 251
)

// sample selects a small part of a stream of events. It is safe for concurrent use.
type sample struct{ events atomic.Uint64 }

// takesNext reports whether the next event is in the sample.
func (s *sample) takesNext() bool {
	n := s.events.Add(1)
	return n <= sampleFirst || n%sampleEvery == 0
}

// warnIfUnidentified warns, once, if a request has been counted by a key that tells no clients apart.
func (m *Limiter) warnIfUnidentified(check *policy.Request, a *request.Attributes, admitted bool) {
	if m.warnedOfUnidentified.Load() {
		return
	}
	warning := m.whyUnidentified(check, a, admitted)
	if warning != "" && m.warnedOfUnidentified.CompareAndSwap(false, true) {
		m.Warn(warning)
	}
}

// whyUnidentified returns the warning about a request, or "" if its counters are its client's own.
// It also returns "" for most requests once many have been examined in vain.
func (m *Limiter) whyUnidentified(check *policy.Request, a *request.Attributes, admitted bool) string {
	keyLacksAddress := request.LacksAddress(check.DefaultKey)
	if m.Inline {
		if keyLacksAddress {
			return whyNoAddress(a.Request)
		}
		return ""
	}

	set := m.policies()
	policiesLackAddress := set.Uses(policy.KeyIP) && !a.Addr().IsValid()
	if !keyLacksAddress && !policiesLackAddress && !a.LacksKey() {
		return ""
	}

	// What the request lacks does no harm if its policies count it by something else. Only a second match of
	// the policies can tell, and that costs too much for every request. Denied requests have a sample of their
	// own, so that harmless traffic does not delay the warning once clients are denied for each other.
	suspects := &m.deniedSuspects
	if admitted {
		suspects = &m.admittedSuspects
	}
	if !suspects.takesNext() {
		return ""
	}

	applied := policy.MatchAhead(nil, set, check)
	usesMiddlewareKey := func(p policy.Applied) bool {
		return !p.Exempt && len(p.Plan.Policy().Key) == 0 && p.Key == check.DefaultKey
	}
	switch {
	case request.AnyLacksAddress(applied):
		return whyNoAddress(a.Request)
	case a.LacksKey() && slices.ContainsFunc(applied, usesMiddlewareKey):
		return "a request lacks the middleware's key, so all such requests share one limit: " +
			"put the middleware after authentication, or count them by address with httpapi.FirstOf(key, httpapi.ByClientAddress(a))"
	}
	return ""
}

// whyNoAddress returns the warning about a request that was counted by an address that it lacks.
func whyNoAddress(r *http.Request) string {
	if request.OnUnixSocket(r) {
		return "requests on a Unix socket have no address, so all clients share one limit: " +
			`have the proxy send X-Forwarded-For, and if you list trusted proxies, include "127.0.0.1"`
	}
	return "a request has no IP address in RemoteAddr, so all such requests share one limit: " +
		"set RemoteAddr before the middleware runs, or count by a key that every request has"
}
