package keyspace

import "errors"

// Edit removes the elements from From to just before To, and can put one in their place.
//
// A list of edits is sorted by position and has no overlaps. All its positions are those from
// before the first edit.
type Edit struct {
	From, To int
	// The new element, if Inserts is set, is Text. If Scored is set, Score comes before it.
	Inserts, Scored bool
	// Order is for the caller, to sort insertions at the same position.
	Order int32
	Score Score
	Text  string
}

// within returns the range that e removes from the count elements at start, relative to start.
func (e *Edit) within(start, count int) (from, to int) {
	return max(e.From-start, 0), min(e.To-start, count)
}

// insertsFrom reports whether e inserts an element at or after a position.
func (e *Edit) insertsFrom(start int) bool { return e.Inserts && e.From >= start }

// size returns the bytes of the new element, with its offset.
func (e *Edit) size() int {
	if e.Scored {
		return offsetBytes + scoreBytes + len(e.Text)
	}
	return offsetBytes + len(e.Text)
}

// The errors of [Elements.Store].
var (
	ErrDamaged  = errors.New("the collection is damaged")
	ErrTooLarge = errors.New("the collection would be too large")
)

// Store applies a list of edits to the elements of e, and puts the result in v. If no element is
// left, v becomes the zero Value. Store keeps no reference to the texts of the edits, and e goes on
// reading the old version. After an error, v is unchanged.
//
// In a hash or set, the edits may only remove whole entries, replace the values of fields, and add
// whole entries at the end.
func (e *Elements) Store(v *Value, edits []Edit) error {
	if e.tree != nil {
		return e.storeTree(v, edits)
	}

	c, ok := e.chunk.edited(0, edits)
	switch {
	case !ok:
		return ErrDamaged
	case c == "":
		*v = Value{}
	case len(c) <= maxFlatBytes:
		v.Kind = e.kind
		v.Data = string(c)
	case !c.isCollection(e.kind):
		// The collection is about to become a tree, whose code trusts every offset. So far only
		// the offsets next to the edits have been checked.
		return ErrDamaged
	case exceedsBounds(e.kind, c.count(), len(c)):
		return ErrTooLarge
	default:
		v.Kind = e.kind
		v.setRoot(buildTree(c))
	}
	return nil
}

// storeTree is [Elements.Store] for a large collection.
func (e *Elements) storeTree(v *Value, edits []Edit) error {
	root := e.tree.root.edited(edits)
	if root == nil {
		*v = Value{}
		return nil
	}
	if exceedsBounds(e.kind, root.count, root.size) {
		return ErrTooLarge
	}

	v.setRoot(root)
	if v.Tree != nil && e.kind != List {
		// Even a write that finds nothing by name builds the index. Otherwise such writes could keep
		// replacing the version that a slow program is indexing, and that program would never finish.
		next := e.index().edited(e.kind, edits, root)
		v.Tree.index.Store(next)
	}
	return nil
}

func exceedsBounds(kind Kind, elements, size int) bool {
	return elements > MaxEntries*kind.Width() || size > MaxCollectionBytes
}
