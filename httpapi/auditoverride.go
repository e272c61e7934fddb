package httpapi

import (
	"cmp"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/murmurate/murmurate/policy"
)

// overrideLogAttrs returns the log attributes that say whose override o is.
func overrideLogAttrs(o *policy.RuntimeOverride) []any {
	attrs := []any{"policy", o.Policy, "fingerprint", o.Subject.String()}
	if o.Network != "" {
		attrs = append(attrs, "network", o.Network)
	}
	if o.Override.Layer {
		attrs = append(attrs, "layer", true)
	}
	return attrs
}

// auditOverrideSet logs the result of setting an override. base is the override that applied without
// the layers before, or zero.
func (a *API) auditOverrideSet(r *http.Request, o *policy.RuntimeOverride, base *policy.Override) {
	var old []string
	for i := range o.Replaced {
		old = append(old, describeOverride(&o.Replaced[i].Override))
	}
	for each := o.Beneath; each != nil; each = each.Beneath {
		old = append(old, describeOverride(&each.Override))
	}
	if isConfigured := base.Key+base.KeyPrefix+base.CIDR != ""; isConfigured {
		old = append(old, describeOverride(base)+" (configured)")
	}

	attrs := overrideLogAttrs(o)
	if o.Expires > 0 {
		attrs = append(attrs, "expires_in", o.Expires.Round(time.Second))
	}
	if len(o.Replaced) > 0 {
		attrs = append(attrs, "replaced", len(o.Replaced))
	}
	attrs = append(attrs, "old", cmp.Or(strings.Join(old, "; "), "none"), "new", describeOverride(&o.Override))
	a.audit(r, slog.LevelInfo, "override set", withNote(attrs, o)...)
}

// auditOverrideRemoved logs the removal of o and of those beneath it.
func (a *API) auditOverrideRemoved(r *http.Request, o *policy.RuntimeOverride) {
	for ; o != nil; o = o.Beneath {
		attrs := overrideLogAttrs(o)
		if o.Expires > 0 {
			attrs = append(attrs, "expires_in", o.Expires.Round(time.Second))
		}
		attrs = append(attrs, "old", describeOverride(&o.Override))
		a.audit(r, slog.LevelInfo, "override removed", withNote(attrs, o)...)
	}
}

func withNote(attrs []any, o *policy.RuntimeOverride) []any {
	if o.Override.Note == "" {
		return attrs
	}
	return append(attrs, "note", o.Override.Note)
}

// describeOverride returns what o does, such as "blocked" or "month:+500 rate:50/1s,algorithm:token_bucket,burst:400".
// It has nothing of o's key.
func describeOverride(o *policy.Override) string {
	switch {
	case o.Blocked:
		return "blocked"
	case o.Unlimited:
		return "unlimited"
	}
	var limits []string
	for _, spec := range slices.Concat(overrideSpecs(o), changeSpecs(o)) {
		limits = append(limits, describeSpec(&spec))
	}
	return strings.Join(limits, " ")
}

// describeSpec returns the name and the size of an overridden limit, and then each other setting that it has.
func describeSpec(spec *policy.LimitSpec) string {
	size := cmp.Or(spec.Rate, spec.Get("count"))
	if spec.Period != "" {
		size += "/" + spec.Period
	}
	settings := []string{size}
	for _, name := range limitNames {
		isNameOrSize := slices.Contains([]string{"name", "rate", "count", "period"}, name)
		if value := spec.Get(name); value != "" && !isNameOrSize {
			settings = append(settings, name+":"+value)
		}
	}
	text := strings.TrimPrefix(strings.Join(settings, ","), ",") // a change of only the burst has no size
	if spec.Name == "" {
		return text
	}
	return spec.Name + ":" + text
}
