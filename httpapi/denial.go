package httpapi

import (
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/internal/web/httptext"
	"github.com/murmurate/murmurate/internal/web/limitheader"
	"github.com/murmurate/murmurate/internal/web/problem"
	"github.com/murmurate/murmurate/internal/web/wire"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// The problem types of a denial, as draft-ietf-httpapi-ratelimit-headers
// registers them.
const (
	quotaExceeded   = "https://iana.org/assignments/http-problem-types#quota-exceeded"
	abnormalUsage   = "https://iana.org/assignments/http-problem-types#abnormal-usage-detected"
	reducedCapacity = "https://iana.org/assignments/http-problem-types#temporary-reduced-capacity"
)

// deny responds to a denied request. The rate limit headers are already set.
func (m *middleware) deny(w http.ResponseWriter, r *http.Request, d *policy.Decision, limits []limitheader.Limit) {
	if m.answerPreflight(w, r) {
		return
	}
	response := m.denier.prepare(w.Header(), r, requestLine{r.Method, r.URL.EscapedPath()}, d, limits)
	if m.denied != nil {
		m.denied.ServeHTTP(w, r)
		return
	}
	response.write(toCaller(w, r), r)
}

// refuse answers a request that does not reach the handler, although no limit denied it.
func (m *middleware) refuse(w http.ResponseWriter, r *http.Request, p *problem.Details) {
	if !m.answerPreflight(w, r) {
		refuse(toCaller(w, r), r, p)
	}
}

// refuseInput answers a request whose check failed with a policy.ErrInput. Either the client or
// the application may be at fault.
func (m *middleware) refuseInput(w http.ResponseWriter, r *http.Request, err error) {
	switch input, ok := errors.AsType[*policy.InputError](err); {
	case ok && input.Token:
		if !m.answerPreflight(w, r) {
			refuseToken(toCaller(w, r), r, input)
		}
	case ok && (input.MissingKey || input.Unreadable):
		m.refuse(w, r, problem.New(http.StatusBadRequest, input.Detail))
	case ok && strings.HasPrefix(input.Field, "attributes."):
		m.logInvalid(r.Context(), input)
		m.refuse(w, r, problem.New(http.StatusBadRequest, invalidAttributeMessage(m.denier.policies(), input)))
	case ok && input == wire.ErrTooLarge:
		m.refuse(w, r, problem.New(http.StatusRequestEntityTooLarge, "the parts of the request that rate limits depend on are too large"))
	default:
		m.reportMisuse(w, r, misuseOf(err))
	}
}

// invalidAttributeMessage returns what a client is told about an invalid attribute. The error's own
// text may quote a value that only the application knows, so it is used only for the name of a
// price set that the client has sent itself.
func invalidAttributeMessage(set *policy.Set, input *policy.InputError) string {
	inRequest := input.Field == "attributes.body" || strings.HasPrefix(input.Field, "attributes.query.")
	switch {
	case !inRequest || set == nil || !clientNamesPrices(set):
		return input.Field + " is missing or not valid for the rate limit policy"
	case strings.HasPrefix(input.Detail, "is "):
		return "a value " + input.Detail
	}
	return input.Detail
}

// clientNamesPrices reports whether some prices are selected by the body or the query, and none of
// those fall back to another kind of source. An error names the first source of Prices.By, but
// quotes the one that had a value.
func clientNamesPrices(set *policy.Set) bool {
	mayBePrivate := func(source string) bool {
		source = strings.TrimPrefix(source, "lower(")
		return !strings.HasPrefix(source, "body:") && !strings.HasPrefix(source, "query:")
	}
	found := false
	policies := set.Policies()
	for i := range policies {
		sources := strings.Split(strings.ReplaceAll(policies[i].Prices.By, " ", ""), "|")
		if mayBePrivate(sources[0]) {
			continue
		}
		if slices.ContainsFunc(sources, mayBePrivate) {
			return false
		}
		found = true
	}
	return found
}

// answerPreflight sets the CORS headers of a refusal. If they approve a
// preflight, it sends them with status 204 and reports true.
func (m *middleware) answerPreflight(w http.ResponseWriter, r *http.Request) bool {
	if !m.cors.refuse(w.Header(), r.Method, r.Header) {
		return false
	}
	w.Header()["Cache-Control"] = httptext.NoStore
	w.WriteHeader(http.StatusNoContent)
	return true
}

// problem returns the problem for a denial. A denial by a share or a failure mode is
// reported as reduced capacity, even if the client's own requests used up the share.
func (n *denier) problem(d *policy.Decision, limits []limitheader.Limit) *problem.Details {
	p := &problem.Details{Type: quotaExceeded, Title: "Quota Exceeded", Status: statusOf(d)}
	p.Violated = limitheader.Violated(limits)
	reason := "limit exceeded: "
	switch {
	case limitheader.QuotaUsedUp(limits):
		p.Title = "Plan Quota Used Up"
		p.Policy = d.Policy
		reason = "the plan's quota is used up: "
	case limitheader.CoolingDown(limits):
		p.Type = abnormalUsage
		p.Title = "Abnormal Usage Detected"
		reason = "limit exceeded, and cooling down: "
		if n.paused(d) {
			p.Type = reducedCapacity
			p.Title = "Temporarily Paused"
			reason = "requests are paused: "
		}
	}
	if d.Source >= limiter.SourceShare {
		p.Type = reducedCapacity
		p.Title = "Temporary Reduced Capacity"
		reason = "the capacity to count is reduced for now, so less is admitted: "
	}
	advice := "; waiting does not help: the request costs more than that limit can ever hold, or its key is blocked"
	wait := ""
	if seconds := limitheader.RetryAfter(limits); seconds != limitheader.NoRetry {
		advice = "; try again in "
		wait = limitheader.FormatWait(seconds)
	} else if limitheader.NeverResets(limits) {
		advice = "; waiting does not help: that limit never resets"
	}
	p.Detail = reason + strings.Join(p.Violated, ", ") + advice + wait
	return p
}

// paused reports whether a pause denies d. The result of a limit without room looks the same in
// a pause and in a cooldown, so it counts only if its policy has no cooldown.
func (n *denier) paused(d *policy.Decision) bool {
	if slices.ContainsFunc(d.Limits, func(l policy.LimitResult) bool { return l.Paused() && !l.Shadow }) {
		return true
	}
	set := n.policies()
	return set != nil && !slices.ContainsFunc(d.Limits, func(l policy.LimitResult) bool {
		if !l.Cooling || l.Shadow {
			return false
		}
		name, _, _ := strings.Cut(l.Name, "/")
		p, err := set.Policy(name)
		return err != nil || p.Cooldown.For > 0
	})
}

// misuseOf returns the message for a check that the node rejected because the middleware is
// misconfigured. The message contains nothing from the request.
func misuseOf(err error) string {
	if input, ok := errors.AsType[*policy.InputError](err); ok {
		return input.Error()
	}
	return "the node refuses the checks of this middleware as invalid"
}

// reportMisuse responds with 500 because the middleware is misconfigured, and logs the first
// occurrence. Admitting the request would silently disable the limit.
func (m *middleware) reportMisuse(w http.ResponseWriter, r *http.Request, misuse string) {
	m.misuseLogged.Do(func() {
		m.log.ErrorContext(r.Context(), "the rate limit middleware answers with 500 until its use is mended", "fault", misuse)
	})
	m.refuse(w, r, problem.New(http.StatusInternalServerError, misuse))
}
