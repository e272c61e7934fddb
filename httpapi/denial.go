package httpapi

import (
	"errors"
	"net/http"
	"slices"
	"strings"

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

// shownLimits appends to buf the limits of decisions as the fields of one answer show
// them. Only those of a denial count as violated. A limit that was asked under
// several keys is shown once, as it is closest to denying.
func shownLimits(buf []limitFields, decisions ...*policy.Decision) []limitFields {
	var room [usualLimits]policy.LimitResult
	all := room[:0]
	for _, d := range decisions {
		for _, l := range d.Limits {
			l.Allowed = l.Allowed || d.Allowed
			same := slices.IndexFunc(all, func(other policy.LimitResult) bool { return other.Name == l.Name })
			switch {
			case same < 0:
				all = append(all, l)
			case policy.Closer(&l.Result, &all[same].Result):
				all[same] = l
			}
		}
	}
	return fieldsOf(buf, &policy.Decision{Limits: all})
}

// deny answers a denied request. The RateLimit fields are set already.
func (g *gate) deny(w http.ResponseWriter, r *http.Request, d *policy.Decision, limits []limitFields) {
	if g.answerPreflight(w, r) {
		return
	}
	response := g.denier.prepare(w.Header(), r, requestLine{r.Method, r.URL.EscapedPath()}, d, limits)
	if g.denied != nil {
		g.denied.ServeHTTP(w, r)
		return
	}
	response.write(toCaller(w, r), r)
}

// refuse answers a request that does not reach the handler, although no limit denied it.
func (g *gate) refuse(w http.ResponseWriter, r *http.Request, p *problem) {
	if !g.answerPreflight(w, r) {
		refuse(toCaller(w, r), r, p)
	}
}

// answerPreflight sets the CORS headers of a refusal. If they approve a
// preflight, it sends them with status 204 and reports true.
func (g *gate) answerPreflight(w http.ResponseWriter, r *http.Request) bool {
	if !g.cors.refuse(w.Header(), r.Method, r.Header) {
		return false
	}
	w.Header()["Cache-Control"] = noStore
	w.WriteHeader(http.StatusNoContent)
	return true
}

// denialOf is what the client is told. A denial for want of capacity is not
// the client's doing, though it may be its many requests that use up a share.
func denialOf(d *policy.Decision, limits []limitFields) *problem {
	p := &problem{Type: quotaExceeded, Title: "Quota Exceeded", Status: statusOf(d)}
	for i := range limits {
		if !limits[i].allowed {
			p.Violated = append(p.Violated, limits[i].name)
		}
	}
	reason := "limit exceeded: "
	switch {
	case usedUp(limits):
		p.Title, p.Policy = "Plan Quota Used Up", d.Policy
		reason = "the plan's quota is used up: "
	case slices.ContainsFunc(limits, func(l limitFields) bool { return l.cooling && !l.allowed }):
		p.Type, p.Title = abnormalUsage, "Abnormal Usage Detected"
		reason = "limit exceeded, and cooling down: "
	}
	if d.Source >= limiter.SourceShare {
		p.Type, p.Title = reducedCapacity, "Temporary Reduced Capacity"
		reason = "the capacity to count is reduced for now, so less is admitted: "
	}
	advice, wait := "; waiting does not help: the request costs more than that limit can ever hold, or its key is blocked", ""
	if seconds := retryAfter(limits); seconds != never {
		advice, wait = "; try again in ", spoken(seconds)
	}
	p.Detail = reason + strings.Join(p.Violated, ", ") + advice + wait
	return p
}

// usedUp reports whether a quota is what stands longest in the way.
func usedUp(limits []limitFields) bool {
	longest := closest(limits)
	return longest != nil && !longest.allowed && longest.plan
}

// misuseOf says what to change after the node found a check to be wrong,
// which a request cannot mend. It does not repeat what the request held.
func misuseOf(err error) string {
	if input, ok := errors.AsType[*policy.InputError](err); ok {
		return input.Error()
	}
	return "the node refuses the checks of this middleware as invalid"
}

// misused answers for a middleware that cannot decide because of how the
// program uses it, and tells the log of the first time. To let requests pass
// instead would be to lose the limit without anybody noticing.
func (g *gate) misused(w http.ResponseWriter, r *http.Request, fault string) {
	g.logged.Do(func() {
		g.log.ErrorContext(r.Context(), "the rate limit middleware answers with 500 until its use is mended", "fault", fault)
	})
	g.refuse(w, r, newProblem(http.StatusInternalServerError, fault))
}
