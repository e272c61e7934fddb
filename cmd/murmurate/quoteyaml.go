package main

import (
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/murmurate/murmurate/internal/base/plaintext"
)

// quoteYAML puts the values that plaintext.Escape would change in double quotes, where YAML reads
// an escape as the character itself.
func quoteYAML(document string) string {
	var root yaml.Node
	if plaintext.Escape(document) == document || yaml.Unmarshal([]byte(document), &root) != nil {
		return document
	}
	var quote func(n *yaml.Node)
	quote = func(n *yaml.Node) {
		if plaintext.Escape(n.Value) != n.Value {
			n.Style = yaml.DoubleQuotedStyle
		}
		for _, child := range n.Content {
			quote(child)
		}
	}
	quote(&root)
	var b strings.Builder
	encoder := yaml.NewEncoder(&b)
	encoder.SetIndent(2)
	if encoder.Encode(&root) != nil || encoder.Close() != nil {
		return document
	}
	return b.String()
}
