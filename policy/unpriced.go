package policy

import (
	"errors"
	"maps"
	"strings"
)

// This file settles the costs that have a price, for callers that cannot correct the others.
// Middleware settles after the response, so one new field in a provider's usage report would
// otherwise leave every request at its estimate.

// UnpricedWarning is the log message about skipped costs.
const UnpricedWarning = "some reported costs were not charged: give them a price or a limit, or do not report them"

// maxSkipped bounds the attempts of one settlement.
const maxSkipped = 64

// SkipUnpriced calls settle with costs, and again without each cost that it refuses by name. A refused
// settlement changes nothing, so that is safe. Skip returns the names that it has left out, and the
// last error. It does not modify costs.
func SkipUnpriced(costs Costs, settle func(Costs) error) (skipped []string, err error) {
	for {
		err = settle(costs)
		name, refused := refusedName(costs, err)
		if !refused || len(skipped) == maxSkipped {
			return skipped, err
		}
		skipped = append(skipped, name)
		costs = maps.Clone(costs)
		delete(costs, name)
	}
}

// refusedName returns the cost that err calls unknown or unpriced.
func refusedName(costs Costs, err error) (name string, ok bool) {
	input, invalid := errors.AsType[*InputError](err)
	if !invalid || (&Request{Costs: &costs}).Validate() != nil {
		return "", false
	}
	name, ok = strings.CutPrefix(input.Field, "costs.")
	name = strings.Trim(name, `"`) // a name that no limit can have is quoted
	_, given := costs[name]
	return name, ok && given
}
