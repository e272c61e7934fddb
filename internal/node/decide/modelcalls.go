package decide

import (
	"fmt"
	"strings"

	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/policy/tokenusage"
)

// maxModelBytes is the longest model name in a settlement.
const maxModelBytes = 2048

// modelCalls holds the usage objects and models of one settlement.
type modelCalls struct {
	// usage and model replace the estimates of the check. usage is nil if the settlement has no usage object.
	usage tokenusage.Usage
	model string
	// added holds the further calls, which have no estimates.
	added []tokenusage.Call
	// onlyAdded is set if every usage object is in added. usage then has a 0 for each kind that they report.
	onlyAdded bool
	unread    []string // see tokenusage.Report
}

// readModelCalls reads the usage objects and models of a. The error is a policy.ErrInput.
func readModelCalls(a Actual) (modelCalls, error) {
	var m modelCalls
	if len(a.calls) > tokenusage.MaxCalls {
		return m, &policy.InputError{Field: "calls", Detail: fmt.Sprintf("must have at most %d entries, got %d", tokenusage.MaxCalls, len(a.calls))}
	}
	first, err := m.read("", policy.ModelCall{Usage: a.usage, Model: a.model})
	if err != nil {
		return m, err
	}
	m.usage = first.Usage
	m.model = first.Model

	for i, given := range a.calls {
		prefix := fmt.Sprintf("calls[%d].", i)
		call, err := m.read(prefix, given)
		if err != nil {
			return m, err
		}
		if call.Usage == nil {
			return m, &policy.InputError{Field: prefix + "usage", Detail: "is required: the usage object of the provider's response"}
		}
		m.added = append(m.added, call)
	}

	m.onlyAdded = m.usage == nil && len(m.added) > 0
	if m.onlyAdded {
		m.usage = make(tokenusage.Usage)
		for _, call := range m.added {
			for kind := range call.Usage {
				m.usage[kind] = 0
			}
		}
	}
	return m, nil
}

// read returns one call, and adds the work that other models have done for it to m. Errors put prefix
// before the call's fields.
func (m *modelCalls) read(prefix string, given policy.ModelCall) (tokenusage.Call, error) {
	report, invalid := tokenusage.Parse(prefix+"usage", given.Usage)
	if invalid != nil {
		return tokenusage.Call{}, &policy.InputError{Field: invalid.Field, Detail: invalid.Detail}
	}
	longest := len(given.Model)
	for _, other := range report.Others {
		longest = max(longest, len(other.Model))
	}
	if longest > maxModelBytes {
		return tokenusage.Call{}, &policy.InputError{Field: prefix + "model", Detail: fmt.Sprintf("must be at most %d bytes, got %d", maxModelBytes, longest)}
	}

	m.added = append(m.added, report.Others...)
	m.unread = append(m.unread, report.Unread...)
	return tokenusage.Call{Model: strings.TrimSpace(given.Model), Usage: report.Usage}, nil
}
