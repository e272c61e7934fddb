package httpapi

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/murmurate/murmurate/internal/base/resources"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

const (
	overridesPath = "/v1/overrides"
	// overridePath is as keyPath, with as many slashes.
	overridePath = overridesPath + "/{policy}/{key...}"
	// maxExpiry bounds how long an override may last that does not last for ever.
	maxExpiry = limiter.MaxPeriod
)

// ErrOverridesFull is the error of an Overrides that has as many as it can keep.
var ErrOverridesFull = resources.ErrOverridesFull

// Overrides are the overrides that are set while the policies are in force. A
// key may be its fingerprint. An error that is policy.ErrInput or
// ErrOverridesFull means that nothing was done; after another one nothing is
// known to be done. It is safe for concurrent use. A *murmurate.Node is one.
type Overrides interface {
	// SetOverride puts o, without Key and KeyPrefix, in the place of what the
	// key had, for expiresIn or, if that is 0, until it is removed.
	SetOverride(policyName, key string, o policy.Override, expiresIn time.Duration) (RuntimeOverride, error)
	// Override is the one in force, if there is one.
	Override(policyName, key string) (RuntimeOverride, bool, error)
	// RemoveOverride reports whether there was one.
	RemoveOverride(policyName, key string) (bool, error)
	// Overrides are all that are kept, by policy and then by fingerprint: those
	// of policies that are not there (any more) too.
	Overrides() []RuntimeOverride
}

// TargetOverrides is an optional interface of [Overrides], for overrides that are selected
// by the attributes of a request or by a network. With it the API serves POST
// /v1/overrides/set, /get and /remove, and uses it for keys too. The methods and their
// errors correspond to those of Overrides.
type TargetOverrides interface {
	SetTargetOverride(t policy.Target, o policy.Override, expiresIn time.Duration) (RuntimeOverride, error)
	TargetOverride(t policy.Target) (RuntimeOverride, bool, error)
	RemoveTargetOverride(t policy.Target) (bool, error)
}

// LayerOverrides is an optional interface of [TargetOverrides] that support
// policy.Override.Layer. Without it the API refuses layers.
type LayerOverrides interface {
	// BaseOverride returns the override that a layer for t lies on, if there is one. It has
	// a Key, KeyPrefix or CIDR only if it is in the configuration.
	BaseOverride(t policy.Target) (policy.Override, bool, error)
	// RemoveOverrideLayer removes only the layer of t, and reports whether there was one.
	RemoveOverrideLayer(t policy.Target) (bool, error)
}

// keyOverrides adapts Overrides to targets that have a Key.
type keyOverrides struct{ Overrides }

func (k keyOverrides) SetTargetOverride(t policy.Target, o policy.Override, expiresIn time.Duration) (RuntimeOverride, error) {
	return k.SetOverride(t.Policy, t.Key, o, expiresIn)
}

func (k keyOverrides) TargetOverride(t policy.Target) (RuntimeOverride, bool, error) {
	return k.Override(t.Policy, t.Key)
}

func (k keyOverrides) RemoveTargetOverride(t policy.Target) (bool, error) {
	return k.RemoveOverride(t.Policy, t.Key)
}

func (a *API) targetOverrides() TargetOverrides {
	if o, ok := a.overrides.(TargetOverrides); ok {
		return o
	}
	return keyOverrides{a.overrides}
}

// RuntimeOverride is an override that was set at run time.
type RuntimeOverride = policy.RuntimeOverride

// overrideJSON is a RuntimeOverride in answers.
type overrideJSON struct {
	Policy      string             `json:"policy"`
	Fingerprint string             `json:"fingerprint"`
	Network     string             `json:"network,omitempty"`
	Limits      []policy.LimitSpec `json:"limits,omitempty"`
	Unlimited   bool               `json:"unlimited"`
	Blocked     bool               `json:"blocked"`
	InForce     bool               `json:"in_force"`
	ExpiresInMS int64              `json:"expires_in_ms,omitempty"` // 0: never
	SetOn       string             `json:"set_on"`
	CreatedAt   time.Time          `json:"created_at,omitzero"`
	Note        string             `json:"note,omitempty"`
	Layer       bool               `json:"layer,omitempty"`
	Beneath     *overrideJSON      `json:"beneath,omitempty"`
	// The following are only of one that was just set.
	Replaced []overrideJSON `json:"replaced,omitempty"`
	Warnings []string       `json:"warnings,omitempty"`
}

func shownOverride(o *RuntimeOverride, set *policy.Set) overrideJSON {
	shown := overrideJSON{
		Policy:      o.Policy,
		Fingerprint: o.Subject.String(),
		Network:     o.Network,
		Limits:      specsOf(o.Override.Limits),
		Unlimited:   o.Override.Unlimited,
		Blocked:     o.Override.Blocked,
		InForce:     inForce(o, set),
		ExpiresInMS: ceil(o.Expires, time.Millisecond),
		SetOn:       o.Node,
		CreatedAt:   o.Created.UTC().Truncate(time.Second),
		Note:        o.Override.Note,
		Layer:       o.Override.Layer,
	}
	if o.Beneath != nil {
		shown.Beneath = new(shownOverride(o.Beneath, set))
	}
	for i := range o.Replaced {
		shown.Replaced = append(shown.Replaced, shownOverride(&o.Replaced[i], set))
	}
	return shown
}

// inForce reports whether o does something: its policy is there and, if it has
// limits, one of them.
func inForce(o *RuntimeOverride, set *policy.Set) bool {
	p, err := set.Policy(o.Policy)
	if err != nil {
		return false
	}
	return o.Override.Unlimited || o.Override.Blocked || slices.ContainsFunc(o.Override.Limits, func(l limiter.Limit) bool {
		return p.LimitNamed(l.Name) != nil
	})
}

// listOverrides serves GET /v1/overrides.
func (a *API) listOverrides(w http.ResponseWriter, r *http.Request) {
	name, all, set := r.URL.Query().Get("policy"), a.overrides.Overrides(), a.node.Policies()
	answer := struct {
		Overrides []overrideJSON `json:"overrides"`
	}{[]overrideJSON{}}
	for i := range all {
		if name == "" || name == all[i].Policy {
			answer.Overrides = append(answer.Overrides, shownOverride(&all[i], set))
		}
	}
	if name != "" && len(answer.Overrides) == 0 { // a policy that is gone may have some yet
		if _, err := set.Policy(name); err != nil {
			writeProblem(w, problemOf(err))
			return
		}
	}
	writeJSON(w, answer)
}

// overrideHandler serves a call about the override of one target.
type overrideHandler func(w http.ResponseWriter, r *http.Request, t *policy.Target)

// byPath serves /v1/overrides/{policy}/{key} with next.
func (a *API) byPath(next overrideHandler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		name, key, err := subject(r)
		if err == nil {
			err = policy.CheckLookup(key)
		}
		if !answerInputError(w, err) {
			next(w, r, new(a.keyTarget(name, key)))
		}
	}
}

// byBody serves a call whose body is a target with next.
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
		writeProblem(w, problemOf(err))
		return
	}
	writeJSON(w, shownOverride(&o, a.node.Policies()))
}

// putOverride serves PUT /v1/overrides/{policy}/{key}.
func (a *API) putOverride(w http.ResponseWriter, r *http.Request, t *policy.Target) {
	x := newExchange()
	defer x.release()
	wanted, ok := decodeBody(x, w, r, func(body []byte) (overrideRequest, error) {
		return a.decodeOverride(body, overrideNames, t)
	})
	if ok {
		a.setOverride(w, r, t, wanted)
	}
}

// postOverride serves POST /v1/overrides/set.
func (a *API) postOverride(w http.ResponseWriter, r *http.Request) {
	x := newExchange()
	defer x.release()
	var t targetRequest
	wanted, ok := decodeBody(x, w, r, func(body []byte) (_ overrideRequest, err error) {
		if t, err = a.decodeTarget(body, setOverrideNames); err != nil {
			return overrideRequest{}, err
		}
		return a.decodeOverride(body, setOverrideNames, &t.Target)
	})
	if ok {
		a.setOverride(w, r, &t.Target, wanted)
	}
}

// decodeOverride reads an override for t, and finds the one that it replaces or lies on.
func (a *API) decodeOverride(body []byte, names []string, t *policy.Target) (overrideRequest, error) {
	var base policy.Override
	layers, supported := a.overrides.(LayerOverrides)
	if supported {
		base, _, _ = layers.BaseOverride(*t) // setting the override reports an invalid target
	}
	wanted, err := decodeOverride(body, names, a.node.Policies(), t.Policy, &base)
	if err == nil && wanted.Layer && !supported {
		err = errNoLayers()
	}
	return wanted, err
}

func errNoLayers() error { return fault("layer", "is not supported by this server: leave it out") }

// setOverride gives t an override, and answers with it.
func (a *API) setOverride(w http.ResponseWriter, r *http.Request, t *policy.Target, wanted overrideRequest) {
	o, err := a.targetOverrides().SetTargetOverride(*t, wanted.Override, wanted.expiresIn)
	if err != nil {
		a.overrideFailed(w, r, t, "not set", err)
		return
	}
	set := a.node.Policies()
	answer := shownOverride(&o, set)
	answer.Warnings = append(overrideWarnings(set, t, &o), wanted.baseWarnings()...)
	attrs := overrideAttrs(&o)
	for _, warning := range answer.Warnings {
		a.log.Warn("override may not do what is meant", slices.Concat(attrs, []any{"warning", warning})...)
	}
	if o.Expires > 0 {
		attrs = append(attrs, "expires_in", o.Expires)
	}
	if len(o.Replaced) > 0 {
		attrs = append(attrs, "replaced", len(o.Replaced))
	}
	a.audit(r, slog.LevelInfo, "override set", attrs...)
	writeJSON(w, answer)
}

// overrideWarnings says why o, which was just set for t, may not do what is meant.
func overrideWarnings(set *policy.Set, t *policy.Target, o *RuntimeOverride) []string {
	judged := o.Override
	judged.Key = t.Key
	switch keys, _ := set.TargetKeys(t); {
	case t.Key == "":
		judged.Key = o.Subject.String() // which stands for a valid key
	case len(keys) > 0 && strings.Contains("&"+keys[len(keys)-1], "&ip="):
		judged.Key = keys[len(keys)-1] // with its addresses as networks
	}
	warnings := set.OverrideWarnings(t.Policy, &judged, t.AddressBits)
	if hint, _ := set.TargetHint(t); hint != "" {
		warnings = append(warnings, hint)
	}
	return warnings
}

// overrideAttrs names o in the log. It leaves out the note, which may be about a person.
func overrideAttrs(o *RuntimeOverride) []any {
	attrs := []any{"policy", o.Policy, "fingerprint", o.Subject.String()}
	if o.Network != "" {
		attrs = append(attrs, "network", o.Network)
	}
	if o.Override.Layer {
		attrs = append(attrs, "layer", true)
	}
	return attrs
}

// postRemoveOverride serves POST /v1/overrides/remove.
func (a *API) postRemoveOverride(w http.ResponseWriter, r *http.Request) {
	x := newExchange()
	defer x.release()
	var onlyLayer bool
	t, ok := decodeBody(x, w, r, func(body []byte) (t targetRequest, err error) {
		if t, err = a.decodeTarget(body, removeOverrideNames); err == nil {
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

// removeOverride removes the override of t and its layer, and answers with them.
func (a *API) removeOverride(w http.ResponseWriter, r *http.Request, t *policy.Target) {
	o, err := a.overrideOf(t)
	if err != nil {
		writeProblem(w, problemOf(err))
		return
	}
	a.remove(w, r, t, &o, a.targetOverrides().RemoveTargetOverride)
}

// removeLayer removes only the layer of t, and answers with it.
func (a *API) removeLayer(w http.ResponseWriter, r *http.Request, t *policy.Target) {
	layers, supported := a.overrides.(LayerOverrides)
	switch o, err := a.overrideOf(t); {
	case !supported:
		writeProblem(w, problemOf(errNoLayers()))
	case err != nil:
		writeProblem(w, problemOf(err))
	case !o.Override.Layer:
		writeProblem(w, newProblem(http.StatusNotFound, "no override is set as a layer there: it may have expired; the override beneath it is unchanged"))
	default:
		o.Beneath = nil
		a.remove(w, r, t, &o, layers.RemoveOverrideLayer)
	}
}

// remove calls do for t, and answers with o, which is what that removes.
func (a *API) remove(w http.ResponseWriter, r *http.Request, t *policy.Target, o *RuntimeOverride, do func(policy.Target) (bool, error)) {
	switch removed, err := do(*t); {
	case err != nil:
		a.overrideFailed(w, r, t, "not removed", err)
	case !removed: // somebody else was quicker
		writeProblem(w, a.noOverride(t))
	default:
		for each := o; each != nil; each = each.Beneath {
			a.audit(r, slog.LevelInfo, "override removed", overrideAttrs(each)...)
		}
		writeJSON(w, shownOverride(o, a.node.Policies()))
	}
}

// overrideOf returns the override of t. It is an error if there is none.
func (a *API) overrideOf(t *policy.Target) (RuntimeOverride, error) {
	o, found, err := a.targetOverrides().TargetOverride(*t)
	if err == nil && !found {
		err = a.noOverride(t)
	}
	return o, err
}

func (a *API) noOverride(t *policy.Target) *problem {
	what := "key"
	if t.Network.IsValid() {
		what = "network"
	}
	detail := fmt.Sprintf("no override is set at run time for that %s in policy %q; GET %s lists all", what, clip(t.Policy), overridesPath)
	if hint, _ := a.node.Policies().TargetHint(t); hint != "" {
		detail += "; " + hint
	}
	return newProblem(http.StatusNotFound, detail)
}

// overrideFailed answers for an override that was not set, or not removed.
func (a *API) overrideFailed(w http.ResponseWriter, r *http.Request, t *policy.Target, what string, err error) {
	if errors.Is(err, policy.ErrInput) {
		writeProblem(w, problemOf(joined(bodyFaults(err))))
		return
	}
	a.audit(r, slog.LevelWarn, "override "+what, append(a.targetAttrs(t), "error", err)...)
	status := http.StatusServiceUnavailable
	if errors.Is(err, ErrOverridesFull) {
		status = http.StatusInsufficientStorage // RFC 4918, section 11.5: not to be tried again by itself
	}
	writeProblem(w, newProblem(status, what+": "+err.Error()))
}
