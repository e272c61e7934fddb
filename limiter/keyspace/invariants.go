package keyspace

import "github.com/murmurate/murmurate/internal/invariants"

// checkInvariants checks a new node. Its children were checked when they were made.
func (n *node) checkInvariants() {
	invariants.Check(n.count > 0, "keyspace node: no node is empty")
	if n.isLeaf() {
		invariants.Check(n.size <= maxLeafBytes || n.count == 1, "keyspace node: only a single element exceeds maxLeafBytes")
		invariants.Check(n.chunk.intact(0, n.count), "keyspace node: a leaf has intact offsets")
		return
	}

	invariants.Check(len(n.children) <= maxChildren, "keyspace node: a branch has at most maxChildren children")
	height := n.children[0].height()
	for _, child := range n.children[1:] {
		invariants.Check(child.height() == height, "keyspace node: all leaves have the same depth")
	}
}
