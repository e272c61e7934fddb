package httpapi

import (
	"cmp"
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/internal/access"
	"github.com/murmurate/murmurate/internal/base/plaintext"
	"github.com/murmurate/murmurate/internal/httpsyntax"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// keyPath matches a key that contains slashes. The mux unescapes %2F, and pathPolicyAndKey
// refuses unescaped slashes.
const keyPath = "/v1/keys/{policy}/{key...}"

// tierQuery is the parameter that selects a tier of the policy.
const tierQuery = "tier"

// pathPolicyAndKey returns the policy and key in the path of r, as decodeTarget would read them.
func pathPolicyAndKey(r *http.Request) (policyName, key string, err error) {
	if strings.Count(r.URL.EscapedPath(), "/") > strings.Count(keyPath, "/") {
		return "", "", response.Invalid("key", "must have its slashes escaped as %2F")
	}
	return r.PathValue("policy"), plaintext.PastedKey(r.PathValue("key")), nil
}

// peekKey serves GET /v1/keys/{policy}/{key}. The status is 200 even if the key has no units
// left.
func (a *API) peekKey(w http.ResponseWriter, r *http.Request) {
	name, key, err := pathPolicyAndKey(r)
	if err != nil {
		response.WriteProblem(w, response.ProblemOf(err))
		return
	}
	t := a.keyTarget(name, key)
	t.Tier, err = tierOf(r)
	if err != nil {
		response.WriteProblem(w, response.ProblemOf(err))
		return
	}
	a.peek(w, r, &t)
}

// peekTarget serves POST /v1/peek.
func (a *API) peekTarget(w http.ResponseWriter, r *http.Request) {
	if t, ok := a.readTarget(w, r, peekNames); ok {
		a.peek(w, r, &t.Target)
	}
}

// peek answers with the counters of t. The decision's source shows if their owner failed.
func (a *API) peek(w http.ResponseWriter, r *http.Request, t *policy.Target) {
	c, err := a.node.PeekTarget(r.Context(), *t)
	if writeIfInputError(w, err) {
		return
	}
	a.writeKey(w, &c.Decision, a.peekFields(t.Policy, &c))
}

// peekFields returns the JSON fields that a peek has besides its decision.
func (a *API) peekFields(policyName string, c *policy.Counters) []byte {
	fields := append(a.foundFields(c), a.tierFields(policyName, c.Tier)...)
	return a.appendDependencies(fields, policyName, c)
}

// appendDependencies appends the "depends_on" and "in_use" fields. For a policy with tiers it
// also appends an empty "depends_on", because the command takes a missing field to mean that the
// tier is not known.
func (a *API) appendDependencies(b []byte, policyName string, c *policy.Counters) []byte {
	if len(c.DependsOn) == 0 {
		if p, err := a.policiesFor(policyName).Policy(policyName); err == nil && len(p.Tiers.Sets) > 0 {
			b = append(b, `,"depends_on":[]`...)
		}
		return b
	}
	b = append(appendList(b, `,"depends_on":`, c.DependsOn), `,"in_use":[`...)
	now := time.Now()
	for i := range c.InUse {
		if i > 0 {
			b = append(b, ',')
		}
		l := &c.InUse[i]
		b = appendCounter(b, &l.LimitResult, now)
		b = appendList(b[:len(b)-1], `,"tiers":`, l.Tiers)
		if l.CountFrom != "" {
			b = httpsyntax.AppendString(b, `,"count_from":`, l.CountFrom)
		}
		if l.Override {
			b = append(b, `,"override":true`...)
		}
		b = append(b, '}')
	}
	return append(b, ']')
}

// appendList appends a list, unless it is empty.
func appendList[T string | int | policy.ClearedUsage](b []byte, label string, list []T) []byte {
	if len(list) == 0 {
		return b
	}
	encoded, _ := json.Marshal(list) // strings and numbers cannot fail
	return append(append(b, label...), encoded...)
}

// foundFields returns the JSON fields that report whether counters exist, if that is known,
// and why there may be none.
func (a *API) foundFields(c *policy.Counters) (b []byte) {
	if source := c.Decision.Source; source.Whole() || source == limiter.SourceNone {
		b = strconv.AppendBool(append(b, `,"found":`...), !c.NotFound)
	}
	if c.Hint != "" {
		b = httpsyntax.AppendString(b, `,"hint":`, c.Hint)
	}
	return appendList(b, `,"needs":`, c.Needs)
}

// tierOf returns the tier in r's query, or "".
func tierOf(r *http.Request) (string, error) {
	switch values, given := r.URL.Query()[tierQuery]; {
	case !given:
		return "", nil
	case len(values) == 1 && values[0] != "":
		return values[0], nil
	}
	return "", response.Invalid(tierQuery, "must be the name of a tier, once, or "+policy.NoTier+" for none, or left out")
}

// tierFields returns the JSON field for the key's tier or, if that is unknown, for the
// policy's tiers.
func (a *API) tierFields(policyName, tier string) []byte {
	if tier != "" {
		return httpsyntax.AppendString(nil, `,"tier":`, tier)
	}
	p, err := a.policiesFor(policyName).Policy(policyName)
	if err != nil {
		return nil
	}
	return appendList(nil, `,"tiers":`, p.TierNames())
}

// resetKey serves DELETE /v1/keys/{policy}/{key}.
func (a *API) resetKey(w http.ResponseWriter, r *http.Request) {
	name, key, err := pathPolicyAndKey(r)
	if err != nil {
		response.WriteProblem(w, response.ProblemOf(err))
		return
	}
	if r.URL.Query().Has(tierQuery) {
		response.WriteProblem(w, response.ProblemOf(response.Invalid(tierQuery, "is of GET only: a reset clears the counters of every tier")))
		return
	}
	a.reset(w, r, new(a.keyTarget(name, key)))
}

// resetTarget serves POST /v1/reset.
func (a *API) resetTarget(w http.ResponseWriter, r *http.Request) {
	if fromGoClient(r) {
		a.resetLimiter(w, r)
		return
	}
	switch t, ok := a.readTarget(w, r, resetNames); {
	case !ok:
	case t.all:
		a.resetPolicy(w, r, t.Policy)
	default:
		a.reset(w, r, &t.Target)
	}
}

// reset clears the counters of t, and answers with them.
func (a *API) reset(w http.ResponseWriter, r *http.Request, t *policy.Target) {
	old := a.usageBeforeReset(r, t)
	t.KeepUsage = a.refusal(r, access.Manage) != nil
	c, err := a.node.ResetTarget(r.Context(), *t)
	if writeIfInputError(w, err) {
		return
	}
	if errors.Is(err, policy.ErrDeletesUsage) {
		response.WriteProblem(w, response.NewProblem(http.StatusForbidden, "this needs an admin token, because "+err.Error()))
		return
	}
	a.auditReset(r, t, old, &c, err)
	if err != nil {
		response.WriteProblem(w, response.NewProblem(http.StatusServiceUnavailable, "the reset is not confirmed; repeat it after fixing the cause: "+err.Error()))
		return
	}
	fields := appendList(a.foundFields(&c), `,"kept":`, c.Kept)
	a.writeKey(w, &c.Decision, appendList(fields, `,"cleared":`, c.Cleared))
}

// resetPolicy clears all counters of a policy. The node is a CounterAdmin.
func (a *API) resetPolicy(w http.ResponseWriter, r *http.Request, name string) {
	if !a.permit(w, r, access.Manage) || a.refuseAbandoned(w, r) {
		return
	}
	switch err := a.node.ResetPolicy(name); {
	case writeIfInputError(w, err):
	case err != nil:
		a.audit(r, slog.LevelWarn, "policy not reset", "policy", name, "error", err)
		status := http.StatusServiceUnavailable
		if errors.Is(err, policy.ErrProtected) {
			status = http.StatusConflict
		}
		response.WriteProblem(w, response.NewProblem(status, "the policy was not reset: "+err.Error()))
	default:
		a.audit(r, slog.LevelInfo, "policy reset", "policy", name)
		writeJSON(w, struct {
			Policy string `json:"policy"`
			All    bool   `json:"all"`
		}{name, true})
	}
}

// writeKey responds with d, the state of its counters, and the JSON fields in others.
func (a *API) writeKey(w http.ResponseWriter, d *policy.Decision, others []byte) {
	status := http.StatusOK
	if response.Uncounted(d.Source) { // no counter was read
		status = http.StatusServiceUnavailable
	}
	buf := getBuffers()
	defer buf.release()
	a.writeDecisionHead(w, d, status)
	buf.response = append(appendKey(buf.response, d, others), '\n')
	_, _ = w.Write(buf.response) // fails only if the client has gone
}

// appendKey appends the JSON object that writeKey responds with.
func appendKey(b []byte, d *policy.Decision, others []byte) []byte {
	now := time.Now()
	b = appendDecisionWith(b, d, true, func(b []byte, l *policy.LimitResult) []byte { return appendCounter(b, l, now) })
	return append(append(b[:len(b)-1], others...), '}')
}

// appendCounter is like appendLimit, and adds the algorithm, the units used and, for a window,
// when it ends.
func appendCounter(b []byte, l *policy.LimitResult, now time.Time) []byte {
	b = appendLimit(b, l)
	b = httpsyntax.AppendString(b[:len(b)-1], `,"algorithm":`, l.Algorithm.String())
	if used, ok := l.Used(); ok {
		b = httpsyntax.AppendInt(b, `,"used":`, used)
		if at, ok := l.Resets(now); ok {
			b = httpsyntax.AppendString(b, `,"resets_at":`, formatReset(at, l.Zone))
		}
	}
	return append(b, '}')
}

// formatReset formats the end of a window. It rounds to a second, because calendar windows end
// on whole seconds and the owner's latency is far shorter.
func formatReset(at time.Time, zone *time.Location) string {
	return at.Round(time.Second).In(cmp.Or(zone, time.UTC)).Format(time.RFC3339)
}
