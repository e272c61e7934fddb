package restapi

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/murmurate/murmurate/internal/web/jsonreader"
	"github.com/murmurate/murmurate/internal/web/policyset"
	"github.com/murmurate/murmurate/internal/web/problem"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

var (
	overrideNames = []string{"limits", "unlimited", "blocked", "expires_in", "layer", "note"}
	// setOverrideNames are the fields of POST /v1/overrides/set.
	setOverrideNames = slices.Concat(overrideTargetNames, overrideNames)
	// removeOverrideNames are those of POST /v1/overrides/remove.
	removeOverrideNames = slices.Concat(overrideTargetNames, []string{"layer"})
)

// overrideRequest is a decoded override.
type overrideRequest struct {
	policy.Override
	expiresIn time.Duration // 0: never
	// base is the override that this one replaces or is layered on, or zero if there is none.
	base policy.Override
	// limitWarnings are the probable mistakes in the limits as they were written.
	limitWarnings []string
}

// baseWarnings warns if o replaces a configured override completely, or layers limits on an
// override that blocks.
func (o *overrideRequest) baseWarnings() []string {
	switch configured := o.base.Key+o.base.KeyPrefix+o.base.CIDR != ""; {
	case o.Layer && len(o.Limits) > 0 && o.base.Blocked:
		return []string{"the override beneath the layer blocks, and a layer of limits does not lift a block"}
	case !o.Layer && !o.Blocked && configured:
		return []string{"the override replaces one in the configuration completely; to keep the rest of that one, set a layer"}
	}
	return nil
}

// decodeLayer reads the field "layer" of a body that may have the given fields.
func decodeLayer(data []byte, names []string) (layer bool, err error) {
	r, err := jsonreader.New(data, exampleTarget)
	if err != nil {
		return false, err
	}
	err = joinInputErrors(r.ObjectErrors(names, func(v *jsonreader.Reader, name string) (err error) {
		if name == "layer" {
			layer, err = v.Boolean(name)
		}
		return err
	}))
	return layer, err
}

// decodeOverride decodes an override for the named policy from a body that may have the given
// fields. The limits of a layer inherit from those of base. The error joins the errors of all
// fields.
func decodeOverride(data []byte, names []string, set *policy.Set, policyName string, base *policy.Override) (overrideRequest, error) {
	o := overrideRequest{base: *base}
	p, err := set.Policy(policyName)
	if err != nil {
		return o, err
	}
	r, err := jsonreader.New(data, `{"blocked":true,"expires_in":"24h"}`)
	if err != nil {
		return o, err
	}
	if layer, _ := decodeLayer(data, names); layer { // any errors are found again below
		p = withLimits(p, base.Limits)
	}
	errs := r.ObjectErrors(names, func(v *jsonreader.Reader, name string) (err error) {
		switch name {
		case "layer":
			o.Layer, err = v.Boolean(name)
		case "note":
			o.Note, err = v.Text(name)
		case "limits":
			err = readLimitsFor(v, p, &o)
		case "unlimited":
			o.Unlimited, err = v.Boolean(name)
		case "blocked":
			o.Blocked, err = v.Boolean(name)
		case "expires_in":
			o.expiresIn, err = readExpiry(v, name)
		}
		return err
	})
	if policyset.IsInline(policyName) {
		return o, joinInputErrors(errs) // the node checks the rest, once it has named the limits
	}
	readable := !slices.ContainsFunc(errs, func(f *policy.InputError) bool { return f.Field != "expires_in" && f.Field != "note" })
	candidate := o.Override
	candidate.Key = "any" // the target is validated separately
	for _, f := range bodyErrors(set.CheckOverride(policyName, &candidate)) {
		if readable || f.Field != "" { // a missing field may be the one that could not be read
			errs = append(errs, f)
		}
	}
	return o, joinInputErrors(errs)
}

// withLimits returns a copy of p that has the limits of an override. They keep the
// durability of p's, which is the only one that a run-time override may state.
func withLimits(p *policy.Policy, limits []limiter.Limit) *policy.Policy {
	other := *p
	other.Limits = slices.Clone(p.Limits)
	for _, l := range limits {
		if own := other.LimitNamed(l.Name); own != nil {
			l.Name = own.Name
			l.Durable = own.Durable
			*own = l
		}
	}
	return &other
}

// bodyErrors returns the InputErrors in err, with their field paths made relative to the
// request body.
func bodyErrors(err error) []*policy.InputError {
	errs := policy.InputErrors(err)
	for i, f := range errs {
		if rest, ok := strings.CutPrefix(f.Field, "override"); ok {
			own := *f
			own.Field = strings.TrimPrefix(rest, ".")
			errs[i] = &own
		}
	}
	return errs
}

// joinInputErrors is errors.Join for InputErrors.
func joinInputErrors(list []*policy.InputError) error {
	errs := make([]error, len(list))
	for i, err := range list {
		errs[i] = err
	}
	return errors.Join(errs...)
}

// readLimitsFor reads limits that replace p's into o. It substitutes a placeholder for an invalid one,
// so that its name can still be validated.
func readLimitsFor(r *jsonreader.Reader, p *policy.Policy, o *overrideRequest) error {
	var errs []*policy.InputError
	err := r.Array("limits", func(i int) error {
		if i == limiter.MaxCharges {
			o.Limits = nil
			return problem.Invalid("limits", fmt.Sprintf("must hold at most %d limits, as a policy does", limiter.MaxCharges))
		}
		var spec policy.LimitSpec
		item := r.Sub()
		own := item.ObjectErrors(limitNames, func(v *jsonreader.Reader, name string) error { return readSpecField(v, &spec, name) })
		replaced := replacedLimit(&spec, p)
		limit, err := spec.LimitLike(replaced)
		if len(own) == 0 {
			own = policy.InputErrors(err)
		}
		if len(own) > 0 {
			limit = limiter.Limit{Name: spec.Name, Algorithm: limiter.SlidingWindow, Period: time.Second}
			if replaced.Unit == limiter.Money {
				limit.Unit = replaced.Unit
				limit.UnitName = replaced.UnitName
			}
		}
		for _, f := range own {
			errs = append(errs, policy.InputErrors(problem.PrefixField(fmt.Sprintf("limits[%d]", i), f))...)
		}
		if warning := spec.AlignWarning(&limit); warning != "" {
			o.limitWarnings = append(o.limitWarnings, fmt.Sprintf("limit %q %s", replaced.Name, warning))
		}
		o.AddLimit(limit, &spec)
		return nil
	})
	return cmp.Or(err, joinInputErrors(errs))
}

// replacedLimit returns the limit of p that spec replaces. If there is none it returns the
// first, and the name is refused later.
func replacedLimit(spec *policy.LimitSpec, p *policy.Policy) *limiter.Limit {
	return cmp.Or(p.LimitNamed(spec.Name), &p.Limits[0])
}

// readExpiry reads how long an override lasts.
func readExpiry(r *jsonreader.Reader, field string) (time.Duration, error) {
	text, err := r.Text(field)
	if err != nil {
		return 0, err
	}
	period, err := policy.ParsePeriod(text)
	switch {
	case err != nil:
		return 0, problem.Invalid(field, err.Error())
	case period.Length > maxExpiry:
		return 0, problem.Invalid(field, fmt.Sprintf("must be at most %d days, got %q", maxExpiry/(24*time.Hour), problem.Clip(text)))
	}
	return period.Length, nil
}
