package httpapi

import (
	"cmp"
	"errors"
	"strconv"

	"github.com/murmurate/murmurate/httpapi/internal/jsonreader"
	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/policy/routelimit"
)

var limitNames = []string{"name", "algorithm", "rate", "count", "period", "ttl", "burst", "align", "timezone", "anchor", "unit", "soft", "notify_at", "starts_at", "spill_to"}

// inlineLimitNames are the fields of a check's limit. An override cannot say whether it is durable.
var inlineLimitNames = append([]string{"durable"}, limitNames...)

// readLimit reads a check's inline limit: a rate such as "5/min", or an object with the settings of a limit.
func readLimit(r *jsonreader.Reader, to *policy.Request) error {
	switch r.Next() {
	case '"':
		return readBareRate(r, to)
	case '{':
		return response.PrefixField("limit", readLimitObject(r, to))
	}
	return response.Invalid("limit", `must be a rate such as "5/min", or an object such as {"name":"login","rate":"5/min"}`)
}

func readBareRate(r *jsonreader.Reader, to *policy.Request) error {
	rate, err := r.Text("limit")
	if err != nil {
		return err
	}
	err = setOneLineLimit(&policy.LimitSpec{Rate: rate}, to)
	if input, ok := errors.AsType[*policy.InputError](err); ok { // the body has no field "rate"
		return response.Invalid("limit", input.Detail)
	}
	return err
}

func readLimitObject(r *jsonreader.Reader, to *policy.Request) error {
	var spec policy.LimitSpec
	err := r.Object(inlineLimitNames, func(name string) error { return readSpecField(r, &spec, name) })
	if err != nil {
		return err
	}
	if isOneLineLimit(&spec) {
		return setOneLineLimit(&spec, to)
	}
	if spec.SpillTo != "" {
		return response.Invalid("spill_to", "needs a second limit: define both in a policy, and name that instead")
	}
	limit, err := spec.Limit()
	if err != nil {
		return err
	}
	to.Limit = &limit
	return nil
}

// isOneLineLimit reports whether spec has a rate, and nothing that a one-line limit lacks.
func isOneLineLimit(spec *policy.LimitSpec) bool {
	return spec.Rate != "" && *spec == policy.LimitSpec{Name: spec.Name, Rate: spec.Rate, Burst: spec.Burst}
}

// setOneLineLimit gives a check the limits that middleware has for the name, rate and burst of spec.
func setOneLineLimit(spec *policy.LimitSpec, to *policy.Request) error {
	rate, err := routelimit.ParseRate(spec.Rate)
	if err != nil {
		return err
	}
	if spec.Burst != nil {
		if *spec.Burst < 1 {
			return response.Invalid("burst", "must be at least 1, or be left out")
		}
		rate.Burst = *spec.Burst
	}
	name := cmp.Or(spec.Name, policy.InlineName)
	if err := routelimit.CheckName(name); err != nil {
		return err
	}
	limit := rate.Limit(name)
	limit.ApplyTo(to)
	return nil
}

// readSpecField reads the value of one of inlineLimitNames into spec.
func readSpecField(r *jsonreader.Reader, spec *policy.LimitSpec, name string) (err error) {
	switch name {
	case "name":
		spec.Name, err = r.Text(name)
	case "algorithm":
		spec.Algorithm, err = r.Text(name)
	case "rate":
		spec.Rate, err = r.Text(name)
	case "count":
		err = readSpecNumber(r, spec, name, &spec.Count)
	case "period":
		spec.Period, err = r.Text(name)
	case "ttl":
		spec.TTL, err = r.Text(name)
	case "burst":
		err = readSpecNumber(r, spec, name, &spec.Burst)
	case "align":
		spec.Align, err = r.Text(name)
	case "timezone":
		spec.Timezone, err = r.Text(name)
	case "anchor":
		err = readSpecNumber(r, spec, name, &spec.Anchor)
	case "unit":
		spec.Unit, err = r.Text(name)
	case "starts_at":
		spec.StartsAt, err = r.Text(name)
	case "spill_to":
		spec.SpillTo, err = r.Text(name)
	case "durable":
		spec.Durable = new(bool)
		*spec.Durable, err = r.Boolean(name)
	case "soft":
		spec.Soft = new(bool)
		*spec.Soft, err = r.Boolean(name)
	case "notify_at":
		spec.NotifyAt = new([]string)
		err = r.Array(name, func(int) error {
			percent, err := r.Scalar()
			*spec.NotifyAt = append(*spec.NotifyAt, percent)
			return response.PrefixField(name, err)
		})
	}
	return err
}

// readSpecNumber reads an integer into whole, a field of spec, or else sets that field from an
// amount or a weekday. A value outside int64 is clamped, because the limit's validation has
// narrower bounds and reports them.
func readSpecNumber(r *jsonreader.Reader, spec *policy.LimitSpec, field string, whole **int64) error {
	if r.Next() == '"' {
		text, err := r.Text(field)
		if err != nil {
			return err
		}
		if err := spec.Set(field, text); err != nil {
			return response.Invalid(field, err.Error())
		}
		return nil
	}
	switch n, raw, err := r.Number(field); {
	case err == nil || errors.Is(err, strconv.ErrRange):
		*whole = &n
	case raw == nil || spec.Set(field, string(raw)) != nil:
		return err
	}
	return nil
}
