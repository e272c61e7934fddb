package ledger

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/limiter"
)

// bookOf returns a book that a cluster began at the time 10 × chain, with one counter.
func bookOf(chain, sequence uint64, units int64) *Book {
	b := &Book{version: version{head: Position{Chain: chain, Term: 2, Sequence: sequence}}}
	b.put(mergedCounter, Value{End: never, Units: units})
	return withEntry(b, newKey(kindOrigin, limiter.Subject{}, 0), origin{chain: chain, began: 10 * int64(chain)}.value())
}

func withEntry(b *Book, key Key, value Value) *Book {
	b.put(key, value)
	return b
}

// inEveryOrder calls check with the result of each way to combine books two at a time.
func inEveryOrder(books []*Book, check func(*Book)) {
	if len(books) == 1 {
		check(books[0])
	}
	for i, a := range books {
		for j, b := range books {
			if i == j {
				continue
			}
			rest := []*Book{combine(a, b, 100, noPolicies)}
			for k, other := range books {
				if k != i && k != j {
					rest = append(rest, other)
				}
			}
			inEveryOrder(rest, check)
		}
	}
}

func TestBooksOfSeparateClustersAddUpOnce(t *testing.T) {
	old := func(o origin) *Book {
		return withEntry(bookOf(1, 5, 1000), newKey(kindOrigin, limiter.Subject{}, 0), o.value())
	}
	damaged := bookOf(3, 5, 600)
	damaged.version.damaged = true
	afterReset := withEntry(combine(bookOf(1, 5, 1000), bookOf(3, 5, 600), 100, noPolicies), mergedCounter, Value{})
	afterReset.version.head.Sequence++
	forgetful := withEntry(combine(bookOf(1, 5, 1000), bookOf(3, 5, 600), 100, noPolicies), newKey(kindOrigin, limiter.Subject{}, tagAddends), Value{})
	otherBillingDay := withEntry(bookOf(3, 5, 600), mergedCounter, Value{End: day, Units: 600})

	for name, c := range map[string]struct {
		books []*Book
		want  int64
	}{
		"three clusters, and older copies of two": {
			[]*Book{bookOf(1, 4, 1200), bookOf(1, 5, 1000), bookOf(3, 4, 500), bookOf(3, 5, 600), bookOf(5, 1, 30)}, 1630,
		},
		"a book of an earlier release":          {[]*Book{old(origin{}), bookOf(3, 4, 500), bookOf(3, 5, 600)}, 1600},
		"another billing day":                   {[]*Book{bookOf(1, 5, 1000), otherBillingDay}, 1600},
		"a restore before the other began":      {[]*Book{old(origin{imported: 20}), bookOf(3, 5, 600)}, 1600},
		"a restore that may be of the other":    {[]*Book{old(origin{imported: 40}), bookOf(3, 5, 600)}, 1000},
		"a version that has lost its ancestors": {[]*Book{old(origin{chain: 3}), bookOf(3, 5, 600)}, 1000},
		"a damaged book":                        {[]*Book{bookOf(1, 5, 1000), damaged}, 1000},
		"a later copy after a reset":            {[]*Book{afterReset, bookOf(3, 6, 607)}, 7},
		"a later copy of a forgotten addend":    {[]*Book{forgetful, bookOf(3, 6, 607)}, 1600},
	} {
		t.Run(name, func(t *testing.T) {
			inEveryOrder(c.books, func(b *Book) {
				if got := b.entries.get(mergedCounter); got.Units != c.want || got.End != limiter.LifetimeEnd {
					t.Fatalf("the counter is %+v, want %d units", got, c.want)
				}
			})
		})
	}
}

// meetNewNode merges the book of a node that has started a cluster of its own, and has decided some calls there.
// The policy's hourly quota spills to its daily one.
func (d *desk) meetNewNode(calls ...*limiter.Call) {
	node := newDesk(d.t)
	node.now = d.now
	for _, call := range calls {
		node.answer(call)
	}
	book := node.keysBook()
	book.version = version{head: Position{Chain: 5, Term: 2, Sequence: 1}}
	book.put(d.originKey(book.partition), origin{chain: 5, began: d.now.Wall}.value())

	policy := Policy{SpillsTo: map[uint64]*limiter.Limit{deskQuota.Tag(): &deskDaily}}
	d.SetPolicies(func(uint64) Policy { return policy })
	d.merge(d.now, d.holding(book.partition), &book.Book, ownership.Complete)
	d.write(nil)
}

// A backup has 30 used, and an operator then subtracts all of it. A new node admits 10 before it finds the
// cluster. A restore of the backup must not bring back the 30.
func TestSumKeepsTheSubtractionsOfAnEmptyCounter(t *testing.T) {
	d := newDesk(t)
	d.do(listed(d.call(limiter.Take, 30)))
	saved := d.backUp()
	d.do(listed(d.adjustment(-30, 1)))
	d.pass(time.Minute)
	d.meetNewNode(listed(d.call(limiter.Take, 10)))
	d.wantPeriods("0=10")

	d.restoreBackup(saved)
	d.wantPeriods("0=10")
}

// An operator has given a customer back all spent credits. The cluster and a new node then admit 80 and 50
// of an allowance of 100. The 30 beyond it must be paid with credits.
func TestSumSpillsToAnEmptyCounter(t *testing.T) {
	d := newDesk(t)
	d.answer(chargingAll(d.call(limiter.Take, 20), &deskDaily))
	d.answer(chargingAll(d.adjustment(-20, 1), &deskDaily))
	d.pass(time.Minute)
	d.answer(spilling(d.call(limiter.Take, 80), deskQuota, deskDaily))
	d.meetNewNode(spilling(d.call(limiter.Take, 50), deskQuota, deskDaily))
	d.wantSums(deskQuota, deskDaily, [2]int64{100, 30})
}

// A customer without an allowance spends 30 credits, and then buys a plan. A new node admits 10 under that
// plan. As in a single cluster, the credits stay spent.
func TestSumLeavesWhatAnEmptyCounterHasSpilled(t *testing.T) {
	d := newDesk(t)
	noAllowance := deskQuota
	noAllowance.Count = 0
	d.answer(spilling(d.call(limiter.Take, 30), noAllowance, deskDaily))
	d.pass(time.Minute)
	d.meetNewNode(spilling(d.call(limiter.Take, 10), deskQuota, deskDaily))
	d.wantSums(deskQuota, deskDaily, [2]int64{10, 30})
}
