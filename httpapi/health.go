package httpapi

import (
	"github.com/murmurate/murmurate/internal/web/problem"
	"github.com/murmurate/murmurate/internal/web/restapi"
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

func (r *Readiness) internal() restapi.Readiness {
	ready := restapi.Readiness{Ready: r.Ready, Alone: r.Alone}
	for _, c := range r.Conditions {
		ready.Conditions = append(ready.Conditions, problem.Condition(c))
	}
	return ready
}
