package backup

import (
	"github.com/murmurate/murmurate/internal/node/overrideindex"
	"github.com/murmurate/murmurate/internal/store/backupfile"
	"github.com/murmurate/murmurate/limiter"
)

// moves says where counts go from one reset of their policy to another.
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
