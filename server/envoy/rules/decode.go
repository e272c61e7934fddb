package rules

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"unicode/utf8"
	"unsafe"

	"go.yaml.in/yaml/v3"
)

// The methods in this file assign fields in order, as upstream's decoder does. A repeated field
// replaces the earlier one, except that rate_limit and metadata add to it. Null resets a field.

// entryBytes is more than an element of a list or map takes by itself.
const entryBytes = 64

func (p *parser) root(n *yaml.Node, config *Config) {
	for key, value := range pairs(n) {
		switch key.Value {
		case "domain":
			config.Domain = p.text(key, value)
			config.Line = key.Line
		case "descriptors":
			config.Descriptors = p.descriptors(value)
		default:
			p.misplaced(key)
		}
	}
}

func (p *parser) descriptors(n *yaml.Node) []Descriptor {
	if !p.is(yaml.SequenceNode, n, "descriptors", "a list of '- key: ...'") || !p.hasRoom(n, unsafe.Sizeof(Descriptor{})) {
		return nil
	}
	list := make([]Descriptor, len(n.Content))
	for i, item := range n.Content {
		list[i].Line = item.Line
		if p.is(yaml.MappingNode, target(item), "a descriptor", "a map") && p.hasRoom(target(item), entryBytes) {
			p.descriptor(target(item), &list[i])
		}
	}
	return list
}

func (p *parser) descriptor(n *yaml.Node, d *Descriptor) {
	for key, value := range pairs(n) {
		switch key.Value {
		case "key":
			d.Key = p.text(key, value)
		case "value":
			d.Value = p.text(key, value)
		case "descriptors":
			d.Descriptors = p.descriptors(value)
		case "rate_limit":
			d.RateLimit = p.rateLimit(key, value, d.RateLimit)
		case "shadow_mode":
			d.ShadowMode = p.boolean(key, value)
		case "quota_mode":
			d.QuotaMode = p.boolean(key, value)
		case "share_threshold":
			d.ShareThreshold = p.boolean(key, value)
		case "detailed_metric", "value_to_metric":
			if p.boolean(key, value) && !p.warnedOfMetrics {
				p.warnedOfMetrics = true
				p.warnf(key, "%s has no effect, because metrics never hold values from requests: remove it; murmurate top shows the values if top.reveal_keys is set", key.Value)
			}
		case "metadata":
			d.Metadata = p.metadata(value, d.Metadata)
		default:
			p.misplaced(key)
		}
	}
}

func (p *parser) rateLimit(field, n *yaml.Node, l *RateLimit) *RateLimit {
	if !p.is(yaml.MappingNode, n, "rate_limit", "a map with unit and requests_per_unit") {
		return nil
	}
	if l == nil {
		l = new(RateLimit)
	}
	l.Line = field.Line
	hasAmount := l.RequestsPerUnit > 0
	for key, value := range pairs(n) {
		switch key.Value {
		case "unit":
			l.Unit = p.text(key, value)
			l.UnitLine = key.Line
		case "requests_per_unit":
			l.RequestsPerUnit = p.number(key, value)
			hasAmount = !isNull(value)
		case "unit_multiplier":
			l.UnitMultiplier = p.multiplier(key, value)
		case "unlimited":
			l.Unlimited = p.boolean(key, value)
		case "name":
			l.Name = p.text(key, value)
		case "replaces":
			l.Replaces = p.replaces(value)
		case "algorithm":
			l.Algorithm = p.text(key, value)
		case "burst":
			l.Burst = p.number(key, value)
		default:
			p.misplaced(key)
		}
	}
	if !hasAmount && !l.Unlimited {
		p.warnf(field, "requests_per_unit is missing, so this rule denies every hit: set it, to 0 if that is meant")
	}
	return l
}

func (p *parser) multiplier(key, n *yaml.Node) uint32 {
	before := len(p.errors)
	units := p.number(key, n)
	if units == 0 && len(p.errors) == before {
		p.errorf(n, "unit_multiplier is 0 or empty: set it to 1 or more, or leave it out")
	}
	return units
}

func (p *parser) replaces(n *yaml.Node) []string {
	if !p.is(yaml.SequenceNode, n, "replaces", "a list of '- name: ...'") || !p.hasRoom(n, entryBytes) {
		return nil
	}
	names := make([]string, len(n.Content))
	for i, item := range n.Content {
		if !p.is(yaml.MappingNode, target(item), "an entry of replaces", "a map") {
			continue
		}
		for key, value := range pairs(target(item)) {
			if key.Value == "name" {
				names[i] = p.text(key, value)
			} else {
				p.misplaced(key)
			}
		}
	}
	return names
}

func (p *parser) metadata(n *yaml.Node, m map[string]any) map[string]any {
	if !p.is(yaml.MappingNode, n, "metadata", "a map") || !p.hasRoom(n, entryBytes) {
		return nil
	}
	for key, value := range pairs(n) {
		if m == nil {
			m = make(map[string]any)
		}
		p.freeForm(key) // for its errors
		if p.is(yaml.ScalarNode, key, "a key of metadata", "text") {
			m[key.Value] = p.freeForm(value)
		}
	}
	return m
}

// freeForm returns a value inside metadata, with the types of JSON.
func (p *parser) freeForm(n *yaml.Node) any {
	if !p.hasRoom(n, entryBytes) {
		return nil
	}
	switch n.Kind {
	case yaml.MappingNode:
		m := make(map[string]any)
		for key, value := range pairs(n) {
			if isNull(key) || p.is(yaml.ScalarNode, key, "a key of metadata", "text") {
				m[fmt.Sprint(p.scalar(key))] = p.freeForm(value)
			}
		}
		return m
	case yaml.SequenceNode:
		list := make([]any, len(n.Content))
		for i, item := range n.Content {
			list[i] = p.freeForm(target(item))
		}
		return list
	default:
		return p.jsonScalar(n)
	}
}

// jsonScalar is like scalar, but every number is a float64.
func (p *parser) jsonScalar(n *yaml.Node) any {
	switch value := p.scalar(n).(type) {
	case int:
		return float64(value)
	case int64:
		return float64(value)
	case uint64:
		return float64(value)
	default:
		return value
	}
}

// is reports whether n is of the given kind. Anything else but null is an error.
func (p *parser) is(kind yaml.Kind, n *yaml.Node, what, want string) bool {
	if isNull(n) {
		return false
	}
	if n.Kind != kind {
		p.mismatch(n, what, want)
	}
	return n.Kind == kind
}

func (p *parser) mismatch(n *yaml.Node, what, want string) {
	p.errorf(n, "error loading config file: %s must be %s, not %s", what, want, p.describe(n))
}

// scalar returns the value of a scalar node, or nil after an error.
func (p *parser) scalar(n *yaml.Node) any {
	value, err := scalar(n)
	if s, ok := value.(string); err != nil || (ok && !utf8.ValidString(s)) {
		p.errorf(n, "error loading config file: the tag %s does not fit its value: remove the tag", p.show(n.Tag))
		return nil
	}
	return value
}

// text returns a scalar as it is written, so 010 and yes stay what they are.
func (p *parser) text(key, n *yaml.Node) string {
	if !p.is(yaml.ScalarNode, n, key.Value, "text") {
		return ""
	}
	if s, ok := p.scalar(n).(string); ok {
		return s
	}
	return n.Value
}

func (p *parser) boolean(key, n *yaml.Node) bool {
	const want = "true or false"
	if !p.is(yaml.ScalarNode, n, key.Value, want) {
		return false
	}
	b, ok := p.scalar(n).(bool)
	if !ok {
		p.mismatch(n, key.Value, want)
	}
	return b
}

func (p *parser) number(key, n *yaml.Node) uint32 {
	const want = "a whole number from 0 to 4294967295"
	if !p.is(yaml.ScalarNode, n, key.Value, want) {
		return 0
	}
	f, ok := p.jsonScalar(n).(float64)
	if !ok || !(f >= 0 && f <= math.MaxUint32) {
		p.mismatch(n, key.Value, want)
		return 0
	}
	if decimal, err := strconv.ParseFloat(strings.ReplaceAll(n.Value, "_", ""), 64); err == nil && decimal != f {
		p.warnf(n, "%s is octal and means %d: remove the leading zero", n.Value, uint32(f))
	}
	return uint32(f)
}
