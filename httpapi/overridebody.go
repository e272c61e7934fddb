package httpapi

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/murmurate/murmurate/httpapi/internal/jsonreader"
	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

var (
	overrideNames = []string{"limits", "unlimited", "blocked", "expires_in", "layer", "note", "id"}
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
	// limitFields has the field of the request, such as "limits[2]", for each of Limits and Changes, such
	// as "changes[0]".
	limitFields map[string]string
}

// baseWarnings warns if o replaces a configured override completely.
func (o *overrideRequest) baseWarnings() []string {
	configured := o.base.Key+o.base.KeyPrefix+o.base.CIDR != ""
	if configured && !o.IsLayer(o.expiresIn) && !o.Blocked {
		return []string{"the override replaces one in the configuration completely; to keep the rest of that one, set a layer"}
	}
	return nil
}

// inRequest returns err with the field that the request has for it.
func (o *overrideRequest) inRequest(err *policy.InputError) *policy.InputError {
	element, setting, _ := strings.Cut(err.Field, ".")
	field, isLimit := o.limitFields[element]
	if !isLimit {
		return err
	}
	switch setting {
	case "":
	case "add":
		field += ".rate"
	case "currency":
		field += ".unit"
	default:
		field += "." + setting
	}
	own := *err
	own.Field = field
	return &own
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
	p, err := set.Policy(policyName)
	if err != nil {
		return overrideRequest{}, err
	}
	o, err := readOverride(data, names, set, policyName, p)
	if o.IsLayer(o.expiresIn) && len(base.Limits) > 0 { // only the whole body tells
		o, err = readOverride(data, names, set, policyName, withLimits(p, base.Limits))
	}
	o.base = *base
	return o, err
}

// readOverride is decodeOverride for limits that inherit from those of p.
func readOverride(data []byte, names []string, set *policy.Set, policyName string, p *policy.Policy) (overrideRequest, error) {
	o := overrideRequest{limitFields: make(map[string]string)}
	r, err := jsonreader.New(data, `{"blocked":true,"expires_in":"24h"}`)
	if err != nil {
		return o, err
	}
	errs := r.ObjectErrors(names, func(v *jsonreader.Reader, name string) (err error) {
		switch name {
		case "layer":
			o.Layer, err = v.Boolean(name)
			o.Replace = !o.Layer
		case "note":
			o.Note, err = v.Text(name)
		case "id":
			o.ID, err = v.Text(name)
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
	if policy.IsInline(policyName) {
		return o, joinInputErrors(errs) // the node checks the rest, once it has named the limits
	}
	readable := !slices.ContainsFunc(errs, func(f *policy.InputError) bool {
		return f.Field != "expires_in" && f.Field != "note" && f.Field != "id"
	})
	candidate := o.Override
	candidate.Key = "any" // the target is validated separately
	for _, f := range bodyErrors(set.CheckOverride(policyName, &candidate)) {
		if readable || f.Field != "" { // a missing field may be the one that could not be read
			errs = append(errs, o.inRequest(f))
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
			o.Changes = nil
			return response.Invalid("limits", fmt.Sprintf("must hold at most %d limits, as a policy does", limiter.MaxCharges))
		}
		var spec policy.LimitSpec
		item := r.Sub()
		own := item.ObjectErrors(limitNames, func(v *jsonreader.Reader, name string) error { return readSpecField(v, &spec, name) })
		field := fmt.Sprintf("limits[%d]", i)
		if spec.IsChange() {
			own = o.addChange(&spec, p, field, own)
		} else {
			own = o.addLimit(&spec, p, field, own)
		}
		for _, f := range own {
			errs = append(errs, policy.InputErrors(response.PrefixField(field, f))...)
		}
		return nil
	})
	return cmp.Or(err, joinInputErrors(errs))
}

// addLimit adds the limit that the request has in a field. errs are the errors in reading spec. It returns those,
// or else the errors in what spec says.
func (o *overrideRequest) addLimit(spec *policy.LimitSpec, p *policy.Policy, field string, errs []*policy.InputError) []*policy.InputError {
	replaced := replacedLimit(spec, p)
	limit, err := spec.LimitLike(replaced)
	if len(errs) == 0 {
		errs = policy.InputErrors(err)
	}
	if len(errs) > 0 {
		limit = limiter.Limit{Name: spec.Name, Algorithm: limiter.SlidingWindow, Period: time.Second}
		if replaced.Unit == limiter.Money {
			limit.Unit = replaced.Unit
			limit.UnitName = replaced.UnitName
		}
	}
	if warning := spec.AlignWarning(&limit); warning != "" {
		o.limitWarnings = append(o.limitWarnings, fmt.Sprintf("limit %q %s", replaced.Name, warning))
	}
	o.limitFields[fmt.Sprintf("limits[%d]", len(o.Limits))] = field
	o.AddLimit(limit, spec)
	return errs
}

// addChange is addLimit for a raise, or a burst without a rate.
func (o *overrideRequest) addChange(spec *policy.LimitSpec, p *policy.Policy, field string, errs []*policy.InputError) []*policy.InputError {
	change, err := spec.Change(replacedLimit(spec, p))
	if len(errs) == 0 {
		errs = policy.InputErrors(err)
	}
	if len(errs) > 0 {
		change = policy.LimitChange{Name: spec.Name, Add: 1, Currency: change.Currency}
	}
	o.limitFields[fmt.Sprintf("changes[%d]", len(o.Changes))] = field
	o.Changes = append(o.Changes, change)
	return errs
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
		return 0, response.Invalid(field, err.Error())
	case period.Length > maxExpiry:
		return 0, response.Invalid(field, fmt.Sprintf("must be at most %d days, got %q", maxExpiry/(24*time.Hour), response.Clip(text)))
	}
	return period.Length, nil
}
