package keyspace

import "hash/maphash"

// index finds the fields or members of one version of a large collection by name. It maps a name to a
// score, from which a search gives the position. A hash or a set has no scores, so the index gives
// its entries rising serial numbers in their place.
//
// A removal leaves its names in the index, so that trimming a log takes the same time however many
// members it removes. A lookup therefore checks the element that it finds. An insertion drops some
// names whose scores are below the lowest, which keeps up with a log. If too many removed names
// collect all the same, the index is built again.
//
// Like keys, names are known by a hash. It has 64 bits and a random seed.
type index struct {
	scores trie
	names  int // in scores, including removed ones

	// serials has an element for each entry of a hash or set. It is nil for a sorted set.
	serials    *node
	nextSerial Score
}

// The most memory that an index takes for each entry, including its share of removed names.
const (
	indexBytesPerEntry  = 28
	serialBytesPerEntry = 16
)

// entriesPerRemovedName bounds the removed names that an index keeps before it is built again.
const entriesPerRemovedName = 4

var nameSeed = maphash.MakeSeed()

func hashName(name string) uint64 { return maphash.String(nameSeed, name) }

func buildIndex(e *Elements) *index {
	width := e.kind.Width()
	entries := make([]trieEntry, e.count/width)
	for i := range entries {
		name := e.Text(i * width)
		entries[i] = trieEntry{hash: hashName(name), score: Score(i)}
		if e.kind == SortedSet {
			entries[i].score = e.Score(i)
		}
	}

	n := len(entries)
	scratch := make([]trieEntry, n)
	x := &index{scores: buildTrie(entries, scratch, 0), names: n}

	if e.kind != SortedSet {
		// The serial numbers form a sorted set with empty members. The rank of a serial number is
		// then the position of its entry, however many earlier entries have been removed.
		w := newChunkWriter(n, n*(offsetBytes+scoreBytes))
		for serial := range Score(n) {
			w.insert(&Edit{Scored: true, Score: serial})
		}
		x.serials = buildTree(w.chunk())
		x.nextSerial = Score(n)
	}
	return x
}

// find returns the position of a name in e, or -1.
func (x *index) find(e *Elements, name string) int {
	score, known := x.scores.get(hashName(name))
	if !known {
		return -1
	}

	var at int
	if e.kind == SortedSet {
		at = e.Rank(score, name)
	} else {
		at = e.kind.Width() * x.serials.rank(score, "")
	}
	if at == e.count || e.Text(at) != name {
		return -1 // the name has been removed, but is still in the index
	}
	return at
}

// edited returns the index of the tree that the edits have made, or nil if it is time to build a new one.
func (x *index) edited(kind Kind, edits []Edit, root *node) *index {
	next := *x
	if kind == SortedSet {
		next.addMembers(edits, root)
	} else {
		next.editEntries(edits, kind.Width())
	}

	entries := root.count / kind.Width()
	removedNames := next.names - entries
	if removedNames > entries/entriesPerRemovedName {
		return nil
	}
	return &next
}

// add records the score of a name. lowest is the lowest score in the collection, so any name with a
// lower one has been removed and can be dropped.
func (x *index) add(name string, score, lowest Score) {
	entry := trieEntry{hash: hashName(name), score: score}
	scores, growth := x.scores.with(entry, lowest, 0)
	x.scores = scores
	x.names += growth
}

// addMembers updates the index for the edits of a sorted set.
func (x *index) addMembers(edits []Edit, root *node) {
	lowest, _ := cutScore(root.first())
	for _, e := range edits {
		if e.Inserts {
			x.add(e.Text, e.Score, lowest)
		}
	}
}

// editEntries updates the index for the edits of a hash or set.
func (x *index) editEntries(edits []Edit, width int) {
	lowest, _ := cutScore(x.serials.first())
	serialEdits := make([]Edit, 0, 4)
	for i := 0; i < len(edits); i++ {
		e := edits[i]
		from := e.From / width
		to := e.To / width
		switch {
		case !e.Inserts:
			serialEdits = append(serialEdits, Edit{From: from, To: to})
		case e.From == e.To: // otherwise it only replaces the value of a field
			serialEdits = append(serialEdits, Edit{From: from, To: to, Inserts: true, Scored: true, Score: x.nextSerial})
			x.add(e.Text, x.nextSerial, lowest)
			x.nextSerial++
			i += width - 1 // skip the value of a new field
		}
	}
	if len(serialEdits) > 0 {
		x.serials = x.serials.edited(serialEdits)
	}
}
