package httpapi

import (
	"encoding/json"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/policy"
)

var whyNames = []string{"policy", "key", "attributes"}

// keyReportJSON is the JSON form of a policy.KeyReport.
type keyReportJSON struct {
	Policies     []keyStatusJSON     `json:"policies"`
	HistorySince time.Time           `json:"history_since"`
	Missing      []missingMemberJSON `json:"missing"`
	Unread       int                 `json:"unread,omitempty"`
	Unsearched   []missingMemberJSON `json:"unsearched,omitempty"`
	Skipped      []skippedPolicyJSON `json:"skipped,omitempty"`
}

type skippedPolicyJSON struct {
	Policy string   `json:"policy"`
	Needs  []string `json:"needs"`
}

type missingMemberJSON struct {
	Member string `json:"member"`
	Reason string `json:"reason"`
}

type keyStatusJSON struct {
	Policy       string             `json:"policy"`
	Fingerprint  string             `json:"fingerprint"`
	Shared       bool               `json:"shared,omitempty"`
	Durable      bool               `json:"durable,omitempty"`
	Counters     json.RawMessage    `json:"counters,omitempty"`
	TierOfDenial bool               `json:"tier_of_denial,omitempty"`
	DeniedCall   *deniedCallJSON    `json:"denied_call,omitempty"`
	Overrides    []overrideJSON     `json:"overrides"`
	Denials      []denialSeriesJSON `json:"denials"`
	Remedies     []remedyJSON       `json:"remedies"`
}

type remedyJSON struct {
	Action string `json:"action"`
	Limit  string `json:"limit,omitempty"`
	Add    string `json:"add,omitempty"`
	Rate   string `json:"rate,omitempty"`
	Burst  string `json:"burst,omitempty"`
}

type deniedCallJSON struct {
	At     time.Time       `json:"at"`
	Tier   string          `json:"tier,omitempty"`
	Limits []callLimitJSON `json:"limits"`
}

type callLimitJSON struct {
	Name      string `json:"name"`
	Unit      string `json:"unit"`
	Cost      int64  `json:"cost"`
	Capacity  int64  `json:"capacity"`
	Remaining int64  `json:"remaining"`
	Allowed   bool   `json:"allowed"`
	OverMax   bool   `json:"over_max,omitempty"`
}

type denialSeriesJSON struct {
	First  time.Time `json:"first"`
	Last   time.Time `json:"last"`
	Count  int64     `json:"count"`
	Limit  string    `json:"limit"`
	Reason string    `json:"reason"`
	Source string    `json:"source"`
	Cause  string    `json:"cause,omitempty"`
	Shadow bool      `json:"shadow"`
}

// why serves POST /v1/why. The node is a whyNode.
func (a *API) why(w http.ResponseWriter, r *http.Request) {
	buf := getBuffers()
	defer buf.release()
	t, ok := decodeBody(buf, w, r, func(body []byte) (targetRequest, error) { return a.decodeSelection(body, whyNames, false) })
	if !ok {
		return
	}
	report, err := a.node.Why(r.Context(), t.Target)
	if writeIfInputError(w, err) {
		return
	}
	if err != nil {
		response.WriteProblem(w, response.NewProblem(http.StatusServiceUnavailable, "the key cannot be looked up at this node: "+err.Error()))
		return
	}

	response := keyReportJSON{
		Policies: []keyStatusJSON{}, HistorySince: inMillis(report.HistorySince), Missing: []missingMemberJSON{}, Unread: report.Unread,
	}
	for i := range report.Policies {
		response.Policies = append(response.Policies, a.newKeyStatusJSON(&report.Policies[i]))
	}
	for _, m := range report.Missing {
		response.Missing = append(response.Missing, missingMemberJSON(m))
	}
	for _, m := range report.Unsearched {
		response.Unsearched = append(response.Unsearched, missingMemberJSON(m))
	}
	for _, p := range report.Skipped {
		response.Skipped = append(response.Skipped, skippedPolicyJSON(p))
	}
	writeJSON(w, response)
}

func (a *API) newKeyStatusJSON(s *policy.KeyStatus) keyStatusJSON {
	out := keyStatusJSON{
		Policy: s.Policy, Fingerprint: s.Fingerprint.String(), Shared: s.Shared, Overrides: []overrideJSON{}, Denials: []denialSeriesJSON{},
		Remedies: []remedyJSON{}, TierOfDenial: s.TierOfDenial,
	}
	for _, r := range s.Remedies {
		out.Remedies = append(out.Remedies, remedyJSON(r))
	}
	if c := s.Counters; c != nil {
		out.Counters = appendKey(nil, &c.Decision, a.peekFields(s.Policy, c))
		out.Durable = slices.ContainsFunc(c.Decision.Limits, func(l policy.LimitResult) bool {
			limit, _ := l.Definition()
			return limit.Durable
		})
	}
	if s.DeniedCall != nil {
		out.DeniedCall = newDeniedCallJSON(s.DeniedCall)
	}

	set := a.policiesFor(s.Policy)
	for i := range s.Overrides {
		out.Overrides = append(out.Overrides, newOverrideJSON(&s.Overrides[i], set))
	}
	if s.Configured != nil {
		o := newOverrideJSON(&policy.RuntimeOverride{Policy: s.Policy, Subject: s.Fingerprint, Override: *s.Configured}, set)
		o.Network = networkSize(s.Configured.CIDR)
		o.Configured = true
		out.Overrides = append(out.Overrides, o)
	}

	for _, d := range s.Denials {
		out.Denials = append(out.Denials, denialSeriesJSON{
			First: inMillis(d.First), Last: inMillis(d.Last), Count: d.Count, Limit: d.Limit, Reason: d.Reason,
			Source: d.Source.String(), Cause: d.Cause.String(), Shadow: d.Shadow,
		})
	}
	return out
}

func newDeniedCallJSON(call *policy.DeniedCall) *deniedCallJSON {
	out := &deniedCallJSON{At: inMillis(call.At), Tier: call.Tier, Limits: []callLimitJSON{}}
	for i := range call.Limits {
		l := &call.Limits[i]
		all, speaksForCascade := l.Combined()
		if !speaksForCascade {
			continue // the limit that spills to it includes what it has left
		}
		spare := all.Remaining - l.Remaining
		out.Limits = append(out.Limits, callLimitJSON{
			Name: l.Name, Unit: l.UnitLabel(), Cost: l.Cost, Capacity: l.Capacity + spare, Remaining: all.Remaining,
			Allowed: l.Allowed, OverMax: l.OverMax,
		})
	}
	return out
}

// networkSize returns a text such as "ipv4/8", or "" if cidr is empty.
func networkSize(cidr string) string {
	network, err := policy.ParseAddressRange(cidr)
	switch {
	case err != nil:
		return ""
	case network.Addr().Is4():
		return "ipv4/" + strconv.Itoa(network.Bits())
	}
	return "ipv6/" + strconv.Itoa(network.Bits())
}

func inMillis(t time.Time) time.Time { return t.UTC().Truncate(time.Millisecond) }
