package limiter

import "fmt"

// NewTestTable is NewNodeTable, which this package cannot import. Only a test of what a table does
// without Forget calls NewTable.
func NewTestTable(o TableOptions) *Table {
	o.Forget = true
	return NewTable(o)
}

// Reserve makes room for n more cells in every shard.
func (t *Table) Reserve(n int) {
	for i := range t.shards {
		s := &t.shards[i].cells
		*s = s.rebuilt(n, t.options.Forget)
	}
}

// ForgetPaces makes the buckets like those that an earlier release has stored.
func (t *Table) ForgetPaces() {
	for i := range t.shards {
		for j := range t.shards[i].cells.entries {
			e := t.shards[i].cells.at(j)
			e.pace = 0
			e.flags &^= (lowered | raised)
		}
	}
}

// Audit counts the entries of a table that forgets, and returns an error if a group's counts differ.
func (t *Table) Audit() error {
	if !t.options.Forget {
		return nil
	}

	entries := make(map[account]int64)
	cells := make(map[account]int64)
	for i := range t.shards {
		t.shards[i].recount(entries, cells)
	}

	for o := range t.budget.groups {
		for place := range t.budget.groups[o].used() {
			ordinary := account{origin: Origin(o), place: uint8(place)}
			essential := account{origin: Origin(o), place: uint8(place), essential: true}
			g := t.budget.groups.of(ordinary)
			got := [...]int64{g.ordinary.Load(), g.cells.Load(), g.essential.Load()}
			want := [...]int64{entries[ordinary], cells[ordinary], entries[essential]}
			if got != want {
				return fmt.Errorf("%+v counts %v ordinary entries, cells and essential entries, but has %v", ordinary, got, want)
			}
		}
	}
	return nil
}

func (s *shard) recount(entries, cells map[account]int64) {
	for i := range s.cells.len() {
		if e := s.cells.at(i); s.cells.full(i) {
			cells[s.accountOf(e)]++
			entries[s.accountOf(e)] += int64(1 + s.blocksOf(e))
		}
	}
	for _, v := range s.allValues() {
		entries[redisAccount] += int64(entriesOf(&v.Value))
	}
	if s.receipts != nil {
		for _, open := range s.receipts.open {
			for i := range open {
				entries[open[i].account]++
			}
		}
	}
	if s.holders != nil {
		for _, holders := range s.holders.byCounter {
			for _, h := range holders {
				entries[account{origin: holderOrigin(h.inline), place: h.place, essential: true}]++
			}
		}
	}
}
