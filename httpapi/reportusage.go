package httpapi

import (
	"context"
	"encoding/json"
	"errors"
	"maps"

	"github.com/murmurate/murmurate/internal/web/problem"
	"github.com/murmurate/murmurate/policy"
)

var errNoUsageReports = errors.New("httpapi: the usage is not charged, because the middleware's node has no SettleUsageSoon")

// backgroundUsageSettler is the part of a node that [ReportUsage] needs. *murmurate.Node and
// *client.Client implement it.
type backgroundUsageSettler interface {
	SettleUsageSoon(receipt string, s policy.Settlement)
}

// ReportUsage is [ReportCosts] for the usage object and the model in a provider's response.
//
// A streaming handler can report every event. A later object replaces the fields of an earlier one,
// except with null, so Anthropic's message_start and message_delta give the whole usage together.
// An empty or null Usage and an empty Model are ignored. A Model alone settles nothing.
//
// It also returns an error if Usage is not a JSON object. The node reads the fields after the handler
// has returned. If they are invalid, that is logged and the estimate stays charged.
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
