package rules

import (
	"maps"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

const (
	inRoot       = "at the top of the file"
	inDescriptor = "in a descriptor, beside key"
	inRateLimit  = "inside rate_limit"
)

// places has every field, and where it belongs.
var places = map[string]string{
	"domain":            inRoot,
	"descriptors":       inRoot + " or " + inDescriptor,
	"key":               "in an entry of descriptors",
	"value":             inDescriptor,
	"rate_limit":        inDescriptor,
	"shadow_mode":       inDescriptor,
	"quota_mode":        inDescriptor,
	"share_threshold":   inDescriptor,
	"detailed_metric":   inDescriptor,
	"value_to_metric":   inDescriptor,
	"metadata":          inDescriptor,
	"unit":              inRateLimit,
	"unit_multiplier":   inRateLimit,
	"requests_per_unit": inRateLimit,
	"unlimited":         inRateLimit,
	"name":              inRateLimit,
	"replaces":          inRateLimit,
	"algorithm":         inRateLimit,
	"burst":             inRateLimit,
}

var fieldNames = slices.Sorted(maps.Keys(places))

// checkFields refuses unknown fields, and values of types that no field has, in and below a map.
func (p *parser) checkFields(n *yaml.Node) {
	defer p.hideCredentialsIn(n)()

	// Only the last value of a repeated field is checked.
	var keys, values []*yaml.Node
	for key, value := range pairs(n) {
		switch i := slices.IndexFunc(keys, func(k *yaml.Node) bool { return k.Value == key.Value }); {
		case !isString(key):
			p.errorf(key, "config error, key is not of type string: %s: expected the name of a field; quote a value that begins with {", p.describe(key))
		case places[key.Value] == "":
			p.unknownField(key)
		case i < 0:
			keys = append(keys, key)
			values = append(values, value)
		default:
			if isOwnKey(n, keys[i]) {
				p.warnf(keys[i], "%s is overridden by line %d: keep one of them, or move << to the top of the map", key.Value, key.Line)
			}
			keys[i] = key
			values[i] = value
		}
	}
	for i, key := range keys {
		if key.Value != "metadata" {
			p.checkValue(key.Value, values[i])
		}
	}
}

// hideCredentialsIn keeps the text of the map n out of problems until restore is called, if n is
// a descriptor of credentials. A mistake such as "value:KEY" can put the credential anywhere in it.
func (p *parser) hideCredentialsIn(n *yaml.Node) (restore func()) {
	before := p.HideValues
	for key, value := range pairs(n) {
		if key.Value == "key" && hasCredentials(value.Value) {
			p.HideValues = true
		}
	}
	return func() { p.HideValues = before }
}

// isOwnKey reports whether key is written in the map n itself, and not merged into it.
// It relies on the nodes of a map being in the order of the file.
func isOwnKey(n, key *yaml.Node) bool {
	i, found := slices.BinarySearchFunc(n.Content, key, func(a, b *yaml.Node) int {
		if a.Line != b.Line {
			return a.Line - b.Line
		}
		return a.Column - b.Column
	})
	return found && n.Content[i] == key
}

func isString(n *yaml.Node) bool {
	if n.Kind != yaml.ScalarNode {
		return false
	}
	value, _ := scalar(n) // nil after an error
	_, ok := value.(string)
	return ok
}

func (p *parser) checkValue(field string, n *yaml.Node) {
	switch n.Kind {
	case yaml.MappingNode:
		p.checkFields(n)
	case yaml.SequenceNode:
		for _, item := range n.Content {
			if target(item).Kind == yaml.MappingNode {
				p.checkFields(target(item))
			} else {
				p.errorf(item, "config error, yaml file contains list of type other than map: %s: "+
					"write '- key: ...' in descriptors and '- name: ...' in replaces; no other field takes a list", p.describe(target(item)))
			}
		}
	default:
		switch p.scalar(n).(type) {
		case float64, uint64:
			p.errorf(n, "error checking config: %s is %s: write a whole number up to 4294967295 in digits, or quote it if it is text", field, p.show(n.Value))
		}
	}
}

var letters = strings.NewReplacer("_", "", "-", "", " ", "")

// unknownField reports a field that no place has. Its name is shown only if it is a misspelling, or if
// values are shown anyway, because a mistake can make a value look like a field.
func (p *parser) unknownField(key *yaml.Node) {
	if meant := meantField(key.Value); meant != "" {
		p.errorf(key, "config error, unknown key '%s': write %s", key.Value, meant)
		return
	}
	p.errorf(key, "config error, unknown key '%s': remove it, or use a field from docs/reference/envoy.md#rule-files", p.show(key.Value))
}

// meantField returns the field that differs from an unknown one only in case, punctuation or a final s, or "".
func meantField(unknown string) string {
	wanted := strings.TrimSuffix(letters.Replace(strings.ToLower(unknown)), "s")
	for _, name := range fieldNames {
		if strings.TrimSuffix(letters.Replace(name), "s") == wanted {
			return name
		}
	}
	return ""
}

// misplaced reports a known field that has no meaning where it is.
func (p *parser) misplaced(key *yaml.Node) {
	if key.Value == "algorithm" || key.Value == "burst" || key.Value == "unit_multiplier" { // no file of upstream's has these
		p.errorf(key, "%s is in the wrong place: put it %s", key.Value, places[key.Value])
	} else if place := places[key.Value]; place != "" {
		p.warnf(key, "%s is ignored here: put it %s", key.Value, place)
	}
}
