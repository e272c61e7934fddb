package config

import (
	"reflect"
	"time"

	"github.com/murmurate/murmurate/config/syntax"
	"github.com/murmurate/murmurate/policy"
)

// decodeSetting is decode for the setting s of a group. Some settings of a policy can be written in
// forms that their Go fields cannot hold, so it stores those elsewhere in the group.
func (d *document) decodeSetting(n *syntax.Node, s *schema, path string, group reflect.Value) bool {
	switch {
	case s.kind == priceMap && n.Kind != syntax.Null:
		return d.decodePrices(n, s, path, group.Addr().Interface().(priceSetter))
	case s.doc.steps && n.Kind == syntax.List:
		return d.decodeSteps(n, s, path, group.Addr().Interface().(*policy.Cooldown))
	case (s.doc.money || s.doc.weekday) && n.Scalar():
		written, ok := d.expand(n, s, path)
		if !ok {
			return false
		}
		err := group.Addr().Interface().(*policy.LimitSpec).Set(n.Key, unambiguous(n, written))
		if err != nil {
			d.fault(int(n.Line), path, "%s", d.env.explain(path, err.Error()))
		}
		return err == nil
	}
	return d.decode(n, s, path, group.FieldByIndex(s.field))
}

// decodeSteps stores a list of durations in c.For and c.Then.
func (d *document) decodeSteps(n *syntax.Node, s *schema, path string, c *policy.Cooldown) bool {
	if len(n.Children) == 0 {
		d.fault(int(n.Line), path, "is empty: list durations such as [1min, 10min, 1d], or remove it")
		return false
	}
	var steps []time.Duration
	if !d.decodeList(n, &schema{kind: list, elem: s}, path, reflect.ValueOf(&steps).Elem()) {
		return false
	}
	c.For = steps[0]
	if len(steps) > 1 {
		c.Then = new(steps[1:])
	}
	return true
}

// priceSetter is a *policy.PriceSet or a *policy.PriceStep.
type priceSetter interface {
	SetPrice(cost, written string) error
}

// decodePrices stores a map from cost names to prices in set.
func (d *document) decodePrices(n *syntax.Node, s *schema, path string, set priceSetter) bool {
	if n.Kind != syntax.Map {
		d.fault(int(n.Line), path, "expected a map such as {input_tokens: 0.15}, got %s", describe(n))
		return false
	}
	for i := range n.Children {
		entry := &n.Children[i]
		at := join(path, printable(entry.Key))
		var price string
		switch first := d.child(n, entry.Key); {
		case bareNumber.MatchString(entry.Key) && entry.Kind == syntax.Null: // YAML splits {a: 0,15}
			d.fault(int(entry.Line), path, "has a number with a comma: write a price with a point, such as 0.15 or 1500.50")
		case first != entry && first != nil:
			d.fault(int(entry.Line), at, "is already set on line %d", first.Line)
		case d.decode(entry, s.elem, at, reflect.ValueOf(&price).Elem()):
			if err := set.SetPrice(entry.Key, price); err != nil {
				d.fault(int(entry.Line), at, "%s", d.env.explain(at, err.Error()))
			}
		case !d.unsound[at]:
			d.fault(int(entry.Line), at, "is empty: give it a price, or 0 if it is free")
		}
	}
	return true
}
