package httpapi

import (
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/internal/activity/topkeys"
	"github.com/murmurate/murmurate/policy"
)

const topPath = "/v1/top"

// top serves GET /v1/top.
func (a *API) top(w http.ResponseWriter, r *http.Request) {
	q, err := topQuery(r.URL.Query())
	if err != nil {
		response.WriteProblem(w, response.ProblemOf(err))
		return
	}
	if q.Policy != "" && writeIfInputError(w, a.caller.Scope.Check(q.Policy)) {
		return
	}
	var unknown error
	if q.Policy != "" && q.Policy != policy.InlineName && !policy.IsInline(q.Policy) && !policy.IsListenerLabel(q.Policy) {
		unknown = a.policiesFor(q.Policy).lacks(q.Policy)
	}
	report := a.topKeys(r.Context(), q)
	if unknown != nil && len(report.Busiest.Keys) == 0 { // a removed policy may still have counts
		response.WriteProblem(w, response.ProblemOf(unknown))
		return
	}
	writeJSON(w, report)
}

// topQuery reads the parameters. An empty one counts as left out.
func topQuery(values url.Values) (topkeys.Query, error) {
	q := topkeys.Query{Policy: values.Get("policy"), Limit: topkeys.DefaultLimit, Window: topkeys.DefaultWindow}
	for _, name := range queryParameters[topPath] {
		if len(values[name]) > 1 {
			return q, response.Invalid(name, "must be given at most once")
		}
	}
	if q.Policy != "" && !policy.ValidName(strings.TrimPrefix(q.Policy, policy.InlinePrefix)) && !policy.IsListenerLabel(q.Policy) {
		return q, response.Invalid("policy", policy.NameRule+", or inline:NAME, redis:counter, redis:script, redis:throttle or envoy:DOMAIN")
	}
	if text := values.Get("limit"); text != "" {
		var err error
		q.Limit, err = strconv.Atoi(text)
		if err != nil || q.Limit < 1 || q.Limit > topkeys.MaxLimit {
			return q, response.Invalid("limit", "must be a whole number from 1 to "+strconv.Itoa(topkeys.MaxLimit))
		}
	}
	if text := values.Get("window"); text != "" {
		period, err := policy.ParsePeriod(text)
		q.Window = period.Length
		if err != nil || q.Window < topkeys.MinWindow || q.Window > topkeys.MaxWindow {
			return q, response.Invalid("window", "must be a duration from 1m to 1h, such as 15m")
		}
	}
	return q, nil
}
