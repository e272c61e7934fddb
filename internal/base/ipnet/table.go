package ipnet

import (
	"cmp"
	"encoding/binary"
	"iter"
	"math/bits"
	"net/netip"
	"slices"
)

// Table is an immutable list of networks. The zero value is empty.
type Table struct {
	networks []netip.Prefix
	// Each family is sorted by first address, and then from the largest network to the smallest.
	ipv4, ipv6 []entry
}

type entry struct {
	first    number
	position int32 // in Table.networks
	outer    int32 // the nearest earlier entry that encloses this one, or -1
}

// number is an address as an integer, which compares faster.
type number struct{ high, low uint64 }

func numberOf(addr netip.Addr) number {
	b := addr.As16()
	return number{binary.BigEndian.Uint64(b[:8]), binary.BigEndian.Uint64(b[8:])}
}

// NewTable returns a table of networks, which may overlap or repeat. The caller must not change them afterwards.
func NewTable(networks []netip.Prefix) Table {
	t := Table{networks: networks}
	for i, network := range networks {
		e := entry{first: numberOf(network.Masked().Addr()), position: int32(i)}
		switch {
		case !network.IsValid(): // it contains nothing
		case network.Addr().Is4():
			t.ipv4 = append(t.ipv4, e)
		default:
			t.ipv6 = append(t.ipv6, e)
		}
	}
	t.arrange(t.ipv4)
	t.arrange(t.ipv6)
	return t
}

// arrange sorts the entries of one family, and links each to the one that encloses it.
func (t *Table) arrange(family []entry) {
	slices.SortFunc(family, func(a, b entry) int {
		return cmp.Or(
			cmp.Compare(a.first.high, b.first.high),
			cmp.Compare(a.first.low, b.first.low),
			cmp.Compare(t.networks[a.position].Bits(), t.networks[b.position].Bits()),
		)
	})
	for i := range family {
		first := t.networks[family[i].position].Masked().Addr()
		family[i].outer = t.outwards(family, int32(i-1), first)
	}
}

// outwards returns the first of entry i and those around it that contains addr, or -1.
func (t *Table) outwards(family []entry, i int32, addr netip.Addr) int32 {
	for i >= 0 && !t.networks[family[i].position].Contains(addr) {
		i = family[i].outer
	}
	return i
}

// Networks returns the list that t was made from. The caller must not change it.
func (t *Table) Networks() []netip.Prefix { return t.networks }

// Len returns the number of networks.
func (t *Table) Len() int { return len(t.networks) }

// Contains reports whether any network contains addr, as [netip.Prefix.Contains] defines that.
func (t *Table) Contains(addr netip.Addr) bool {
	_, i := t.smallest(addr)
	return i >= 0
}

// Containing yields the positions in [Table.Networks] of those that contain addr, the smallest network first.
func (t *Table) Containing(addr netip.Addr) iter.Seq[int] {
	return func(yield func(int) bool) {
		family, i := t.smallest(addr)
		for i >= 0 && yield(int(family[i].position)) {
			i = family[i].outer
		}
	}
}

// smallest returns the entries of addr's family, and the index of the smallest that contains addr, or -1.
func (t *Table) smallest(addr netip.Addr) (family []entry, i int32) {
	family = t.ipv6
	if addr.Is4() {
		family = t.ipv4
	}
	last := len(family) - 1
	if last > 0 {
		last = lastAtOrBefore(family, numberOf(addr))
	}
	return family, t.outwards(family, int32(last), addr)
}

// lastAtOrBefore returns the index of the last entry that begins at or before n, or 0 if there is none.
func lastAtOrBefore(family []entry, n number) int {
	found := 0
	for size := len(family); size > 1; size -= size / 2 {
		// Clients' addresses are unpredictable, so a subtraction is faster than a branch.
		middle := &family[found+size/2].first
		_, borrow := bits.Sub64(n.low, middle.low, 0)
		_, borrow = bits.Sub64(n.high, middle.high, borrow)
		found += size / 2 * int(1-borrow)
	}
	return found
}
