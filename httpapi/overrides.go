package httpapi

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/internal/httpsyntax"
	"github.com/murmurate/murmurate/internal/resources"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

const (
	overridesPath = "/v1/overrides"
	// overridePath must have as many slashes as keyPath; see pathPolicyAndKey.
	overridePath = overridesPath + "/{policy}/{key...}"
	// maxExpiry is the longest lifetime of an override that expires.
	maxExpiry = limiter.MaxPeriod
)

// overrideJSON is the JSON form of a policy.RuntimeOverride.
type overrideJSON struct {
	Policy      string            `json:"policy"`
	Fingerprint string            `json:"fingerprint"`
	Key         string            `json:"key,omitempty"` // only in lists
	Network     string            `json:"network,omitempty"`
	Limits      policy.LimitSpecs `json:"limits,omitempty"`
	Changes     policy.LimitSpecs `json:"changes,omitempty"` // not among Limits, where clients of 0.7 need a rate
	Unlimited   bool              `json:"unlimited"`
	Blocked     bool              `json:"blocked"`
	InForce     bool              `json:"in_force"`
	ExpiresInMS int64             `json:"expires_in_ms,omitempty"` // 0: never
	SetOn       string            `json:"set_on"`
	CreatedAt   time.Time         `json:"created_at,omitzero"`
	Note        string            `json:"note,omitempty"`
	Layer       bool              `json:"layer,omitempty"`
	Beneath     *overrideJSON     `json:"beneath,omitempty"`
	Configured  bool              `json:"configured,omitempty"` // only in the response of /v1/why
	// InForceUnknown is set if the override may be in force at members whose policies could not be read.
	InForceUnknown bool `json:"in_force_unknown,omitempty"`
	// IdleMS and Abandoned describe the checks of a one-line limit. They appear only in lists.
	IdleMS    *int64 `json:"idle_ms,omitempty"`
	Abandoned bool   `json:"abandoned,omitempty"`
	// Replaced appears only in the response that sets the override.
	Replaced []overrideJSON `json:"replaced,omitempty"`
	Warnings []string       `json:"warnings,omitempty"`
}

// newOverrideJSON converts o for a response.
func newOverrideJSON(o *policy.RuntimeOverride, set knownPolicies) overrideJSON {
	out := overrideJSON{
		Policy:      o.Policy,
		Fingerprint: o.Subject.String(),
		Network:     o.Network,
		Limits:      overrideSpecs(&o.Override),
		Changes:     changeSpecs(&o.Override),
		Unlimited:   o.Override.Unlimited,
		Blocked:     o.Override.Blocked,
		InForce:     inForce(o, set.Set),
		ExpiresInMS: httpsyntax.Ceil(o.Expires, time.Millisecond),
		SetOn:       o.Node,
		CreatedAt:   o.Created.UTC().Truncate(time.Second),
		Note:        o.Override.Note,
		Layer:       o.Override.Layer,
	}
	out.InForceUnknown = !out.InForce && len(set.unread) > 0
	if o.Beneath != nil {
		out.Beneath = new(newOverrideJSON(o.Beneath, set))
	}
	for i := range o.Replaced {
		out.Replaced = append(out.Replaced, newOverrideJSON(&o.Replaced[i], set))
	}
	return out
}

// overrideSpecs returns the limits of o. One that denies even in a soft tier shows soft: false.
func overrideSpecs(o *policy.Override) policy.LimitSpecs {
	specs := specsOf(o.Limits)
	for i, l := range o.Limits {
		if l.Algorithm.Windowed() && slices.Contains(o.Explicit[l.Name], "soft") {
			specs[i].Soft = new(l.Soft)
		}
	}
	return specs
}

// changeSpecs returns the changes of o as a request writes them.
func changeSpecs(o *policy.Override) (specs policy.LimitSpecs) {
	for i := range o.Changes {
		specs = append(specs, o.Changes[i].Spec())
	}
	return specs
}

// inForce reports whether o has an effect: its policy exists and, if o sets limits, the policy
// has one of them in the same currency.
func inForce(o *policy.RuntimeOverride, set *policy.Set) bool {
	if policy.IsInline(o.Policy) {
		return true // any check may declare it
	}
	p, err := set.Policy(o.Policy)
	if err != nil {
		return false
	}
	changes := slices.ContainsFunc(o.Override.Changes, func(c policy.LimitChange) bool { return p.ChangeApplies(&c) })
	return o.Override.Unlimited || o.Override.Blocked || changes || slices.ContainsFunc(o.Override.Limits, func(l limiter.Limit) bool {
		own := p.LimitNamed(l.Name)
		return own != nil && ((own.Unit != limiter.Money && l.Unit != limiter.Money) || own.UnitLabel() == l.UnitLabel())
	})
}

// listOverrides serves GET /v1/overrides.
func (a *API) listOverrides(w http.ResponseWriter, r *http.Request) {
	name := r.URL.Query().Get("policy")
	all := a.overridesOfPolicy(r.Context(), name)
	set := a.policiesFor(name)
	if name != "" && !policy.IsInline(name) && len(all) == 0 { // a removed policy may still have overrides
		if err := set.lacks(name); err != nil {
			response.WriteProblem(w, response.ProblemOf(err))
			return
		}
	}
	silences := a.silencesOf(r.Context(), all)
	writeJSONList(w, "overrides", len(all), func(i int) *overrideJSON {
		shown := newOverrideJSON(&all[i], set)
		shown.Key = all[i].Key
		if s, found := silences[shown.Policy]; found {
			shown.addSilence(s)
		}
		return &shown
	})
}

// overridesOfPolicy returns the overrides of the named policy, or of all policies if name is empty.
func (a *API) overridesOfPolicy(ctx context.Context, name string) []policy.RuntimeOverride {
	wanted := func(policyName string) bool { return name == "" || policyName == name }
	return a.overrides.ListOverrides(ctx, wanted)
}

// overrideHandler serves a call about the override of one target.
type overrideHandler func(w http.ResponseWriter, r *http.Request, t *policy.Target)

// byPath returns a handler that calls next with the target in the request's path.
func (a *API) byPath(next overrideHandler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		name, key, err := pathPolicyAndKey(r)
		if err == nil {
			err = policy.CheckLookup(key)
		}
		if !writeIfInputError(w, err) {
			next(w, r, new(a.keyTarget(name, key)))
		}
	}
}

// byBody returns a handler that calls next with the target in the request's body.
func (a *API) byBody(next overrideHandler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if t, ok := a.readTarget(w, r, overrideTargetNames); ok {
			next(w, r, &t.Target)
		}
	}
}

// getOverride answers with the override of t.
func (a *API) getOverride(w http.ResponseWriter, _ *http.Request, t *policy.Target) {
	o, err := a.overrideOf(t)
	if err != nil {
		response.WriteProblem(w, response.ProblemOf(err))
		return
	}
	writeJSON(w, newOverrideJSON(&o, a.policiesFor(o.Policy)))
}

// putOverride serves PUT /v1/overrides/{policy}/{key}.
func (a *API) putOverride(w http.ResponseWriter, r *http.Request, t *policy.Target) {
	buf := getBuffers()
	defer buf.release()
	wanted, ok := decodeBody(buf, w, r, func(body []byte) (overrideRequest, error) {
		return a.decodeOverride(body, overrideNames, t)
	})
	if ok {
		a.setOverride(w, r, t, wanted)
	}
}

// postOverride serves POST /v1/overrides/set.
func (a *API) postOverride(w http.ResponseWriter, r *http.Request) {
	buf := getBuffers()
	defer buf.release()
	var t targetRequest
	wanted, ok := decodeBody(buf, w, r, func(body []byte) (_ overrideRequest, err error) {
		t, err = a.decodeTarget(body, setOverrideNames)
		if err != nil {
			return overrideRequest{}, err
		}
		return a.decodeOverride(body, setOverrideNames, &t.Target)
	})
	if ok {
		a.setOverride(w, r, &t.Target, wanted)
	}
}

// decodeOverride decodes an override for t, and looks up the one that it replaces or is
// layered on.
func (a *API) decodeOverride(body []byte, names []string, t *policy.Target) (overrideRequest, error) {
	base, _, _ := a.overrides.BaseOverride(*t) // setting the override reports an invalid target
	set, err := a.setWith(t.Policy)
	if err != nil {
		return overrideRequest{}, err
	}
	if err := a.policiesFor(t.Policy).mayLack(t.Policy); err != nil {
		return overrideRequest{}, err
	}
	return decodeOverride(body, names, set, t.Policy, &base)
}

// setOverride gives t an override, and answers with it.
func (a *API) setOverride(w http.ResponseWriter, r *http.Request, t *policy.Target, wanted overrideRequest) {
	if !a.permitBilling(w, r, t.Policy, &wanted) || a.refuseAbandoned(w, r) {
		return
	}
	o, err := a.overrides.SetTargetOverride(*t, wanted.Override, wanted.expiresIn)
	if err != nil {
		a.overrideFailed(w, r, t, "not set", err)
		return
	}
	set := a.policiesFor(t.Policy)
	response := newOverrideJSON(&o, set)
	response.Warnings = slices.Concat(overrideWarnings(set.Set, t, &o), wanted.baseWarnings(), wanted.limitWarnings)
	attrs := overrideLogAttrs(&o)
	for _, warning := range response.Warnings {
		a.log.Warn("override may not do what is meant", slices.Concat(attrs, []any{"warning", warning})...)
	}
	response.Warnings = append(response.Warnings, o.Warnings...) // the node has logged these
	a.auditOverrideSet(r, &o, &wanted.base)
	writeJSON(w, response)
}

// overrideWarnings returns the reasons why o, which was just set for t, may not have the
// intended effect.
func overrideWarnings(set *policy.Set, t *policy.Target, o *policy.RuntimeOverride) []string {
	candidate := o.Override
	candidate.Key = t.Key
	switch keys, _ := set.TargetKeys(t); {
	case t.Key == "":
		candidate.Key = o.Subject.String() // a placeholder that is a valid key
	case len(keys) > 0 && strings.Contains("&"+keys[len(keys)-1], "&ip="):
		candidate.Key = keys[len(keys)-1] // with its addresses as networks
	}
	warnings := set.OverrideWarnings(t.Policy, &candidate, t.AddressBits)
	if hint, _ := set.TargetHint(t); hint != "" {
		warnings = append(warnings, hint)
	}
	return warnings
}

// postRemoveOverride serves POST /v1/overrides/remove.
func (a *API) postRemoveOverride(w http.ResponseWriter, r *http.Request) {
	buf := getBuffers()
	defer buf.release()
	var onlyLayer bool
	t, ok := decodeBody(buf, w, r, func(body []byte) (t targetRequest, err error) {
		t, err = a.decodeTarget(body, removeOverrideNames)
		if err == nil {
			onlyLayer, err = decodeLayer(body, removeOverrideNames)
		}
		return t, err
	})
	switch {
	case !ok:
	case onlyLayer:
		a.removeLayer(w, r, &t.Target)
	default:
		a.removeOverride(w, r, &t.Target)
	}
}

// removeOverride removes the override of t and its layers, and answers with them.
func (a *API) removeOverride(w http.ResponseWriter, r *http.Request, t *policy.Target) {
	switch o, found, err := a.overrides.TargetOverride(*t); {
	case err != nil:
		response.WriteProblem(w, response.ProblemOf(err))
	case !found:
		a.removeUnseen(w, r, t, a.overrides.RemoveTargetOverride, a.noOverride(t))
	default:
		a.remove(w, r, t, &o, a.overrides.RemoveTargetOverride)
	}
}

// removeLayer removes only the newest layer of t, and answers with it.
func (a *API) removeLayer(w http.ResponseWriter, r *http.Request, t *policy.Target) {
	switch o, found, err := a.overrides.TargetOverride(*t); {
	case err != nil:
		response.WriteProblem(w, response.ProblemOf(err))
	case !found:
		a.removeUnseen(w, r, t, a.overrides.RemoveOverrideLayer, a.noOverride(t))
	case !o.Override.Layer:
		noLayer := response.NewProblem(http.StatusNotFound, "no override is set as a layer there: it may have expired; the override beneath it is unchanged")
		a.removeUnseen(w, r, t, a.overrides.RemoveOverrideLayer, noLayer)
	default:
		o.Beneath = nil
		a.remove(w, r, t, &o, a.overrides.RemoveOverrideLayer)
	}
}

// removeUnseen responds with notFound. It calls do all the same, because the caller will rely on there
// being no such override, and an earlier change that sets one may still be on its way.
func (a *API) removeUnseen(w http.ResponseWriter, r *http.Request, t *policy.Target, do func(policy.Target) (bool, error), notFound *response.Problem) {
	if a.refuseAbandoned(w, r) {
		return
	}
	removed, err := do(*t)
	if err != nil {
		a.overrideFailed(w, r, t, "not removed", err)
		return
	}
	if removed {
		a.audit(r, slog.LevelInfo, "override removed", a.targetLogAttrs(t)...)
	}
	response.WriteProblem(w, notFound)
}

// remove calls do to remove the override o of t, and responds with o.
func (a *API) remove(w http.ResponseWriter, r *http.Request, t *policy.Target, o *policy.RuntimeOverride, do func(policy.Target) (bool, error)) {
	if a.refuseAbandoned(w, r) {
		return
	}
	switch removed, err := do(*t); {
	case err != nil:
		a.overrideFailed(w, r, t, "not removed", err)
	case !removed: // another caller removed it first
		response.WriteProblem(w, a.noOverride(t))
	default:
		a.auditOverrideRemoved(r, o)
		writeJSON(w, newOverrideJSON(o, a.policiesFor(o.Policy)))
	}
}

// overrideOf returns the override of t. It is an error if there is none.
func (a *API) overrideOf(t *policy.Target) (policy.RuntimeOverride, error) {
	o, found, err := a.overrides.TargetOverride(*t)
	if err == nil && !found {
		err = a.noOverride(t)
	}
	return o, err
}

// noOverride returns the 404 problem for a target without an override.
func (a *API) noOverride(t *policy.Target) *response.Problem {
	what := "key"
	if t.Network.IsValid() {
		what = "network"
	}
	detail := fmt.Sprintf("no override is set at run time for that %s in policy %q; GET %s lists all", what, response.Clip(t.Policy), overridesPath)
	if hint, _ := a.policiesFor(t.Policy).TargetHint(t); hint != "" {
		detail += "; " + hint
	}
	return response.NewProblem(http.StatusNotFound, detail)
}

// overrideFailed responds to a failure to set or remove an override, and logs it unless the
// input was invalid.
func (a *API) overrideFailed(w http.ResponseWriter, r *http.Request, t *policy.Target, what string, err error) {
	if errors.Is(err, policy.ErrInput) {
		response.WriteProblem(w, response.ProblemOf(joinInputErrors(bodyErrors(err))))
		return
	}
	a.audit(r, slog.LevelWarn, "override "+what, append(a.targetLogAttrs(t), "error", err)...)
	status := http.StatusServiceUnavailable
	if errors.Is(err, resources.ErrOverridesFull) {
		status = http.StatusInsufficientStorage // RFC 4918, section 11.5: clients must not retry automatically
	}
	response.WriteProblem(w, response.NewProblem(status, what+": "+err.Error()))
}

// ErrOverridesFull is returned by [Overrides] that cannot store another override.
var ErrOverridesFull = resources.ErrOverridesFull

// RuntimeOverride is an override that was set at run time. [policy.RuntimeOverride] has its fields.
type RuntimeOverride = policy.RuntimeOverride
