package rules

import (
	"iter"
	"slices"

	"go.yaml.in/yaml/v3"
)

// Upstream reads YAML with yaml.v2, which does not tell lines. This file gives the nodes of
// yaml.v3 the meaning that they have in v2.
//
// The tree of package config/syntax cannot serve here. It drops the quotes and tags that decide a
// scalar's type in v2, gives merges the precedence of the YAML specification, and rejects files
// that upstream accepts: those with custom tags, several documents or more aliases.

const (
	// maxAliased bounds the values that aliases add to a file. A scalar counts once more
	// for every bytesPerValue of its length. Upstream's library allows about 1,200,000.
	maxAliased    = 1_500_000
	bytesPerValue = 64
	// maxNesting leaves room for maxDepth descriptors, each a map in a list, and metadata.
	maxNesting = 3 * maxDepth
)

// extent is the size of a node with its aliases expanded.
type extent struct{ values, depth int }

// measurer refuses a document that cannot be walked safely.
type measurer struct {
	*parser
	anchors map[*yaml.Node]extent
	aliased int
}

func (m *measurer) measure(n *yaml.Node, depth int) (e extent, ok bool) {
	e = extent{values: 1 + len(n.Value)/bytesPerValue}
	if n.Kind == yaml.AliasNode {
		e, ok = m.anchors[n.Alias]
		if !ok {
			m.errorf(n, "the alias *%s is inside its own anchor: write the value out", m.show(n.Value))
			return e, false
		}
		m.aliased += e.values
		if m.aliased > maxAliased {
			m.errorf(n, "aliases add more than %d values to this file: use fewer or smaller aliases", maxAliased)
			return e, false
		}
	}
	if depth+e.depth > maxNesting {
		m.errorf(n, "values are nested more than %d levels deep: use fewer levels", maxNesting)
		return e, false
	}
	for i, child := range n.Content {
		c, ok := m.measure(child, depth+1)
		if !ok {
			return e, false
		}
		if n.Kind == yaml.MappingNode && i%2 == 1 && isMerge(n.Content[i-1]) &&
			slices.ContainsFunc(mergeSources(child), func(s *yaml.Node) bool { return target(s).Kind != yaml.MappingNode }) {
			m.errorf(child, "<< merges a map or a list of maps: write <<: *name or <<: [*a, *b]")
			return e, false
		}
		e.values += c.values
		e.depth = max(e.depth, c.depth+1)
	}
	if n.Anchor != "" {
		m.anchors[n] = e
	}
	return e, true
}

// target resolves an alias.
func target(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		return n.Alias
	}
	return n
}

func isMerge(key *yaml.Node) bool { return key.Tag == "!!merge" && key.Value == "<<" }

func mergeSources(value *yaml.Node) []*yaml.Node {
	if value.Kind == yaml.SequenceNode {
		return value.Content
	}
	return []*yaml.Node{value}
}

// pairs yields the keys and values of a map in the order in which v2 assigns them, so a later
// one overrides an earlier one. Unlike in the YAML specification, a merge (<<) overrides the
// keys written above it.
func pairs(n *yaml.Node) iter.Seq2[*yaml.Node, *yaml.Node] {
	return func(yield func(key, value *yaml.Node) bool) { yieldPairs(n, yield) }
}

func yieldPairs(n *yaml.Node, yield func(key, value *yaml.Node) bool) bool {
	for i := 0; i < len(n.Content); i += 2 {
		key := n.Content[i]
		value := n.Content[i+1]
		if !isMerge(key) {
			if !yield(target(key), target(value)) {
				return false
			}
			continue
		}
		for _, source := range slices.Backward(mergeSources(value)) {
			if !yieldPairs(target(source), yield) {
				return false
			}
		}
	}
	return true
}

// oldBooleans are booleans in YAML 1.1 and text in YAML 1.2.
var oldBooleans = map[string]bool{
	"y": true, "Y": true, "yes": true, "Yes": true, "YES": true, "on": true, "On": true, "ON": true,
	"n": false, "N": false, "no": false, "No": false, "NO": false, "off": false, "Off": false, "OFF": false,
}

// scalar returns the value of a scalar node: nil, a bool, a string or a number.
func scalar(n *yaml.Node) (value any, err error) {
	if b, ok := oldBooleans[n.Value]; ok && (n.Style == 0 || n.Tag == "!!bool") {
		return b, nil
	}
	if n.Tag == "!!str" || n.Tag == "!!timestamp" {
		return n.Value, nil
	}
	err = n.Decode(&value)
	return value, err
}

func isNull(n *yaml.Node) bool { return n.Kind == yaml.ScalarNode && n.Tag == "!!null" }

// describe says what a node is, for an error.
func (p *parser) describe(n *yaml.Node) string {
	switch {
	case n.Kind == yaml.MappingNode:
		return "a map"
	case n.Kind == yaml.SequenceNode:
		return "a list"
	case isNull(n):
		return "null"
	case n.Style&(yaml.SingleQuotedStyle|yaml.DoubleQuotedStyle) != 0:
		return `"` + p.show(n.Value) + `" in quotes`
	}
	return p.show(n.Value)
}
