package httpapi

import (
	"net/http"
	"strings"

	"github.com/murmurate/murmurate/internal/web/problem"
)

// Readiness reports whether a node should be sent requests.
type Readiness struct {
	// Ready is set if the node can decide, even if it is degraded.
	Ready bool
	// Alone is set if the node serves without having found the nodes that it was told to join.
	Alone bool
	// Conditions are the checks that Ready is based on.
	Conditions []Condition
}

// Condition is one readiness check.
type Condition struct {
	// Name is short and fixed, such as "joined".
	Name string `json:"name"`
	// OK is whether it holds.
	OK bool `json:"ok"`
	// Detail optionally describes what is wrong, without repeating Name.
	Detail string `json:"detail,omitempty"`
}

// summary describes r in one line. Failed conditions without a Detail are consequences of
// those with one, so they are listed only if no condition has one.
func (r *Readiness) summary() string {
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
	var conditions []Condition
	if r.URL.Query().Has("verbose") {
		conditions = ready.Conditions
	}
	if !ready.Ready {
		p := problem.New(http.StatusServiceUnavailable, ready.summary())
		for _, c := range conditions {
			p.Conditions = append(p.Conditions, problem.Condition(c))
		}
		problem.Write(w, p)
		return
	}
	writeJSON(w, struct {
		Ready      bool        `json:"ready"`
		Detail     string      `json:"detail"`
		Conditions []Condition `json:"conditions,omitempty"`
	}{true, ready.summary(), conditions})
}
