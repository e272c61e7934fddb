package ledgersim

import (
	"slices"

	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/cluster/ownership"
)

// backup is that of one partition.
type backup struct {
	partition int
	entries   []ledger.Entry
}

// soleOwner returns the node that has all counts of a partition and alone decides them, or nil if n reaches none.
func (n *node) soleOwner(p int) *node {
	owner := n.locate(p)
	if !n.reaches(owner) {
		return nil
	}
	d := owner.authority.Decide(p, ownership.Durable, owner.clock())
	if d.Mode != ownership.Full || d.Incomplete {
		return nil
	}
	owner.update(func() { owner.inspector.CatchUp(p) })
	return owner
}

func (n *node) reaches(other *node) bool {
	return other != nil && !other.stalled && other.side == n.side
}

func (b *business) backUp(n *node, p int) {
	owner := n.soleOwner(p)
	if owner == nil {
		return
	}
	owner.update(func() {
		entries, err := owner.ledger.Export(owner.Now(), p)
		if err != nil {
			b.failf("%s cannot export p%d: %w", owner.Name, p, err)
		}
		b.tracef("%s p%d exports", owner.Name, p)
		save := func(err error) {
			if err == nil {
				b.tracef("%s p%d makes backup %d", owner.Name, p, len(b.backups))
				b.backups = append(b.backups, backup{p, entries})
			}
		}
		owner.commit(func() (*ledger.Pending, error) { return owner.ledger.NoteBackup(owner.Now(), p) }, save)
	})
}

// restore restores any earlier backup, also of an earlier round. The auditor is not told, because no figure may change.
func (b *business) restore(n *node) {
	if len(b.backups) == 0 {
		return
	}
	number := b.rand.IntN(len(b.backups))
	saved := b.backups[number]
	owner := n.soleOwner(saved.partition)
	if owner == nil {
		return
	}
	hasFallen := slices.ContainsFunc(saved.entries, func(e ledger.Entry) bool {
		isOpen := e.Key.Algorithm.Windowed() && e.End > owner.Now().Wall
		return isOpen && owner.ledger.Estimate(owner.Now(), e.Key).Used < e.Units
	})
	owner.update(func() {
		b.tracef("%s p%d restores backup %d", owner.Name, saved.partition, number)
		restore := func() (*ledger.Pending, error) {
			stored, err := owner.ledger.Restore(owner.Now(), saved.partition, saved.entries, true, make([]bool, len(saved.entries)))
			if err != nil {
				b.failf("%s cannot restore p%d: %w", owner.Name, saved.partition, err)
			}
			return stored, err
		}
		owner.commit(restore, func(err error) {
			switch {
			case err != nil:
			case hasFallen:
				b.count("restore of a count that has fallen since")
			default:
				b.count("restore")
			}
		})
	})
}
