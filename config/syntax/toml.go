package syntax

import (
	"bytes"
	"errors"
	"strconv"
	"strings"
	"unicode"
	"unsafe"

	"github.com/pelletier/go-toml/v2"
	"github.com/pelletier/go-toml/v2/unstable"
)

// maxTOMLKeys bounds the keys of one table. The library's search for repeated
// keys takes time quadratic in their number.
const maxTOMLKeys = 1000

// parseTOML makes two passes. The library's parser gives positions, but only its
// decoder enforces the rules about redefined tables.
func (p *parser) parseTOML(data []byte) (Node, *Error) {
	p.spare += tomlNodeBytes * mostTOMLNodes(data)
	r := tomlReader{parser: p, lines: lineCounter{data: data}, err: p.needRoom(0, 0)}
	root := Node{Kind: Map, Line: 1}
	table := &root
	var library unstable.Parser
	for library.Reset(data); r.err == nil && library.NextExpression(); {
		if e := library.Expression(); e.Kind == unstable.KeyValue {
			r.assign(table, e)
		} else {
			table = r.open(&root, e)
		}
	}
	if r.err != nil {
		return Node{}, r.err
	}
	if err := toml.Unmarshal(data, new(struct{})); err != nil {
		return Node{}, tomlError(err, data)
	}
	return root, nil
}

// tomlNodeBytes is what the library takes for a key or a value, in a slice that it copies as that grows.
const tomlNodeBytes = 3 * int64(unsafe.Sizeof(unstable.Node{}))

// mostTOMLNodes returns a bound for the keys and values of the longest assignment, which the library
// parses in one step. It counts all that stands between two [[headers]].
func mostTOMLNodes(data []byte) (most int64) {
	var nodes int64
	for line := range bytes.Lines(data) {
		name, isHeader := bytes.CutPrefix(bytes.TrimSpace(line), []byte("[["))
		if isHeader && len(name) > 0 && unicode.IsLetter(rune(name[0])) {
			nodes = 0
		}
		for _, c := range line {
			switch c {
			case '=':
				nodes += 3 // the pair, its key and its value
			case ',', '.', '[':
				nodes++
			}
		}
		most = max(most, nodes)
	}
	return most
}

func tomlError(err error, data []byte) *Error {
	line := 0
	if decode, ok := errors.AsType[*toml.DecodeError](err); ok {
		line, _ = decode.Position()
	}
	detail := strings.Map(func(r rune) rune { // the library repeats keys unquoted
		if unicode.IsPrint(r) {
			return r
		}
		return '?'
	}, strings.TrimPrefix(err.Error(), "toml: "))
	if strings.Contains(detail, "'$'") || strings.Contains(detail, "'/'") {
		detail += " (put rates and ${VAR} placeholders in quotes)"
	} else if hasUnquotedText(data, line) {
		detail += ` (put text in quotes: name = "value")`
	}
	return errorf(line, "invalid TOML: %.200s", detail)
}

// hasUnquotedText reports whether a line assigns a value that has no quotes and
// is not valid without them.
func hasUnquotedText(data []byte, line int) bool {
	for text := range strings.Lines(string(data)) {
		line--
		if line == 0 {
			_, value, _ := strings.Cut(text, "=")
			value, _, _ = strings.Cut(value, "#")
			return strings.Trim(value, "[ \t\r\n") != "" && !strings.ContainsAny(value, `"'`) &&
				toml.Unmarshal([]byte("v="+value), new(struct{})) != nil
		}
	}
	return false
}

type tomlReader struct {
	parser *parser
	lines  lineCounter
	err    *Error
}

// add appends child to the children of n, and returns the result. After an error, that is not a part of n.
func (r *tomlReader) add(n *Node, child Node) *Node {
	if r.err == nil {
		r.err = r.parser.needRoom(int(child.Line), growthOf(n.Children))
	}
	if r.err != nil {
		return new(Node)
	}
	n.Children = append(n.Children, child)
	return &n.Children[len(n.Children)-1]
}

// entry returns the node at a dotted key below table. It adds those that are
// missing, as maps.
func (r *tomlReader) entry(table *Node, keys unstable.Iterator) *Node {
	for r.err == nil && keys.Next() {
		if table.Kind == List && len(table.Children) > 0 {
			table = &table.Children[len(table.Children)-1]
		}
		key := keys.Node().Data
		line := r.lines.at(int(keys.Node().Raw.Offset))
		next := table.Get(string(key))
		if next == nil {
			next = r.add(table, Node{Key: string(key), Kind: Map, Line: line})
		}
		if len(table.Children) > maxTOMLKeys {
			r.err = errorf(int(line), "this table has more than %d keys: write a list as an array of tables, [[name]]", maxTOMLKeys)
		}
		table = next
	}
	return table
}

// open returns the table that a [header] or [[header]] begins.
func (r *tomlReader) open(root *Node, header *unstable.Node) *Node {
	n := r.entry(root, header.Key())
	if header.Kind != unstable.ArrayTable {
		return n
	}
	n.Kind = List
	return r.add(n, Node{Kind: Map, Line: r.lines.at(0)})
}

func (r *tomlReader) assign(table *Node, pair *unstable.Node) {
	n := r.entry(table, pair.Key())
	value := r.value(pair.Value())
	n.Kind = value.Kind
	n.Value = value.Value
	n.Children = value.Children
}

func (r *tomlReader) value(v *unstable.Node) Node {
	n := Node{Line: r.lines.at(int(v.Raw.Offset))}
	switch v.Kind {
	case unstable.Array:
		n.Kind = List
		for elements := v.Children(); r.err == nil && elements.Next(); {
			r.add(&n, r.value(elements.Node()))
		}
	case unstable.InlineTable:
		n.Kind = Map
		for pairs := v.Children(); pairs.Next(); {
			r.assign(&n, pairs.Node())
		}
	case unstable.Integer, unstable.Float:
		n.Kind = Number
		n.Value = strings.ReplaceAll(strings.TrimPrefix(string(v.Data), "+"), "_", "")
		if i, err := strconv.ParseInt(n.Value, 0, 64); err == nil {
			n.Value = strconv.FormatInt(i, 10)
		}
	default:
		n.Kind = Text
		n.Value = string(v.Data)
	}
	return n
}
