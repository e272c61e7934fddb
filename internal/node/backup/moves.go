package backup

import (
	"github.com/murmurate/murmurate/internal/node/overrideindex"
	"github.com/murmurate/murmurate/internal/store/backupfile"
	"github.com/murmurate/murmurate/limiter"
)

// moves says where a restore puts the counts of a policy whose latest `murmurate reset --policy NAME --all`
// is not the same in the backup and in the cluster.
type moves struct {
	byScope map[limiter.CounterScope]move
	// byTag is for counts without a scope: those of earlier releases, and those that are not durable.
	byTag shifts
}

type move struct {
	to limiter.CounterScope
	// shift is XORed into the subject.
	shift uint64
}

func newMoves() moves {
	return moves{byScope: make(map[limiter.CounterScope]move), byTag: make(shifts)}
}

// add records that the counts which a policy had after the reset from must still count after the reset to.
// A restore needs that in two cases:
//
//   - The policy was reset after the backup was taken. The backup's counts must come back anyway.
//   - The backup has a reset that the cluster has not had, as when the cluster is new. The restore repeats
//     that reset, and the cluster's quotas must keep their usage.
//
// Such a reset visits no counter. It gives the policy a new salt, which is XORed into the hash of each key,
// so that checks no longer find the old counts. XORing a count's hash with both salts takes the old one out
// and puts the new one in. The key itself is not needed.
func (m moves) add(index *overrideindex.Index, policyName string, limits []backupfile.Limit, from, to overrideindex.Reset) {
	shift := index.SaltOf(from) ^ index.SaltOf(to)
	m.byScope[from.Scope(policyName)] = move{to: to.Scope(policyName), shift: shift}
	m.byTag.add(limits, shift)
}

// apply returns a count under each of its new subjects. It returns nil if no move is for that count.
func (m moves) apply(c backupfile.Entry) (moved []backupfile.Entry) {
	value := toLedger(c).Value
	if move, found := m.byScope[value.Scope()]; found {
		c.ID.Subject.Hi ^= move.shift
		c.Extra = value.MovedTo(move.to, move.shift).Extra
		return []backupfile.Entry{c}
	}
	if value.Scope() != (limiter.CounterScope{}) {
		return nil
	}
	for _, shift := range m.byTag[c.ID.Tag] {
		shifted := c
		shifted.ID.Subject.Hi ^= shift
		moved = append(moved, shifted)
	}
	return moved
}

// applyToTransfer returns the running total of a transfer under the new subject of its counter, and any other entry as it is.
func (m moves) applyToTransfer(e backupfile.Entry) backupfile.Entry {
	total := toLedger(e)
	if !total.IsTransfer() {
		return e
	}
	if move, found := m.byScope[total.Scope()]; found {
		e.ID.Subject.Hi ^= move.shift
		e.Extra = total.WithScope(move.to).Extra
	}
	return e
}
