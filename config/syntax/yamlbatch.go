package syntax

import (
	"bytes"
	"strings"

	"go.yaml.in/yaml/v3"
)

// The YAML library has no streaming interface, and its tree takes about 30 times
// the size of the text. To keep that tree small, the items of long block lists
// and the entries of long block maps go to the library in batches. What remains
// of the file, with a marker in place of each batch, is parsed last.
//
// Indentation only suggests where a batch begins and ends; the library confirms
// it. A cut inside quotes or brackets makes the batch fail to parse, and text that
// merely looks like a list or a map does not yield its marker as an item or an entry.

const (
	batchBytes = 32 << 10
	marker     = "batch"
)

var errNotBatched = &Error{Detail: "the file cannot be parsed in batches"}

// parseBatched parses data in batches of about size bytes. After an error, parsing
// data as a whole may still succeed.
func (p *parser) parseBatched(data []byte, size int) (Node, *Error) {
	if len(data) <= size || !splittable(data) {
		return Node{}, errNotBatched
	}
	c := p.newConverter(len(data))
	c.batches = make(map[int]subtree)
	var remainder []byte
	for line := 1; len(data) > 0; {
		text, indent := nextBatch(data, size)
		breaks := bytes.Count(text, newline)
		switch batch, err := p.parseBatch(text, indent, line); {
		case err == nil:
			c.batches[line] = batch
			remainder = append(remainder, text[:indent]...)
			remainder = append(remainder, markers[batch.node.Kind]...)
			remainder = append(remainder, bytes.Repeat(newline, breaks)...)
		case err.TooLarge:
			return Node{}, &Error{Line: line, Detail: err.Detail, TooLarge: true}
		default:
			remainder = append(remainder, text...)
		}
		data = data[len(text):]
		line += breaks
	}
	n, err := p.parseWith(c, remainder)
	if err == nil && len(c.batches) > 0 {
		return Node{}, errNotBatched
	}
	return n, err
}

// markers has the text that stands for a batch of each kind.
var markers = map[Kind]string{List: "- " + marker, Map: marker + ": " + marker}

// splittable reports whether every line of data ends in \n, and no directive
// changes the meaning of later lines.
func splittable(data []byte) bool {
	for _, s := range []string{"\u0085", "\u2028", "\u2029", "\ufeff", "%TAG"} {
		if bytes.Contains(data, []byte(s)) {
			return false
		}
	}
	return bytes.Count(data, []byte("\r")) == bytes.Count(data, []byte("\r\n"))
}

// nextBatch returns the whole list items or map entries at the start of data that
// fit in size bytes, and their indentation. That is -1 if the text is not a batch.
func nextBatch(data []byte, size int) (text []byte, indent int) {
	var kind Kind
	end := 0    // of the last whole element
	offset := 0 // of the current line
lines:
	for line := range bytes.Lines(data) {
		content := bytes.TrimLeft(line, " ")
		depth := len(line) - len(content)
		content = bytes.TrimRight(content, " \t\r\n")
		switch {
		case offset == 0:
			text = line
			indent = depth
			kind = elementOf(content)
			if kind == Null {
				return line, -1
			}
		case depth > indent, len(content) == 0, content[0] == '#':
		case depth == indent && elementOf(content) == kind:
			end = offset
		case depth == indent && elementOf(content) == List: // the list of an entry needs no indentation
		default:
			break lines
		}
		offset += len(line)
		if offset > size {
			break
		}
	}
	if offset <= size {
		end = offset
	}
	switch {
	case end == 0:
		return text, -1 // a large element, which may contain a long list
	case kind == Map && end < size/2:
		return data[:end], -1 // nothing would be saved
	default:
		return data[:end], indent
	}
}

// elementOf returns List or Map if a line without its indentation seems to begin an element of one, and otherwise Null.
func elementOf(content []byte) Kind {
	switch {
	case string(content) == "-" || bytes.HasPrefix(content, []byte("- ")):
		return List
	case len(content) == 0 || strings.IndexByte(indicators, content[0]) >= 0:
		return Null
	case bytes.Contains(content, []byte(": ")) || bytes.HasSuffix(content, []byte(":")):
		return Map
	default:
		return Null
	}
}

// indicators are the characters that do not begin an ordinary key. Those of "---" and "..." are among them.
const indicators = "-.?:,[]{}#&*!|>%<\t"

// parseBatch parses a result of nextBatch, which begins on the given line. It declines
// elements with anchors, aliases or merges, which depend on the rest of the file.
func (p *parser) parseBatch(text []byte, indent, line int) (subtree, *Error) {
	if indent < 0 {
		return subtree{}, errNotBatched
	}
	own := p.newConverter(len(text))
	own.linesBefore = line - 1
	n, err := p.parseWith(own, text)
	if err != nil {
		return subtree{}, err
	}
	isCollection := n.Kind == List || n.Kind == Map
	mayMerge := n.Kind == Map && own.hasMerged
	if !isCollection || len(own.anchors) > 0 || mayMerge {
		return subtree{}, errNotBatched
	}
	return subtree{n, own.values}, nil
}

// batchAt returns the batch for which an item or a key of parent stands, if it is a marker.
func (c *converter) batchAt(parent, element *yaml.Node) (_ subtree, ok bool) {
	if element.Value != marker || parent.Style&yaml.FlowStyle != 0 {
		return subtree{}, false
	}
	batch, ok := c.batches[element.Line]
	return batch, ok && (batch.node.Kind == Map) == (parent.Kind == yaml.MappingNode)
}

// takeBatch returns the elements of the batch at element, if there is one.
func (c *converter) takeBatch(parent, element *yaml.Node) ([]Node, bool) {
	batch, ok := c.batchAt(parent, element)
	if ok {
		delete(c.batches, element.Line)
		c.values += batch.values
	}
	return batch.node.Children, ok
}

// batchedElements returns how many elements the markers in parent stand for.
func (c *converter) batchedElements(parent *yaml.Node) (n int) {
	step := 1
	if parent.Kind == yaml.MappingNode {
		step = 2 // keys and values alternate
	}
	for i := 0; i < len(parent.Content); i += step {
		batch, _ := c.batchAt(parent, parent.Content[i])
		n += len(batch.node.Children)
	}
	return n
}
