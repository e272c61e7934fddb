package middleware

import (
	"context"
	"encoding/json"
	"errors"
	"maps"

	"github.com/murmurate/murmurate/internal/web/problem"
	"github.com/murmurate/murmurate/policy"
)

var errNoUsageReports = errors.New("httpapi: the usage is not charged, because the middleware's node has no SettleUsageSoon")

// ReportUsage is [ReportCosts] for the usage object and the model in a provider's response.
func ReportUsage(ctx context.Context, s policy.Settlement) error {
	actual := actualCosts{costs: s.Costs, model: s.Model}
	if len(s.Usage) > 0 && json.Unmarshal(s.Usage, &actual.usage) != nil {
		return problem.Invalid("usage", "must be a JSON object: give the usage field of the provider's response")
	}
	maps.DeleteFunc(actual.usage, func(_ string, value json.RawMessage) bool { return string(value) == "null" })
	return report(ctx, &actual)
}

// fromProvider reports whether a has a provider's usage object or model.
func (a *actualCosts) fromProvider() bool { return len(a.usage) > 0 || a.model != "" }

// settlement returns a as a node takes it.
func (a *actualCosts) settlement() policy.Settlement {
	s := policy.Settlement{Model: a.model, Costs: a.costs}
	if len(a.usage) > 0 {
		s.Usage, _ = json.Marshal(a.usage) // the values were decoded from JSON
	}
	return s
}
