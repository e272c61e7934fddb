package response

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// The problem types of a denial, as draft-ietf-httpapi-ratelimit-headers
// registers them.
const (
	QuotaExceeded   = "https://iana.org/assignments/http-problem-types#quota-exceeded"
	AbnormalUsage   = "https://iana.org/assignments/http-problem-types#abnormal-usage-detected"
	ReducedCapacity = "https://iana.org/assignments/http-problem-types#temporary-reduced-capacity"
)

// problemOf returns the problem for a denial. A denial by a share or a failure mode is
// reported as reduced capacity, even if the client's own requests used up the share.
func (f *Responder) problemOf(d *policy.Decision, limits []Limit) *Problem {
	p := &Problem{Type: QuotaExceeded, Title: "Quota Exceeded", Status: StatusOf(d)}
	p.Cause = d.Cause.String()
	p.Violated = Violated(limits)
	reason := "limit exceeded: "
	switch {
	case QuotaUsedUp(limits):
		p.Title = "Plan Quota Used Up"
		p.Policy = d.Policy
		reason = "the plan's quota is used up: "
	case CoolingDown(limits):
		p.Type = AbnormalUsage
		p.Title = "Abnormal Usage Detected"
		reason = "limit exceeded, and cooling down: "
		if f.paused(d) {
			p.Type = ReducedCapacity
			p.Title = "Temporarily Paused"
			reason = "requests are paused: "
		}
	}
	if d.Source >= limiter.SourceShare {
		p.Type = ReducedCapacity
		p.Title = "Temporary Reduced Capacity"
		reason = "the capacity to count is reduced for now, so less is admitted: "
	}
	advice := "; waiting does not help: the request costs more than that limit can ever hold, or its key is blocked"
	wait := ""
	if seconds := RetryAfter(limits); seconds != NoRetry {
		advice = "; try again in "
		wait = FormatWait(seconds)
	} else if NeverResets(limits) {
		advice = "; waiting does not help: that limit never resets"
	}
	p.Detail = reason + strings.Join(p.Violated, ", ") + advice + wait
	return p
}

// paused reports whether a pause denies d. The result of a limit without room looks the same in
// a pause and in a cooldown, so it counts only if its policy has no cooldown.
func (f *Responder) paused(d *policy.Decision) bool {
	if slices.ContainsFunc(d.Limits, func(l policy.LimitResult) bool { return l.Paused() && !l.Shadow }) {
		return true
	}
	set := f.Policies()
	return set != nil && !slices.ContainsFunc(d.Limits, func(l policy.LimitResult) bool {
		if !l.Cooling || l.Shadow {
			return false
		}
		name, _, _ := strings.Cut(l.Name, "/")
		p, err := set.Policy(name)
		return err != nil || p.Cooldown.For > 0
	})
}

// StatusOf returns the HTTP status of a decision: 200, the policy's deny status, or 503 if the
// limiter could not decide.
func StatusOf(d *policy.Decision) int {
	switch {
	case d.Allowed:
		return http.StatusOK
	case Undecided(d):
		return http.StatusServiceUnavailable
	}
	return cmp.Or(d.DenyStatus, policy.DefaultDenyStatus)
}

// Undecided reports whether d denies because the limiter could not decide and the failure mode
// is deny.
func Undecided(d *policy.Decision) bool {
	return !d.Allowed && d.Source == limiter.SourceFailClosed && d.OnUnreachable == policy.Deny
}
