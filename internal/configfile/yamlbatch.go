package configfile

import (
	"bytes"

	"go.yaml.in/yaml/v3"
)

// The YAML library has no streaming interface, and its tree takes about 30 times
// the size of the text. To keep that tree small, the items of long block lists
// go to the library in batches. What remains of the file, with a marker item in
// place of each batch, is parsed last.
//
// Indentation only suggests where a batch begins and ends; the library confirms
// it. A cut inside quotes or brackets makes the batch fail to parse, and text that
// merely looks like a list does not yield its marker as a list item.

const (
	batchBytes = 32 << 10
	marker     = "batch"
)

// parseBatched parses data in batches of about size bytes. If ok is false the
// caller must parse data as a whole, which also finds any error.
func parseBatched(data []byte, size int) (n Node, ok bool) {
	if len(data) <= size || !splittable(data) {
		return Node{}, false
	}
	c := newConverter(len(data))
	c.batches = make(map[int]subtree)
	var remainder []byte
	for line := 1; len(data) > 0; {
		text, indent := nextBatch(data, size)
		breaks := bytes.Count(text, newline)
		if indent >= 0 && c.addBatch(text, line) {
			remainder = append(remainder, text[:indent]...)
			remainder = append(remainder, "- "+marker...)
			remainder = append(remainder, bytes.Repeat(newline, breaks)...)
		} else {
			remainder = append(remainder, text...)
		}
		data = data[len(text):]
		line += breaks
	}
	document, _ := yamlDocument(remainder)
	if document == nil {
		return Node{}, false
	}
	n, err := c.convert(document, 0)
	return n, err == nil && len(c.batches) == 0
}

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

// nextBatch returns the whole list items at the start of data that fit in size
// bytes, and their indentation. If there are none it returns one line and -1.
func nextBatch(data []byte, size int) (text []byte, indent int) {
	end := 0    // of the last whole item
	offset := 0 // of the current line
	for line := range bytes.Lines(data) {
		content := bytes.TrimLeft(line, " ")
		depth := len(line) - len(content)
		content = bytes.TrimRight(content, " \t\r\n")
		item := string(content) == "-" || bytes.HasPrefix(content, []byte("- "))
		switch {
		case offset == 0 && !item:
			return line, -1
		case offset == 0:
			text = line
			indent = depth
		case depth > indent, len(content) == 0, content[0] == '#':
		case depth == indent && item:
			end = offset
		default:
			return data[:offset], indent
		}
		offset += len(line)
		if offset > size {
			if end == 0 {
				return text, -1 // a large item, which may contain a long list
			}
			return data[:end], indent
		}
	}
	return data, indent
}

// addBatch parses the list items in text, which begins on the given line. It
// declines items with anchors or aliases, which depend on the rest of the file.
func (c *converter) addBatch(text []byte, line int) bool {
	list, _ := yamlDocument(text)
	if list == nil {
		return false
	}
	own := newConverter(len(text))
	own.linesBefore = line - 1
	n, err := own.convert(list, 0)
	if err != nil || len(own.anchors) > 0 {
		return false
	}
	c.batches[line] = subtree{n, own.values}
	return true
}

// takeBatch returns the items that an item of list stands for, if it is a marker.
func (c *converter) takeBatch(list, item *yaml.Node) ([]Node, bool) {
	batch, ok := c.batches[item.Line]
	if !ok || item.Value != marker || list.Style&yaml.FlowStyle != 0 {
		return nil, false
	}
	delete(c.batches, item.Line)
	c.values += batch.values
	return batch.node.Children, true
}
