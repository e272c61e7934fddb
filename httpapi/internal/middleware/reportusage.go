package middleware

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/policy/tokenusage"
)

var (
	errNoUsageReports = errors.New("httpapi: the usage is not charged, because the middleware's node has no SettleUsageSoon")
	errTooManyCalls   = fmt.Errorf("httpapi: the usage is not charged, because a request can add at most %d calls", tokenusage.MaxCalls)
	errNotUsage       = response.Invalid("usage", "must be a JSON object: give the usage field of the provider's response")
)

// ReportUsage is [ReportCosts] for the usage object and the model in a provider's response.
func ReportUsage(ctx context.Context, s policy.Settlement) error {
	fields, invalid := tokenusage.Decode("usage", s.Usage)
	if invalid != nil {
		return errNotUsage
	}
	actual := actualCosts{costs: s.Costs, model: s.Model, partial: s.Partial, marks: s.Partial}
	actual.usage = actual.usage.With(fields) // without the nulls

	for _, call := range s.Calls {
		// The node would refuse the other calls along with this one.
		if fields, _ := tokenusage.Decode("usage", call.Usage); len(fields) == 0 {
			return errNotUsage
		}
		call.Usage = bytes.Clone(call.Usage)
		actual.calls = append(actual.calls, call)
	}
	return report(ctx, &actual)
}
