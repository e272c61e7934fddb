package syntax

import "fmt"

// Kind is the type of a Node.
type Kind uint8

// The kinds of nodes.
const (
	Null   Kind = iota
	Text        // any YAML scalar; a string, boolean or date in JSON or TOML
	Number      // a JSON or TOML number, in decimal
	List
	Map
)

// Node is a value in a file. It is small because a file may have millions.
type Node struct {
	// Key is the name of the node in its Map.
	Key string
	// Value is the content of a Text or Number.
	Value string
	// Children are the elements of a List or the entries of a Map, in order.
	// YAML aliases share them, so they must not be modified.
	Children []Node
	// Line counts from 1. For an entry of a Map it is the line of the key.
	Line int32
	Kind Kind
	// Anchored reports whether the node, or one below it, defines a YAML anchor.
	Anchored bool
}

// Scalar reports whether n is a Text or a Number.
func (n *Node) Scalar() bool { return n.Kind == Text || n.Kind == Number }

// Get returns the first entry of a Map with the given key, or nil.
func (n *Node) Get(key string) *Node {
	for i := range n.Children {
		if n.Children[i].Key == key {
			return &n.Children[i]
		}
	}
	return nil
}

// Error says why a file cannot be parsed.
type Error struct {
	Line   int // 0 if unknown
	Detail string
	// TooLarge reports that the file does not fit in the memory. It may be valid.
	TooLarge bool
}

func (e *Error) Error() string { return fmt.Sprintf("line %d: %s", e.Line, e.Detail) }

func errorf(line int, format string, args ...any) *Error {
	return &Error{Line: line, Detail: fmt.Sprintf(format, args...)}
}
