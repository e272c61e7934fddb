package driver

import (
	"sync"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// ledgerStripes is the number of ledgers over which a node spreads its partitions.
const ledgerStripes = 64

// ledger is the state of the durable calls of some partitions.
type ledger struct {
	// mu serializes those calls, and whatever else changes or copies the durable counters of the
	// partitions. It is taken after the driver's lock, and is not held while waiting for a disk.
	mu sync.Mutex
	// accounts are the counters of which calls have reserved units and not yet charged them.
	accounts map[limiter.CounterID]account
	// holds are the calls whose hold is open. They keep their reservations.
	holds map[holdKey]*durableCall
	// last is, for each subject, the latest call that waits.
	last map[limiter.Subject]*durableCall
	// advances are, for each partition, the marks that its replicas were sent ahead of need.
	advances [ring.Partitions/ledgerStripes + 1]map[limiter.CounterID]advance
	// tentative are the call records in the journal whose calls have not been charged yet.
	tentative map[limiter.CounterID]struct{}
	// grouping is set while a group is open, and group has its changes for the replicas.
	grouping bool
	group    []*confirmation
	// scratch is a reusable buffer for a call's reservations. A call that must wait copies them.
	scratch []reservation
}

type ledgers [ledgerStripes]ledger

func (ls *ledgers) of(p int) *ledger { return &ls[uint(p)%ledgerStripes] }

// lock returns the ledger of a partition, locked and ready for calls.
func (ls *ledgers) lock(p int) *ledger {
	l := ls.of(p)
	l.mu.Lock()
	if l.accounts == nil {
		l.accounts = make(map[limiter.CounterID]account)
		l.holds = make(map[holdKey]*durableCall)
		l.tentative = make(map[limiter.CounterID]struct{})
		l.last = make(map[limiter.Subject]*durableCall)
	}
	return l
}

// with runs do under the lock of a partition's ledger.
func (ls *ledgers) with(p int, do func()) {
	l := ls.of(p)
	l.mu.Lock()
	defer l.mu.Unlock()
	do()
}

func (l *ledger) advancesOf(p int) *map[limiter.CounterID]advance {
	return &l.advances[uint(p)/ledgerStripes]
}

type holdKey struct {
	subject limiter.Subject
	id      limiter.HoldID
}

// account is a counter that has reservations.
type account struct {
	reserved int64
	// mark is what the disks were last told to hold: the count and the reserved units.
	mark limiter.Window
}

func (l *ledger) set(id limiter.CounterID, a account) {
	if a.reserved == 0 {
		delete(l.accounts, id)
	} else {
		l.accounts[id] = a
	}
}

// coveringMark returns the counter's usage plus the reserved units. If the counter is unused or
// belongs to an earlier period, the units stay in the window in which they were reserved.
func (a account) coveringMark(counter limiter.Window, now limiter.Instant) limiter.Window {
	if a.mark.Used > 0 && (counter.Used == 0 || counter.End < a.mark.End && counter.End <= now.Wall) {
		counter = limiter.Window{End: a.mark.End}
	}
	counter.Used += a.reserved
	return counter
}

// markOf returns what the disks must hold of a counter of table.
func (l *ledger) markOf(table *limiter.Table, id limiter.CounterID, now limiter.Instant) limiter.Window {
	return l.accounts[id].coveringMark(table.Window(id), now)
}
