package ledger

import (
	"cmp"
	"slices"

	"github.com/murmurate/murmurate/cluster/ownership"
)

// A branch is a sequence of records in which each owner began with all that its predecessors had
// confirmed. A partition stays on one branch until it is opened without a complete copy, or by
// another cluster.

// Position is a place on a branch.
type Position struct {
	// Chain identifies the cluster, and Opened is the term in which the branch began. Opened is 0
	// for the branch with which the cluster started.
	Chain, Opened uint64
	// Term is that of the latest owner.
	Term uint64
	// Sequence numbers the records of the branch.
	Sequence uint64
	// Epoch is one in which the book was a complete copy, or 0. Every copy of that epoch or a later one
	// had to confirm the book's records.
	Epoch uint64
}

// noChain is the Chain of counts that no cluster has ordered. Their Opened is random.
const noChain = 0

// lostHead is the head of a damaged book that has lost its version. Any record of a cluster reaches it, or
// else its old counts would undo the refunds and resets of an intact book.
var lostHead = Position{Chain: noChain, Sequence: 1}

func (p Position) sameBranch(other Position) bool {
	return p.Chain == other.Chain && p.Opened == other.Opened
}

// reaches reports whether a book at p has every confirmed record of a book at other. The term counts
// first: what an earlier owner has written beyond its successor's start was never confirmed.
func (p Position) reaches(other Position) bool {
	if other == lostHead && p.Chain != noChain {
		return p.Sequence > 0
	}
	order := cmp.Or(cmp.Compare(p.Term, other.Term), cmp.Compare(p.Sequence, other.Sequence))
	return p.sameBranch(other) && order >= 0
}

// covers is like reaches, but also holds if other is ahead only by records that were waiting for the book at p.
func (p Position) covers(other Position) bool {
	wasAwaited := p.sameBranch(other) && other.Epoch > 0 && p.Epoch >= other.Epoch
	return wasAwaited || p.reaches(other)
}

// maxAncestors bounds the earlier branches that a version lists.
const maxAncestors = 64

// version says which records a book has. It is a version vector with one position for each branch.
type version struct {
	// head is on the branch that the book's owner extends. It is zero in a new book.
	head Position
	// ancestors are on the other branches, the latest first. The slice is replaced, never changed.
	ancestors []Position
	// damaged is set if the disk has lost some of those records.
	damaged bool
}

func (v *version) positions() []Position {
	if v.head == (Position{}) {
		return v.ancestors
	}
	return append([]Position{v.head}, v.ancestors...)
}

func (p Position) hasRecords() bool { return p.Sequence > 0 }

func (v *version) hasRecords() bool {
	return v.head.hasRecords() || slices.ContainsFunc(v.ancestors, Position.hasRecords)
}

// records returns the number of records on all branches.
func (v *version) records() (n uint64) {
	for _, p := range v.positions() {
		n += p.Sequence
	}
	return n
}

// sharesChain reports whether some cluster has written records of both versions.
func (v *version) sharesChain(other *version) bool {
	for _, own := range v.positions() {
		sameChain := func(p Position) bool { return p.hasRecords() && p.Chain == own.Chain }
		if own.hasRecords() && slices.ContainsFunc(other.positions(), sameChain) {
			return true
		}
	}
	return false
}

// includes reports whether a book with the version other has nothing to add to one with v.
func (v *version) includes(other *version) bool { return v.matchesAll(other, Position.reaches) }

// covers reports whether a book with the version other adds only records that were in doubt when it was last a copy.
func (v *version) covers(other *version) bool { return v.matchesAll(other, Position.covers) }

// matchesAll reports whether v has a match for each branch on which other has records.
func (v *version) matchesAll(other *version, match func(own, other Position) bool) bool {
	own := v.positions()
	for _, p := range other.positions() {
		reached := !v.damaged && slices.ContainsFunc(own, func(o Position) bool { return match(o, p) })
		if p.hasRecords() && !reached {
			return false
		}
	}
	return true
}

// needs reports whether a copy with the version v and the given gap gains something from a stray. Even a
// stray without further records can close a gap, by showing that none was confirmed until a later epoch.
func (v *version) needs(stray *version, gap ownership.Gap) bool {
	hasUnknownEpoch := func(p Position) bool {
		knows := func(own Position) bool { return own.sameBranch(p) && own.Epoch >= p.Epoch }
		return p.Epoch > 0 && !slices.ContainsFunc(v.positions(), knows)
	}
	hasLaterEpoch := gap == ownership.AllLost && slices.ContainsFunc(stray.positions(), hasUnknownEpoch)
	return hasLaterEpoch || !v.includes(stray)
}

// isOwnedInTermOf reports whether the owner of the copy's term has the book already.
func (v *version) isOwnedInTermOf(c ownership.Copy) bool {
	return v.head.Chain == chainID(c.Span.Chain) && v.head.Term >= c.Term
}

// fork makes head the start of a new branch.
func (v *version) fork(head Position) {
	v.ancestors = latestBranches(v.positions())
	v.head = head
}

func latestBranches(positions []Position) []Position {
	return positions[:min(len(positions), maxAncestors)]
}

// join adds the records of other to v, which keeps its branch.
func (v *version) join(other *version) {
	all := slices.Clone(v.positions())
	for _, p := range other.positions() {
		i := slices.IndexFunc(all, p.sameBranch)
		if i < 0 {
			all = append(all, p)
			continue
		}
		epoch := max(all[i].Epoch, p.Epoch)
		if p.reaches(all[i]) {
			all[i] = p
		}
		all[i].Epoch = epoch
	}
	if len(all) > 0 {
		v.head = all[0]
		v.ancestors = latestBranches(all[1:])
	}
}

// chainID returns the Position.Chain of a cluster. It is never noChain.
func chainID(c ownership.Chain) uint64 {
	return hashOf(c.Rank, uint64(c.Founded), uint64(c.Founder.ID), c.Founder.Instance) | 1
}

func (p Position) append(b []byte) []byte {
	return appendFields(b, p.Chain, p.Opened, p.Term, p.Sequence, p.Epoch)
}

func (f *fields) position() Position {
	return Position{Chain: f.next(), Opened: f.next(), Term: f.next(), Sequence: f.next(), Epoch: f.next()}
}

// headValue returns the entry of kindHead. A cluster's first branch needs none until it has a record.
func (v *version) headValue() Value {
	doubtsAncestors := v.damaged && len(v.ancestors) > 0 // the damage may have cost the head itself
	if v.head.Opened == 0 && v.head.Sequence == 0 && !doubtsAncestors {
		return Value{}
	}
	var buf [48]byte
	value := Value{End: never, Extra: string(v.head.append(buf[:0]))}
	if v.damaged {
		value.Units = 1
	}
	return value
}

// headOf is the inverse of headValue.
func headOf(v Value) (head Position, damaged bool) {
	f := fields{v.Extra}
	return f.position(), v.Units != 0
}

// ancestorsValue returns the entry of kindAncestors.
func (v *version) ancestorsValue() Value {
	if len(v.ancestors) == 0 {
		return Value{}
	}
	return Value{End: never, Extra: encodePositions(v.ancestors)}
}

func ancestorsOf(v Value) []Position { return readPositions(v.Extra) }

func encodePositions(positions []Position) string {
	var b []byte
	for _, p := range positions {
		b = p.append(b)
	}
	return string(b)
}

func readPositions(extra string) (positions []Position) {
	for f := (fields{extra}); f.rest != "" && len(positions) < maxAncestors; {
		positions = append(positions, f.position())
	}
	return positions
}
