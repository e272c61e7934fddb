package decide

import "time"

// noteUsage warns about each part of a settlement's usage object or model that could not be charged as reported.
func (m *mistakes) noteUsage(u *usageCosts) {
	if len(u.unpriced) > 0 {
		m.warnOfUnpriced(u.unpriced)
	}
	for _, policyName := range u.withoutModel {
		if skipped, due := m.unknownModels.Due(policyName, time.Now()); due {
			m.log.Warn("a settlement named a model that has no price set, so it was charged at the prices of its check: add the model to prices.sets",
				"policy", policyName, "model", u.model, "more_since_last_line", skipped)
		}
	}

	for _, cost := range u.misnamed {
		if skipped, due := m.ignoredUsage.Due("costs."+cost, time.Now()); due {
			m.log.Warn("usage objects have no cost of this name, so cached tokens may be charged as ordinary input: rename the price to cached_input_tokens or cache_write_tokens",
				"cost", cost, "more_since_last_line", skipped)
		}
	}

	for _, policyName := range u.ignoring {
		if skipped, due := m.ignoredUsage.Due(policyName, time.Now()); due {
			m.log.Warn("a limit of tokens or money took nothing from a usage object, and keeps its estimate: name its costs input_tokens and output_tokens",
				"policy", policyName, "more_since_last_line", skipped)
		}
	}
}
