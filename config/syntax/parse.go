package syntax

import (
	"bytes"
	"encoding/json"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/murmurate/murmurate/internal/resources"
)

var (
	// tomlStart matches a table header or an assignment after any comments.
	tomlStart = regexp.MustCompile(`^(?:\s|#[^\n]*\n)*(?:\[\[?[\w."' -]+\]\]?[ \t]*[#\r\n]|[\w."'-]+[ \t]*=)`)
	jsonStart = regexp.MustCompile(`^\s*\{\s*"`)
)

// Parse returns the content of a file; an empty file is Null.
//
// The content decides the format, since a pipe has no extension and a file
// named .json may rely on YAML's comments. The name only selects which
// format's syntax error to report.
func Parse(name string, data []byte) (Node, *Error) { return ParseWithin(nil, name, data) }

// ParseWithin is like Parse, but a file whose tree does not fit in room is an error.
func ParseWithin(room *resources.Room, name string, data []byte) (Node, *Error) {
	p := newParser(room, data)
	if err := p.needRoom(0, 0); err != nil {
		return Node{}, err
	}
	data, err := DecodeText(data)
	if err != nil {
		return Node{}, err
	}
	n, err := p.parseText(name, data)
	if err != nil && !err.TooLarge {
		err.Detail += pasteHint(data)
	}
	return n, err
}

var misplacedNoBreakSpace = regexp.MustCompile(`(?m)(^|[:=,"'\[\]{}-]) *\x{a0}`)

// pasteHint names damage from copying and pasting, which the libraries' errors
// do not explain.
func pasteHint(data []byte) string {
	if bytes.HasPrefix(bytes.TrimSpace(data), []byte("```")) {
		return "; remove the Markdown ``` lines"
	}
	if at := misplacedNoBreakSpace.FindIndex(data); at != nil {
		return fmt.Sprintf("; replace the no-break space (U+00A0) on line %d with a space", lineAt(data, at[0]))
	}
	return ""
}

func (p *parser) parseText(name string, data []byte) (Node, *Error) {
	switch {
	case json.Valid(data):
		return p.parseJSON(data)
	case tomlStart.Match(data):
		return p.parseTOML(data)
	}
	n, err := p.parseYAML(data)
	switch ext := strings.ToLower(filepath.Ext(name)); {
	case err != nil && err.TooLarge && !jsonStart.Match(data):
		return Node{}, err
	case ext == ".toml" && (err != nil || (n.Kind != Map && n.Kind != Null)):
		return p.parseTOML(data)
	case err != nil && (ext == ".json" || jsonStart.Match(data)):
		return Node{}, jsonError(data)
	}
	return n, err
}

var newline = []byte("\n")

// lineAt returns the line of the byte at offset.
func lineAt(data []byte, offset int) int { return 1 + bytes.Count(data[:offset], newline) }

// lineCounter finds the lines of increasing offsets in one pass.
type lineCounter struct {
	data   []byte
	offset int
	breaks int32
}

// at returns the line of offset, or of the largest offset seen so far.
func (c *lineCounter) at(offset int) int32 {
	for ; c.offset < offset; c.offset++ {
		if c.data[c.offset] == '\n' {
			c.breaks++
		}
	}
	return c.breaks + 1
}
