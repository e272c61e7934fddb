package httpapi

import (
	"net/http"
	"strconv"

	"github.com/murmurate/murmurate/internal/httpsyntax"
	"github.com/murmurate/murmurate/policy"
)

const (
	// denyStatus is the parameter that gives denials another status, 403.
	denyStatus = "deny_status"
	// deny5xxHeader names a 4xx status to send in place of a denial's 5xx.
	deny5xxHeader = "X-Murmurate-Deny-5xx"
)

// statusMapping holds the statuses that a gateway wants for denials. They are
// all 4xx, so a client that manages to choose one is still denied.
type statusMapping struct {
	// forbidden asks for 403, because nginx's auth_request passes on no other
	// denial. It does not cover requests that the limiter could not decide.
	forbidden bool
	// for5xx replaces a 5xx status, which Envoy's ext_authz takes for a failure
	// of the limiter and may admit. 0: it is not replaced.
	for5xx int
}

// statusMappingOf reads the mapping from the header and query of a gateway's
// request. clientQuery is the query of the request that the gateway asks about.
func statusMappingOf(h http.Header, query, clientQuery string) (m statusMapping, err error) {
	m.forbidden, err = wantsForbidden(query, clientQuery)
	if err != nil {
		return m, err
	}
	value := httpsyntax.LastHeaderValue(h, deny5xxHeader)
	if value == "" {
		return m, nil
	}
	m.for5xx, err = strconv.Atoi(value)
	if err != nil || m.for5xx < 400 || m.for5xx > 499 {
		return m, &policy.InputError{Field: deny5xxHeader, Detail: "must be an HTTP status from 400 to 499, such as 429"}
	}
	return m, nil
}

// wantsForbidden reports whether a gateway's query is deny_status=403, which asks for denials
// with status 403. Any other query is an error, unless it is empty or a copy of clientQuery.
func wantsForbidden(query, clientQuery string) (bool, error) {
	switch query {
	case denyStatus + "=403":
		return true, nil
	case "", clientQuery:
		return false, nil
	}
	return false, &policy.InputError{Field: denyStatus, Detail: "must be 403, once, or left out, and there are no other parameters; " +
		"those of the client's request belong in X-Forwarded-Uri"}
}

// replacement returns the status to send in place of status, if there is one.
func (m statusMapping) replacement(status int, undecided bool) (int, bool) {
	if m.forbidden && !undecided {
		return http.StatusForbidden, true
	}
	return m.for5xx, m.for5xx != 0 && status >= http.StatusInternalServerError
}
