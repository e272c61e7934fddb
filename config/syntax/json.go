package syntax

import (
	"bytes"
	"encoding/json"
	"errors"
	"slices"
	"strconv"
)

// parseJSON parses data that json.Valid accepts, which also bounds its depth.
func (p *parser) parseJSON(data []byte) (Node, *Error) {
	r := jsonReader{parser: p, decoder: json.NewDecoder(bytes.NewReader(data)), lines: lineCounter{data: data}}
	r.decoder.UseNumber()
	n, err := r.value()
	if tooLarge, ok := errors.AsType[*Error](err); ok {
		return Node{}, tooLarge
	}
	if err != nil {
		return Node{}, errorf(int(n.Line), "invalid JSON: %v", err)
	}
	return n, nil
}

// jsonError says why json.Valid rejects data.
func jsonError(data []byte) *Error {
	line := 0
	err := json.Unmarshal(data, new(struct{}))
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		line = lineAt(data, max(int(syntax.Offset)-1, 0))
	}
	return errorf(line, "invalid JSON: %v", err)
}

type jsonReader struct {
	parser  *parser
	decoder *json.Decoder
	lines   lineCounter
	stack   []Node // the children of the open lists and maps
}

func (r *jsonReader) value() (Node, error) {
	token, err := r.decoder.Token()
	n := Node{Line: r.lines.at(int(r.decoder.InputOffset()))}
	switch token := token.(type) {
	case string:
		n.Kind = Text
		n.Value = token
	case bool:
		n.Kind = Text
		n.Value = strconv.FormatBool(token)
	case json.Number:
		n.Kind = Number
		n.Value = string(token)
	case json.Delim:
		n.Kind = List
		if token == '{' {
			n.Kind = Map
		}
		n.Children, err = r.children(n.Kind)
	}
	return n, err
}

func (r *jsonReader) children(of Kind) ([]Node, error) {
	start := len(r.stack)
	for r.decoder.More() {
		child, err := r.value()
		if err == nil && of == Map {
			key := child
			child, err = r.value()
			child.Key = key.Value
			child.Line = key.Line
		}
		if err != nil {
			return nil, err
		}
		if err := r.parser.needRoom(int(child.Line), growthOf(r.stack)); err != nil {
			return nil, err
		}
		r.stack = append(r.stack, child)
	}
	if err := r.parser.needRoom(int(r.lines.at(0)), len(r.stack)-start); err != nil {
		return nil, err
	}
	children := slices.Clone(r.stack[start:])
	r.stack = r.stack[:start]
	_, err := r.decoder.Token() // the closing bracket
	return children, err
}
