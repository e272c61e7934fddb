package configfile

import (
	"errors"
	"strconv"
	"strings"
	"unicode"

	"github.com/pelletier/go-toml/v2"
	"github.com/pelletier/go-toml/v2/unstable"
)

// maxTOMLKeys bounds the keys of one table. The library's search for repeated
// keys takes time quadratic in their number.
const maxTOMLKeys = 1000

// parseTOML makes two passes. The library's parser gives positions, but only its
// decoder enforces the rules about redefined tables.
func parseTOML(data []byte) (Node, *Error) {
	r := tomlReader{lines: lineCounter{data: data}}
	root := Node{Kind: Map, Line: 1}
	table := &root
	var p unstable.Parser
	for p.Reset(data); r.err == nil && p.NextExpression(); {
		if e := p.Expression(); e.Kind == unstable.KeyValue {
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
	lines lineCounter
	err   *Error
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
			table.Children = append(table.Children, Node{Key: string(key), Kind: Map, Line: line})
			next = &table.Children[len(table.Children)-1]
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
	n.Children = append(n.Children, Node{Kind: Map, Line: r.lines.at(0)})
	return &n.Children[len(n.Children)-1]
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
		for elements := v.Children(); elements.Next(); {
			n.Children = append(n.Children, r.value(elements.Node()))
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
