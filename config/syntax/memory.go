package syntax

import (
	"io"
	"unsafe"

	"github.com/murmurate/murmurate/internal/resources"
)

const (
	nodeBytes = int64(unsafe.Sizeof(Node{}))

	// textCopies is how many copies of a file's text can be made between two looks at the memory.
	// The libraries make them of a long string or comment, and this package when it changes the text.
	textCopies = 4
)

// parser parses one file.
type parser struct {
	room *resources.Room
	// spare is kept free for what the parser cannot check step by step.
	spare int64
}

func newParser(room *resources.Room, data []byte) *parser {
	return &parser{room: room, spare: textCopies * int64(len(data))}
}

// needRoom returns an error, for the given line, unless that many more Nodes fit in the memory.
func (p *parser) needRoom(line, nodes int) *Error {
	if p.room.HasBeside(int64(nodes)*nodeBytes, p.spare) {
		return nil
	}
	return &Error{Line: line, Detail: p.room.Refusal(), TooLarge: true}
}

// growthOf returns at most how many Nodes are allocated if one is appended to nodes.
func growthOf(nodes []Node) int {
	if len(nodes) < cap(nodes) {
		return 0
	}
	return 2 * len(nodes)
}

// Reader gives a text to the YAML library for as long as there is room for the library's tree. The
// library reads in small pieces as it builds that tree, so it still finds a syntax error before that point.
type Reader struct {
	parser *parser
	text   []byte
	offset int
	// Refusal is set once there is no room. The library's own error then says nothing.
	Refusal *Error
}

// NewReader returns a Reader of text. It is for formats that cannot use [ParseWithin].
func NewReader(room *resources.Room, text []byte) *Reader {
	return &Reader{parser: newParser(room, text), text: text}
}

func (r *Reader) Read(p []byte) (int, error) {
	if r.offset == len(r.text) {
		return 0, io.EOF
	}
	// Each byte can become a node of the library, which is about as large as three of ours.
	n := min(len(p), len(r.text)-r.offset)
	if err := r.parser.needRoom(0, 3*n); err != nil {
		err.Line = lineAt(r.text, r.offset)
		r.Refusal = err
		return 0, err
	}
	r.offset += copy(p, r.text[r.offset:])
	return n, nil
}
