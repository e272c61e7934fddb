package main

import (
	"fmt"
	"slices"
	"strings"
)

// deniedCall is the last call that a policy has denied, and what it would meet now.
type deniedCall struct {
	Tier   string      `json:"tier"`
	Limits []callLimit `json:"limits"`
}

// callLimit is what a deniedCall asks of one limit.
type callLimit struct {
	Name      string `json:"name"`
	Unit      unit   `json:"unit"`
	Cost      int64  `json:"cost"`
	Capacity  int64  `json:"capacity"`
	Remaining int64  `json:"remaining"`
	Allowed   bool   `json:"allowed"`
	OverMax   bool   `json:"over_max"`
}

// callText compares the last denied call with each limit, if that adds to the verdict. s has counters.
func (s *keyStatus) callText(w *strings.Builder) {
	call := s.DeniedCall
	if call == nil {
		return
	}
	hasVerdict := len(s.Counters.DependsOn) == 0
	isPlain := !slices.ContainsFunc(call.Limits, func(l callLimit) bool { return l.Cost > 1 || l.OverMax })
	if len(call.Limits) == 0 || (hasVerdict && isPlain) {
		return
	}

	w.WriteString("the last denied call")
	if call.Tier != "" {
		w.WriteString(", in tier " + printable(call.Tier) + ",")
	}
	if slices.ContainsFunc(call.Limits, func(l callLimit) bool { return !l.Allowed }) {
		w.WriteString(" would be denied again:\n")
	} else {
		w.WriteString(" fits its limits now:\n")
	}
	for _, l := range call.Limits {
		fmt.Fprintf(w, "  %s: %s\n", printable(l.Name), l.comparison())
	}
}

// comparison says how the call's cost compares with the limit.
func (l *callLimit) comparison() string {
	left := fmt.Sprintf("%s of %s left", l.Unit.number(l.Remaining), l.Unit.format(l.Capacity))
	if l.Cost == 0 { // it is paid later, or free
		return left
	}
	costs := "it costs " + l.Unit.format(l.Cost)
	switch {
	case l.Allowed:
	case l.OverMax:
		return costs + ", and is above the max that the policy sets for one call"
	case l.Cost > l.Capacity:
		return costs + ", more than the " + l.Unit.format(l.Capacity) + " that the limit admits at once"
	}
	return costs + ", with " + left
}
