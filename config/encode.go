package config

import (
	"errors"

	"go.yaml.in/yaml/v3"

	"github.com/murmurate/murmurate/policy"
)

// yamlDocument encodes c, including the settings that its struct tags cannot express: amounts and
// weekdays in limits, exact prices, and a list of cooldowns.
func (c *Config) yamlDocument() (*yaml.Node, error) {
	doc := new(yaml.Node)
	if err := doc.Encode(c); err != nil {
		return nil, err
	}
	errs := []error{valueAt(valueAt(doc, "redis"), "single_owner_databases").Encode(c.Redis.SingleOwner())} // [] for nil
	setLimits := func(parent *yaml.Node, limits policy.LimitSpecs) {
		errs = append(errs, valueAt(parent, "limits").Encode(limits))
	}
	setPrices := func(parent *yaml.Node, exact map[string]string) {
		for cost, price := range exact {
			errs = append(errs, valueAt(valueAt(parent, "costs"), cost).Encode(price))
		}
	}
	for i, n := range valueAt(doc, "policies").Content {
		p := &c.Policies[i]
		setLimits(n, p.Limits)
		for j, tier := range valueAt(valueAt(n, "tiers"), "sets").Content {
			setLimits(tier, p.Tiers.Sets[j].Limits)
		}
		for j, override := range valueAt(n, "overrides").Content {
			setLimits(override, p.Overrides[j].Limits)
		}
		for j, set := range valueAt(valueAt(n, "prices"), "sets").Content {
			setPrices(set, p.Prices.Sets[j].Exact)
			for k, step := range valueAt(set, "above").Content {
				setPrices(step, p.Prices.Sets[j].Above[k].Exact)
			}
		}
		errs = append(errs, valueAt(n, "keep_usage").Encode(formatRetention(p.KeepUsage)))
		if p.Cooldown.Then != nil {
			steps := valueAt(valueAt(n, "cooldown"), "for")
			errs = append(errs, steps.Encode(p.Cooldown.Steps()))
			steps.Style = yaml.FlowStyle
		}
	}
	return doc, errors.Join(errs...)
}

// valueAt returns the value of a key in a mapping, or an unattached node if the key is omitted.
func valueAt(mapping *yaml.Node, key string) *yaml.Node {
	for i := 0; i+1 < len(mapping.Content); i += 2 {
		if mapping.Content[i].Value == key {
			return mapping.Content[i+1]
		}
	}
	return new(yaml.Node)
}
