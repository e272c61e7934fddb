package httpapi

import (
	"github.com/murmurate/murmurate/httpapi/request"
	"github.com/murmurate/murmurate/httpapi/routescope"
	"github.com/murmurate/murmurate/internal/doctor"
)

// noteWideProxies lets `murmurate doctor` report it if one of finders trusts too wide a network.
// A node cannot see the options of its middleware in any other way. Any argument may be nil.
func noteWideProxies(node any, finders ...*request.ClientAddress) {
	var found []doctor.Finding
	for _, f := range finders {
		if f != nil {
			found = append(found, doctor.Proxies(f.Trusted())...)
		}
	}
	if len(found) > 0 && !isNil(node) {
		routescope.Of(node).WideProxies.Store(&found)
	}
}
