package ledger

import (
	"cmp"
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/limiter"
)

const (
	// sweepBudget is about how many entries one Sweep examines.
	sweepBudget = 1 << 14
	// sweepPause is the least time between two sweeps of a book.
	sweepPause = int64(30 * time.Second)
	// atOnce is a sweepAt that has always passed.
	atOnce = 1

	// A share may still bring a repeat of a call whose entries have expired. So they linger while the
	// node has at most fewCalls of them, and from an outage until reconcileTime after it.
	linger        = int64(24 * time.Hour)
	fewCalls      = 1 << 15
	reconcileTime = int64(time.Minute)
)

// sweeper is the progress of the removal of expired entries. Each node does that by itself.
type sweeper struct {
	// dueAt is the earliest sweepAt of any book, or 0.
	dueAt int64
	// next is the partition at which to go on.
	next int
	// noneMissingSince is since when no member has been missing, or 0.
	noneMissingSince int64
}

// sweepBy has a book swept no later than at.
func (m *Machine) sweepBy(b *storedBook, at int64) {
	b.sweepAt = earlierOf(b.sweepAt, at)
	m.sweeper.dueAt = earlierOf(m.sweeper.dueAt, at)
}

// earlierOf returns the earlier of two times, of which the first is 0 if it is not set.
func earlierOf(scheduled, at int64) int64 {
	if scheduled == 0 {
		return at
	}
	return min(scheduled, at)
}

// Sweep removes some expired entries, and others if there are too many. Under load it should be called
// several times a second.
func (m *Machine) Sweep(now limiter.Instant) {
	if !m.followClock(now) {
		return
	}
	m.evict(now)
	m.deleteSuperseded(now)
	lingerFor := m.lingerFor(now)
	s := &m.sweeper
	if s.dueAt == 0 || now.Wall < s.dueAt {
		return
	}
	s.dueAt = 0
	budget := sweepBudget
	keepsReceipts := m.keepsReceipts()
	for range m.holdings {
		if budget <= 0 {
			s.dueAt = now.Wall
			return
		}
		h := m.holdings[s.next]
		s.next = (s.next + 1) % len(m.holdings)
		if h == nil {
			continue
		}
		for b := range h.books {
			if b.sweepAt > now.Wall {
				m.sweepBy(b, b.sweepAt)
			} else if b.sweepAt != 0 {
				budget -= b.entries.len()
				m.sweepBook(b, now.Wall, lingerFor, keepsReceipts)
			}
		}
	}
}

// lingerFor returns how long to keep the expired entries of calls at present.
func (m *Machine) lingerFor(now limiter.Instant) int64 {
	s := &m.sweeper
	if m.options.Alone {
		return 0 // without a cluster, no share can bring a repeat
	}
	sharesMayBeInUse := m.authority == nil || ownership.Time(now.Mono) >= m.authority.ExactUntil()
	if sharesMayBeInUse {
		s.noneMissingSince = 0
		return linger
	}
	s.noneMissingSince = cmp.Or(s.noneMissingSince, now.Wall)
	if m.calls <= fewCalls || now.Wall < s.noneMissingSince+reconcileTime {
		return linger
	}
	return 0
}

// keepsReceipts reports whether there is room for the expired receipts that a settlement needs. A node that
// is down may have stored one, and without the entry an open receipt would pass for settled. IDs and
// tickets do not count here, because a busy node always has many.
func (m *Machine) keepsReceipts() bool {
	var receipts int
	for _, h := range m.holdings {
		if h != nil {
			receipts += h.calls[needed]
		}
	}
	return !m.options.Alone && receipts <= fewCalls
}

// shareMayRepeat reports whether an entry is of a call of which a share could bring another attempt.
func shareMayRepeat(kind entryKind, value Value) bool {
	if classOf(kind, value) != spare {
		return kind.isCall()
	}
	return receiptHasID(value)
}

// shareMaySettle reports whether an entry is a receipt that a stored settlement could still need.
func shareMaySettle(kind entryKind, value Value, now int64) bool {
	isNeededReceipt := kind == kindReceipt && classOf(kind, value) == needed
	return isNeededReceipt && now < receiptCheckedAt(value)+shareLife
}

// sweepBook deletes the expired entries and periods of a book, and schedules its next sweep.
func (m *Machine) sweepBook(b *storedBook, now, lingerFor int64, keepsReceipts bool) {
	var next int64
	var periods oldestEnds
	for key, value := range b.entries.all {
		expiry := m.expiryOf(b, key, value)
		if kindOf(key) == kindUsage && expiry <= now {
			value = m.withoutExpired(b, value, now)
			m.set(b, key, value)
			if !value.Exists() {
				continue
			}
			expiry = m.expiryOf(b, key, value)
		}
		expiredFor := now - expiry
		lingers := expiredFor < lingerFor && shareMayRepeat(kindOf(key), value)
		awaited := keepsReceipts && shareMaySettle(kindOf(key), value, now)
		if expiredFor >= 0 && !lingers && !awaited && !periods.needs(&b.Book, key, value) {
			m.set(b, key, Value{})
		} else {
			pause := max(sweepPause, expiredFor) // so it doubles for an entry that outlives its expiry
			due := max(expiry, now+pause)
			next = earlierOf(next, due)
		}
	}
	b.sweepAt = 0
	if next != 0 {
		m.sweepBy(b, next)
	}
	if b.isSparse() || b.entries.len() == 0 {
		b.entries = b.entries.clone() // a map does not shrink
		b.inserted = b.entries.len()
	}
}

// isSparse reports whether a new map for the entries would save enough memory. Deleted entries can keep
// their cells, so even a map of constant length doubles in size if its entries keep changing.
func (b *storedBook) isSparse() bool {
	const smallMap = 8
	return b.inserted > smallMap && b.entries.len() < b.inserted/2
}
