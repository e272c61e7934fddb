package keyspace

// Elements reads one version of a collection by position. Reading neighbors in turn is fastest.
// It is not safe for concurrent use.
type Elements struct {
	kind  Kind
	count int
	tree  *Tree

	// chunk is all of a small collection, or the leaf that was read last. It holds the elements
	// from start to just before end.
	chunk      chunk
	start, end int
}

// Open makes a zero Elements read v, which must be missing or a collection of the given kind.
// It reports false if v is damaged.
func (e *Elements) Open(v *Value, kind Kind) bool {
	e.kind = kind
	switch {
	case v.Kind == Missing:
	case v.Tree != nil:
		e.tree = v.Tree
		e.count = v.Tree.root.count
	case chunk(v.Data).hasValidCount(kind.Width()):
		e.chunk = chunk(v.Data)
		e.count = e.chunk.count()
		e.end = e.count
	default:
		return false
	}
	return true
}

// Kind returns the kind of the collection.
func (e *Elements) Kind() Kind { return e.kind }

// Len returns the number of elements.
func (e *Elements) Len() int { return e.count }

// IsLarge reports whether the collection is a tree. [Elements.Find] scans one that is not.
func (e *Elements) IsLarge() bool { return e.tree != nil }

// element returns element i, including any score.
func (e *Elements) element(i int) string {
	if i < e.start || i >= e.end { // only in a tree: the chunk of a small collection has all elements
		leaf, start := e.tree.root.leafAt(i)
		e.chunk = leaf.chunk
		e.start = start
		e.end = start + leaf.count
	}
	return e.chunk.element(i-e.start, e.end-e.start)
}

// Text returns element i without its score.
func (e *Elements) Text(i int) string {
	element := e.element(i)
	start := min(e.kind.prefix(), len(element)) // a damaged element can be shorter than a score
	return element[start:]
}

// Score returns the score of element i of a sorted set.
func (e *Elements) Score(i int) Score {
	score, _ := cutScore(e.element(i))
	return score
}

// SizeOf returns the encoded size of a range of elements. It reports false if they are damaged.
func (e *Elements) SizeOf(from, to int) (size int, ok bool) {
	if e.tree != nil {
		return e.tree.root.sizeBefore(to) - e.tree.root.sizeBefore(from), true
	}
	return e.chunk.sizeOf(from, to), e.chunk.intact(from, to)
}

// Rank returns the position that a member with this score has, or would have, in a sorted set.
func (e *Elements) Rank(score Score, member string) int {
	if e.tree != nil {
		return e.tree.root.rank(score, member)
	}
	return e.chunk.rank(score, member)
}

// Find returns the position of a field or member, or -1.
func (e *Elements) Find(name string) int {
	if e.tree != nil {
		return e.index().find(e, name)
	}
	return e.chunk.find(e.kind, name)
}

// index returns the index of the tree, and builds it on first use. Two programs may build it at the
// same time, which is harmless because they build equal ones.
func (e *Elements) index() *index {
	x := e.tree.index.Load()
	if x == nil {
		x = buildIndex(e)
		e.tree.index.Store(x)
	}
	return x
}
