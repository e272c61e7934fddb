package httpapi

import (
	"net/http"
	"sync/atomic"

	"github.com/murmurate/murmurate/internal/web/denial"
	"github.com/murmurate/murmurate/policy"
)

// customDenials caches the compiled denials of the policies in force. It is
// safe for concurrent use.
type customDenials struct {
	policies func() *policy.Set
	compiled atomic.Pointer[compiledDenials]
}

type compiledDenials struct {
	set      *policy.Set
	byPolicy map[string]*denial.Response
}

// of returns the denial that the named policy configures, or nil.
func (c *customDenials) of(policyName string) *denial.Response {
	set, compiled := c.policies(), c.compiled.Load()
	if compiled == nil || compiled.set != set {
		compiled = compileDenials(set)
		c.compiled.Store(compiled)
	}
	return compiled.byPolicy[policyName]
}

func compileDenials(set *policy.Set) *compiledDenials {
	compiled := &compiledDenials{set: set, byPolicy: make(map[string]*denial.Response)}
	policies := set.Policies()
	for i := range policies {
		d := &policies[i].Deny
		if d.Body == "" && d.ContentType == "" && len(d.Headers) == 0 {
			continue
		}
		headers := make([]denial.Header, len(d.Headers))
		for j, h := range d.Headers {
			headers[j] = denial.Header{Name: http.CanonicalHeaderKey(h.Name), Value: h.Value}
		}
		// policy.NewSet has rejected every denial with an error.
		compiled.byPolicy[policies[i].Name] = denial.Compile(d.Body, d.ContentType, headers, func(string, string, ...any) {})
	}
	return compiled
}
