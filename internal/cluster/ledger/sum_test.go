package ledger

import (
	"testing"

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
