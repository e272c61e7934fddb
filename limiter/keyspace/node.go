package keyspace

import (
	"slices"
	"sort"

	"github.com/murmurate/murmurate/internal/invariants"
)

// An edit copies one leaf and the branches above it, so both are small.
const (
	maxLeafBytes = 1 << 10
	maxChildren  = 16
)

// node is a node of a B-tree that holds elements by position. It never changes, so the versions of a
// collection share most of their nodes.
//
// Siblings that fit in one node are joined when their parent is edited, so nodes are about half full or more.
//
// Invariants:
//   - No node is empty, and all leaves have the same depth.
//   - A leaf has intact offsets, and at most maxLeafBytes unless it has a single element.
//   - A branch has at most maxChildren children.
type node struct {
	// chunk holds the elements of a leaf. A branch has the chunk of its first leaf, for searches.
	chunk    chunk
	children []*node
	// count and size add up the elements and bytes of the leaves. widest is the size of the largest.
	count, size, widest int
}

func newLeaf(c chunk) *node {
	n := &node{chunk: c, count: c.count(), size: len(c), widest: len(c)}
	if invariants.Enabled {
		n.checkInvariants()
	}
	return n
}

func newBranch(children []*node) *node {
	n := &node{chunk: children[0].chunk, children: children}
	for _, child := range children {
		n.count += child.count
		n.size += child.size
		n.widest = max(n.widest, child.widest)
	}
	if invariants.Enabled {
		n.checkInvariants()
	}
	return n
}

func (n *node) isLeaf() bool { return n.children == nil }

func (n *node) height() (levels int) {
	for ; !n.isLeaf(); n = n.children[0] {
		levels++
	}
	return levels
}

// buildTree returns a tree with a copy of the elements of c, which must be intact.
func buildTree(c chunk) *node { return rootOf(appendLeaves(nil, c, 0, c.count())) }

// rootOf returns the lowest tree that holds the nodes of one level, or nil if there are none.
func rootOf(level []*node) *node {
	if len(level) == 0 {
		return nil
	}
	for len(level) > 1 {
		level = appendBranches(nil, level)
	}

	// Removals can leave a series of branches with one child each.
	root := level[0]
	for len(root.children) == 1 {
		root = root.children[0]
	}
	return root
}

// appendLeaves copies a range of the elements of c into as many leaves as they need.
func appendLeaves(level []*node, c chunk, from, to int) []*node {
	size := c.sizeOf(from, to)
	if size > maxLeafBytes && to-from > 1 {
		middle := (from + to) / 2
		level = appendLeaves(level, c, from, middle)
		return appendLeaves(level, c, middle, to)
	}
	w := newChunkWriter(to-from, size)
	w.copy(c, from, to)
	return appendNode(level, newLeaf(w.chunk()))
}

// appendBranches puts children into as many branches as they need.
func appendBranches(level, children []*node) []*node {
	switch {
	case len(children) == 0:
		return level
	case len(children) <= maxChildren:
		return appendNode(level, newBranch(children))
	}
	// With a shared array, one half would keep the other's old nodes alive.
	middle := len(children) / 2
	level = appendBranches(level, slices.Clone(children[:middle]))
	return appendBranches(level, slices.Clone(children[middle:]))
}

// appendNode appends n to a level, or joins it with the last node if both fit in one.
func appendNode(level []*node, n *node) []*node {
	if len(level) == 0 {
		return append(level, n)
	}
	last := level[len(level)-1]
	switch {
	case n.isLeaf() && last.size+n.size <= maxLeafBytes:
		w := newChunkWriter(last.count+n.count, last.size+n.size)
		last.copyTo(&w)
		n.copyTo(&w)
		level[len(level)-1] = newLeaf(w.chunk())
	case !n.isLeaf() && len(last.children)+len(n.children) <= maxChildren:
		level[len(level)-1] = newBranch(slices.Concat(last.children, n.children))
	default:
		level = append(level, n)
	}
	return level
}

// edited returns the root of a tree with the edits, or nil if they leave no element.
func (n *node) edited(edits []Edit) *node { return rootOf(n.appendEdited(nil, 0, edits)) }

// appendEdited appends the nodes that replace n, whose first element has the position start.
// The first edit can begin before n, and the last can end after it.
func (n *node) appendEdited(level []*node, start int, edits []Edit) []*node {
	// A node that is removed as a whole is not visited, so a large removal takes little time.
	if len(edits) == 1 && !edits[0].insertsFrom(start) {
		from, to := edits[0].within(start, n.count)
		if to-from == n.count {
			return level
		}
	}

	if n.isLeaf() {
		c, _ := n.chunk.edited(start, edits) // a leaf is intact
		switch {
		case c == "":
			return level
		case len(c) > maxLeafBytes:
			return appendLeaves(level, c, 0, c.count())
		}
		return appendNode(level, newLeaf(c))
	}

	children := make([]*node, 0, len(n.children))
	for i, child := range n.children {
		end := start + child.count
		isLast := i == len(n.children)-1 // it also takes the insertions at its end

		// The first own edits concern this child. Without any, the new version shares the child.
		own := 0
		for own < len(edits) && (isLast || edits[own].From < end) {
			own++
		}
		if own == 0 {
			children = appendNode(children, child)
		} else {
			children = child.appendEdited(children, start, edits[:own])
			if edits[own-1].To > end {
				own-- // the removal goes on in the next child
			}
			edits = edits[own:]
		}
		start = end
	}
	return appendBranches(level, children)
}

// leafAt returns the leaf with element i, and the position of its first element.
func (n *node) leafAt(i int) (leaf *node, start int) {
	for !n.isLeaf() {
		next := 0
		for start+n.children[next].count <= i {
			start += n.children[next].count
			next++
		}
		n = n.children[next]
	}
	return n, start
}

// first returns the first element.
func (n *node) first() string { return n.chunk.element(0, n.chunk.count()) }

// rank returns the number of elements that sort before a score and member.
func (n *node) rank(score Score, member string) (position int) {
	for !n.isLeaf() {
		// The answer is in, or just after, the last child that begins before it.
		later := n.children[1:]
		next := sort.Search(len(later), func(i int) bool { return !sortsBefore(later[i].first(), score, member) })
		for _, child := range n.children[:next] {
			position += child.count
		}
		n = n.children[next]
	}
	return position + n.chunk.rank(score, member)
}

// sizeBefore returns the bytes of the first count elements, with their offsets.
func (n *node) sizeBefore(count int) (size int) {
	if n.isLeaf() {
		return n.chunk.sizeOf(0, count)
	}
	for _, child := range n.children {
		if count < child.count {
			return size + child.sizeBefore(count)
		}
		count -= child.count
		size += child.size
	}
	return size
}

// copyTo adds all elements to w.
func (n *node) copyTo(w *chunkWriter) {
	if n.isLeaf() {
		w.copy(n.chunk, 0, n.count)
	}
	for _, child := range n.children {
		child.copyTo(w)
	}
}

// appendChunk appends all elements to b, encoded as one chunk.
func (n *node) appendChunk(b []byte) []byte {
	start := len(b)
	b = slices.Grow(b, n.size)[:start+n.size]
	n.copyTo(&chunkWriter{buf: b[start:], elementAt: n.count * offsetBytes})
	return b
}
