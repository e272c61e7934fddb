package keyspace

import "slices"

const (
	trieBits   = 3
	trieFanout = 1 << trieBits
	maxBucket  = 64
)

// trie is an immutable map from hashes to scores. Each level uses trieBits more bits of the hash.
type trie struct {
	children *[trieFanout]trie
	bucket   []trieEntry // if there are no children
}

type trieEntry struct {
	hash  uint64
	score Score
}

// branchOf returns which child of a trie at the given depth holds hash.
func branchOf(hash uint64, depth int) uint64 { return (hash >> (depth * trieBits)) % trieFanout }

// buildTrie returns a trie of the entries. It overwrites both slices, which have the same length.
func buildTrie(entries, scratch []trieEntry, depth int) trie {
	outOfBits := depth*trieBits >= 64 // a damaged value can repeat a name
	if len(entries) <= maxBucket || outOfBits {
		return trie{bucket: append([]trieEntry(nil), entries...)}
	}

	// Sort the entries into scratch by counting.
	var starts [trieFanout + 1]int
	for _, e := range entries {
		starts[branchOf(e.hash, depth)+1]++
	}
	for i := range trieFanout {
		starts[i+1] += starts[i]
	}
	next := starts
	for _, e := range entries {
		branch := branchOf(e.hash, depth)
		scratch[next[branch]] = e
		next[branch]++
	}

	// The two slices swap roles at each level, so no level allocates its own.
	children := new([trieFanout]trie)
	for i := range children {
		from := starts[i]
		to := starts[i+1]
		children[i] = buildTrie(scratch[from:to], entries[from:to], depth+1)
	}
	return trie{children: children}
}

func (t trie) get(hash uint64) (Score, bool) {
	for depth := 0; t.children != nil; depth++ {
		t = t.children[branchOf(hash, depth)]
	}
	for _, e := range t.bucket {
		if e.hash == hash {
			return e.score, true
		}
	}
	return 0, false
}

// with returns a copy of t that includes e. It copies only the bucket of e and the path to it, and
// drops the entries of that bucket whose score is below floor. growth is the change in the number
// of entries, and can be negative.
func (t trie) with(e trieEntry, floor Score, depth int) (next trie, growth int) {
	if t.children != nil {
		children := *t.children
		branch := branchOf(e.hash, depth)
		children[branch], growth = children[branch].with(e, floor, depth+1)
		return trie{children: &children}, growth
	}

	bucket := make([]trieEntry, 0, len(t.bucket)+1)
	for _, old := range t.bucket {
		if old.hash != e.hash && old.score >= floor {
			bucket = append(bucket, old)
		}
	}
	bucket = append(bucket, e)
	growth = len(bucket) - len(t.bucket)

	if len(bucket) > maxBucket {
		return buildTrie(bucket, slices.Clone(bucket), depth), growth
	}
	return trie{bucket: bucket}, growth
}
