package httpapi

import (
	"net/http"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/health"
	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/internal/access"
)

// summaryOf describes r in one line. Failed conditions without a Detail are consequences of
// those with one, so they are listed only if no condition has one.
func summaryOf(r Readiness) string {
	var details, names []string
	for _, c := range r.Conditions {
		switch {
		case c.OK:
		case c.Detail != "":
			details = append(details, c.Detail)
		default:
			names = append(names, "not "+c.Name)
		}
	}
	if len(details) == 0 {
		details = names
	}
	list := strings.Join(details, "; ")
	switch {
	case !r.Ready && list == "":
		return "not ready"
	case !r.Ready:
		return "not ready: " + list
	case r.Alone:
		return "alone"
	case list != "":
		return "degraded: " + list
	}
	return "ready"
}

// livez serves GET /livez.
func livez(w http.ResponseWriter, _ *http.Request) {
	writeJSON(w, struct {
		Live bool `json:"live"`
	}{true})
}

// readyz serves GET /readyz.
func (a *API) readyz(w http.ResponseWriter, r *http.Request) {
	ready := a.ready()
	if a.mayBeScoped() {
		ready.Conditions = withoutDetails(ready.Conditions)
	}
	var conditions []health.Condition
	if r.URL.Query().Has("verbose") {
		conditions = ready.Conditions
	}
	if !ready.Ready {
		p := response.NewProblem(http.StatusServiceUnavailable, summaryOf(ready))
		p.Conditions = conditions
		response.WriteProblem(w, p)
		return
	}
	writeJSON(w, struct {
		Ready      bool               `json:"ready"`
		Detail     string             `json:"detail"`
		Conditions []health.Condition `json:"conditions,omitempty"`
	}{true, summaryOf(ready), conditions})
}

// mayBeScoped reports whether the caller has a scope, or could have left out a token that has one.
func (a *API) mayBeScoped() bool {
	if a.isAnonymous() {
		return slices.ContainsFunc(a.tokens.Callers(), func(c *access.Caller) bool { return c.Scope != nil })
	}
	return a.caller.Scope != nil
}

// withoutDetails returns only the names and states of the conditions. A detail can name any team's policy or file.
func withoutDetails(conditions []health.Condition) []health.Condition {
	conditions = slices.Clone(conditions)
	for i := range conditions {
		conditions[i].Detail = ""
	}
	return conditions
}

// Readiness reports whether a node should be sent requests.
type Readiness = health.Readiness

// Condition is one check of a [Readiness].
type Condition = health.Condition
