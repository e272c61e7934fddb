package httpapi

import (
	"net/http"

	"github.com/murmurate/murmurate/httpapi/internal/jsonreader"
	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/policy"
)

// cachesDenials reports whether the caller asks for how long it may cache a denial. That is a header,
// because nodes of 0.7 refuse unknown fields.
func cachesDenials(r *http.Request) bool { return len(r.Header["X-Murmurate-Caches-Denials"]) > 0 }

var cachedDenialsNames = []string{"count", "denied_by"}

// readCachedDenials reads a client's report of the denials that it has answered from its cache.
func readCachedDenials(r *jsonreader.Reader, field string) (*policy.CachedDenials, error) {
	report := new(policy.CachedDenials)
	err := r.Object(cachedDenialsNames, func(name string) (err error) {
		if name == "count" {
			report.Count, err = r.Integer(name)
			return err
		}
		return r.Array(name, func(int) error {
			limit, err := r.Text(name)
			report.DeniedBy = append(report.DeniedBy, limit)
			return err
		})
	})
	if err == nil && len(report.DeniedBy) == 0 {
		err = response.Invalid("denied_by", "must name the limits that have denied, as the cached denial does")
	}
	if err != nil {
		return nil, response.PrefixField(field, err)
	}
	return report, report.Validate()
}
