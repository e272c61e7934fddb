package keyspace

import "sync/atomic"

// A collection becomes a tree above maxFlatBytes, where copying it begins to cost more than editing
// a tree. It stays one down to minTreeBytes, so that a log near the bound does not keep changing form.
const (
	maxFlatBytes = 4 << 10
	minTreeBytes = maxFlatBytes / 2
)

// Tree is one version of the elements of a large collection. It is immutable.
type Tree struct {
	root *node
	// index is nil until a command needs it, so a replica has none.
	index atomic.Pointer[index]
}

// setRoot gives v the elements of a tree, in the form that suits their size.
func (v *Value) setRoot(root *node) {
	if root.size < minTreeBytes {
		encoded := root.appendChunk(nil)
		v.Data = string(viewChunk(encoded))
		v.Tree = nil
	} else {
		v.Data = ""
		v.Tree = &Tree{root: root}
	}
}

// isCollection reports whether c is an undamaged collection of a kind that this release knows.
func (c chunk) isCollection(kind Kind) bool {
	knownKind := Hash <= kind && kind <= Set
	return knownKind && c.hasValidCount(kind.Width()) && c.intact(0, c.count())
}

// Size returns the length of a string, or of the encoding of a collection.
func (v *Value) Size() int {
	if v.Tree != nil {
		return v.Tree.root.size
	}
	return len(v.Data)
}

// Memory returns the bytes that the contents of v can take. It includes an index that is not built
// yet, and does not depend on the shape of a tree, so neither a read nor a removal raises it.
func (v *Value) Memory() int {
	if v.Tree == nil {
		return len(v.Data)
	}
	root := v.Tree.root
	tree := root.size + root.size/3 // with half-full leaves, and the allocator's rounding
	entries := root.count / v.Kind.Width()
	switch v.Kind {
	case List:
		return tree
	case SortedSet:
		return tree + entries*indexBytesPerEntry
	default:
		return tree + entries*(indexBytesPerEntry+serialBytesPerEntry)
	}
}

// Work estimates the time to find or edit the given number of elements of v. Its unit is the time
// to scan or copy one byte.
func (v *Value) Work(elements int) int {
	const workToIndex = 64 // for each element
	if v.Tree == nil {
		return len(v.Data)
	}

	// At worst, each element is in a leaf of its own.
	root := v.Tree.root
	leafBytes := min(int64(elements)*int64(root.widest), int64(root.size))
	if v.Kind != List && v.Tree.index.Load() == nil {
		return int(leafBytes) + root.count*workToIndex
	}
	return int(leafBytes)
}
