package response

import (
	"net/http"

	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/policy/denial"
)

// customDenial returns the denial that the named policy configures, or nil.
func (f *Responder) customDenial(policyName string) *denial.Response {
	return f.custom.Get(f.Policies(), compileDenials)[policyName]
}

// compileDenials returns the custom denials of set by policy name.
func compileDenials(set *policy.Set) map[string]*denial.Response {
	byPolicy := make(map[string]*denial.Response)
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
		byPolicy[policies[i].Name] = denial.Compile(d.Body, d.ContentType, headers, func(string, string, ...any) {})
	}
	return byPolicy
}
