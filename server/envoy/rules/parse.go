package rules

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/murmurate/murmurate/config/syntax"
)

// maxFile is the size of the largest rule file, which may take all the room of its directory.
const maxFile = maxTotal

var errFileTooLarge = fmt.Errorf("larger than %d MiB: use a key without a value for what descriptors have in common", maxFile>>20)

// Parse reads the content of a rule file. The name is for errors.
func Parse(name string, data []byte) (Config, error) {
	p := parser{source: name}
	config := p.parse(data)
	return config, p.errors.err()
}

// parser reads one file. Like upstream, it first checks the names of all fields wherever
// they are (fields.go), and then reads those that are in their place (decode.go).
type parser struct {
	Options
	source           string
	errors, warnings problems
	warnedOfMetrics  bool
	isFull           bool // the memory has no room for more
}

// hasRoom reports whether the elements of n can be decoded, at the given size each. If not, it reports the error.
func (p *parser) hasRoom(n *yaml.Node, each uintptr) bool {
	if !p.isFull && !p.Room.Has(int64(len(n.Content))*int64(each)) {
		p.refuse(n.Line)
	}
	return !p.isFull
}

func (p *parser) refuse(line int) {
	p.isFull = true
	p.errors.addf(p.source, line, "%s", p.Room.Refusal())
}

func (p *parser) errorf(at *yaml.Node, format string, args ...any) {
	p.errors.addf(p.source, at.Line, format, args...)
}

func (p *parser) warnf(at *yaml.Node, format string, args ...any) {
	p.warnings.addf(p.source, at.Line, format, args...)
}

func (p *parser) parse(data []byte) Config {
	config := Config{Source: p.source, Line: 1}
	root := p.document(data)
	if root == nil {
		return config
	}
	m := measurer{parser: p, anchors: make(map[*yaml.Node]extent)}
	if _, ok := m.measure(root, 0); !ok || !p.is(yaml.MappingNode, root, "the file", "a map with domain and descriptors") {
		return config
	}
	p.checkFields(root)
	if len(p.errors) == 0 {
		p.root(root, &config)
	}
	config.Warnings = p.warnings
	return config
}

// document returns the first YAML document, or nil if there is none or after an error.
func (p *parser) document(data []byte) *yaml.Node {
	if len(data) > maxFile {
		p.errors.addf(p.source, 0, "%v", errFileTooLarge)
		return nil
	}
	const decodingCopies = 3 // of a file in UTF-16
	if !p.Room.Has(decodingCopies * int64(len(data))) {
		p.refuse(0)
		return nil
	}
	data, invalid := syntax.DecodeText(data)
	if invalid != nil {
		p.errors.addf(p.source, invalid.Line, "error loading config file: %s", invalid.Detail)
		return nil
	}
	text := syntax.NewReader(p.Room, data)
	decoder := yaml.NewDecoder(text)
	var first yaml.Node
	switch err := decoder.Decode(&first); {
	case text.Refusal != nil:
		p.refuse(text.Refusal.Line)
	case errors.Is(err, io.EOF):
	case err != nil:
		p.syntaxError(syntax.ExplainYAML(data, err))
	default:
		p.warnOfMoreDocuments(decoder)
		return first.Content[0]
	}
	return nil
}

func (p *parser) syntaxError(e *syntax.Error) {
	detail := strings.TrimPrefix(e.Detail, "invalid YAML: ")
	if p.HideValues { // the library quotes the file
		detail = "invalid syntax; validate the file without grpc.hide_values for details"
	}
	if e.Line > 0 {
		detail = fmt.Sprintf("line %d: %s", e.Line, detail)
	}
	p.errors.add(Problem{p.source, e.Line, "error loading config file: yaml: " + printable(detail, 2*maxQuoted)})
}

func (p *parser) warnOfMoreDocuments(decoder *yaml.Decoder) {
	for {
		var next yaml.Node
		err := decoder.Decode(&next)
		if errors.Is(err, io.EOF) {
			return
		}
		if err != nil || !isNull(next.Content[0]) {
			p.warnf(&next, "everything after the first YAML document is ignored: give each document its own file")
			return
		}
	}
}
