package keyspace

import (
	"encoding/binary"

	"github.com/murmurate/murmurate/internal/base/codec"
)

// A delta turns one version of a collection into another. It is sent to replicas, and never stored.
// All its numbers are uvarints.
//
//	delta  = oldCount oldSize {splice}
//	splice = kept removed inserted {length element}
//
// kept, removed and inserted are numbers of elements. A splice skips the kept elements of the old
// version, removes the next ones, and inserts its own in their place.

// DeltaFrom returns the delta from old to t. It skips the nodes that the trees share, so its time
// and size depend on what has changed.
func (t *Tree) DeltaFrom(old *Tree) string {
	d := differ{buf: make([]byte, 0, 64), old: Elements{tree: old}, new: Elements{tree: t}}
	d.write(old.root.count, old.root.size)

	// A shared node has the same height in both trees, so descend the taller tree to that of the other.
	before := []*node{old.root}
	after := []*node{t.root}
	for range old.root.height() - t.root.height() {
		before = childrenOf(before)
	}
	for range t.root.height() - old.root.height() {
		after = childrenOf(after)
	}
	d.compare(before, after)
	return string(d.buf)
}

// differ walks two trees from left to right, and writes their delta.
type differ struct {
	buf      []byte
	old, new Elements
	// oldAt and newAt are the positions that it has reached.
	oldAt, newAt int
	// kept counts the equal elements since the last splice.
	kept int
}

func (d *differ) write(numbers ...int) {
	for _, n := range numbers {
		d.buf = binary.AppendUvarint(d.buf, uint64(n))
	}
}

func (d *differ) keep(elements int) {
	d.oldAt += elements
	d.newAt += elements
	d.kept += elements
}

// compare walks two runs of nodes that have the same height.
func (d *differ) compare(before, after []*node) {
	places := make(map[*node]int, len(before))
	for i, n := range before {
		places[n] = i
	}

	// The shared nodes divide both runs. Only what lies between them can differ.
	beforeDone := 0
	afterDone := 0
	for j, n := range after {
		if i, shared := places[n]; shared && i >= beforeDone {
			d.compareUnshared(before[beforeDone:i], after[afterDone:j])
			d.keep(n.count)
			beforeDone = i + 1
			afterDone = j + 1
		}
	}
	d.compareUnshared(before[beforeDone:], after[afterDone:])
}

// compareUnshared is like compare for runs that have no node in common.
func (d *differ) compareUnshared(before, after []*node) {
	if len(before) > 0 && len(after) > 0 && !before[0].isLeaf() {
		// Branches that differ can still share children.
		d.compare(childrenOf(before), childrenOf(after))
		return
	}

	// An edit copies its whole leaf. Leave the equal elements at both ends out of the splice.
	removed := countOf(before)
	inserted := countOf(after)
	for min(removed, inserted) > 0 && d.equalAhead(0, 0) {
		d.keep(1)
		removed--
		inserted--
	}
	equalAtEnd := 0
	for min(removed, inserted) > 0 && d.equalAhead(removed-1, inserted-1) {
		equalAtEnd++
		removed--
		inserted--
	}

	if removed > 0 || inserted > 0 {
		d.splice(removed, inserted)
	}
	d.keep(equalAtEnd)
}

// equalAhead compares the elements at the given distances from the current positions.
func (d *differ) equalAhead(inOld, inNew int) bool {
	return d.old.element(d.oldAt+inOld) == d.new.element(d.newAt+inNew)
}

// splice writes a splice at the current positions, and moves past it.
func (d *differ) splice(removed, inserted int) {
	d.write(d.kept, removed, inserted)
	for i := range inserted {
		element := d.new.element(d.newAt + i)
		d.write(len(element))
		d.buf = append(d.buf, element...)
	}
	d.oldAt += removed
	d.newAt += inserted
	d.kept = 0
}

func childrenOf(branches []*node) (children []*node) {
	if len(branches) == 1 {
		return branches[0].children
	}
	for _, n := range branches {
		children = append(children, n.children...)
	}
	return children
}

func countOf(nodes []*node) (elements int) {
	for _, n := range nodes {
		elements += n.count
	}
	return elements
}

// ApplyDelta changes the elements of v by a delta from [Tree.DeltaFrom]. It reports false, and
// changes nothing, if the delta is malformed or is for a collection of another size.
func (v *Value) ApplyDelta(delta string) bool {
	var root *node
	switch {
	case v.Tree != nil:
		root = v.Tree.root
	case chunk(v.Data).isCollection(v.Kind): // the owner's tree had shrunk before it was sent whole
		root = buildTree(chunk(v.Data))
	default:
		return false
	}

	edits, ok := readDelta(delta, root)
	if !ok {
		return false
	}

	root = root.edited(edits)
	hasWholeEntries := root != nil && root.count%v.Kind.Width() == 0
	if !hasWholeEntries || exceedsBounds(v.Kind, root.count, root.size) {
		return false
	}
	v.setRoot(root)
	return true
}

// readDelta returns the edits that a delta makes to old.
func readDelta(delta string, old *node) (edits []Edit, ok bool) {
	r := codec.Reader{Rest: []byte(delta)}
	oldCount := r.Uvarint()
	oldSize := r.Uvarint()
	if oldCount != uint64(old.count) || oldSize != uint64(old.size) {
		return nil, false
	}

	for at := 0; len(r.Rest) > 0; {
		kept := r.Uvarint()
		removed := r.Uvarint()
		inserted := r.Uvarint()
		left := uint64(old.count - at)
		withinOld := kept <= left && removed <= left-kept
		withinDelta := inserted <= uint64(len(r.Rest)) // each element takes at least a byte
		if !withinOld || !withinDelta {
			return nil, false
		}

		at += int(kept)
		for range inserted {
			element := viewChunk(r.Bytes(len(r.Rest)))
			edits = append(edits, Edit{From: at, To: at, Inserts: true, Text: string(element)})
		}
		edits = append(edits, Edit{From: at, To: at + int(removed)})
		at += int(removed)
	}
	return edits, !r.Bad
}
