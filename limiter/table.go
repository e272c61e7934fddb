package limiter

import (
	"errors"
	"math"
	"sync"
	"sync/atomic"
	"time"
)

// DefaultMaxKeys is the MaxKeys of a table that does not say.
const DefaultMaxKeys = 10_000_000

// TableOptions configure a [Table]. The zero value is usable.
type TableOptions struct {
	// MaxKeys is a hard bound on live counters. A counter is one limit of
	// one subject; its cool-down, while there is one, and each six calls that
	// a sliding log keeps count as one more, and so does a receipt while it is
	// open, for each limit, and for an hour after it was settled. A concurrency
	// limit counts as one for each of its holders. 0 is DefaultMaxKeys, less
	// than 1 is 1.
	//
	// From some hundred thousand on, a counter takes 60 to 75 bytes, and a log
	// 64 to 128 more for each six calls. A full table also has sketches of its
	// newcomers, one for each limit and two for a SlidingWindow, but no more than
	// eight. One takes 256 bytes for each of MaxKeys, and at most 16 MB up to
	// 10,000,000.
	//
	// Half of it may be reserved for policies: see [Origin].
	MaxKeys int
	// Partitions is in how many pieces the table can be handed over: the arcs
	// of equal length into which they divide the circle of [Subject.Point].
	// 0 or less is [DefaultPartitions]. Each piece has one lock, so with few of
	// them calls wait for each other.
	Partitions int
	// Closed tables begin with every partition closed: see [Table.Open] and
	// [Table.Deposit].
	Closed bool
	// Track makes the table note what calls change, for [Table.Changed], which
	// its owner then must call now and then, as what is noted takes memory.
	Track bool
	// MaxSketchBytes bounds the memory of all sketches together. Smaller sketches
	// deny new keys sooner in a flood. 0 leaves the sizes given for MaxKeys.
	MaxSketchBytes int64
	// MaxDebt is the longest wait that a [Settle] can cause in a token or leaky
	// bucket; the cost beyond it is not charged. 0 is [Limit.DefaultMaxDebt].
	MaxDebt time.Duration
}

// Table holds the counters of one node. It is safe for concurrent use and
// starts no goroutine: its owner calls [Table.Sweep] now and then.
type Table struct {
	shards     []shard
	addresses  []slotAddresses // of each shard's slots
	changes    []changes       // of each shard; nil if they are not tracked
	partitions partitions
	changed    []atomic.Uint64 // a bit for each shard with changes; nil if they are not tracked
	news       chan struct{}   // has room for one signal: there are some
	clock      tableClock
	_          [112]byte // the mark is read by every call, so nothing hot may share its cache lines
	budget     budgets
	options    TableOptions
	sweep      struct {
		sync.Mutex
		shard, slot int // where the next sweep goes on
		sweepProgress
	}
}

// NewTable returns an empty table.
func NewTable(o TableOptions) *Table {
	maxKeys := max(o.MaxKeys, 1)
	if o.MaxKeys == 0 {
		maxKeys = DefaultMaxKeys
	}
	t := &Table{partitions: newPartitions(o), options: o}
	t.shards = make([]shard, shardsFor(maxKeys, t.partitions.len()))
	t.addresses = make([]slotAddresses, len(t.shards))
	if o.Track {
		t.changes = make([]changes, len(t.shards))
		t.changed = make([]atomic.Uint64, (len(t.shards)+63)/64)
		t.news = make(chan struct{}, 1)
	}
	t.budget.limit = int64(maxKeys)
	t.budget.holds.limit = maxHolds
	t.budget.ids.limit = int64(min(max(maxKeys/keysPerID, minIDs), maxIDs))
	t.budget.shardIDs = max(int(t.budget.ids.limit)/len(t.shards), 1)
	t.budget.cells = cellsFor(maxKeys, len(t.shards))
	if o.MaxSketchBytes > 0 {
		t.budget.shardCells = max(o.MaxSketchBytes/cellBytes/int64(len(t.shards)), 1)
	}
	t.budget.maxDebt = o.MaxDebt
	t.clock.init()
	for i := range t.shards {
		t.shards[i].clock = Instant{Mono: minClock, Wall: minClock}
		t.shards[i].budget, t.shards[i].addresses = &t.budget, &t.addresses[i]
		if o.Track {
			t.shards[i].changes = newChanges(t, i)
		}
	}
	return t
}

// Options returns what the table was made with.
func (t *Table) Options() TableOptions { return t.options }

// shardsFor is a power of two: 1,024, where two processors rarely meet, but
// fewer for a small table, and more for a huge one, so that growing a shard
// stays a matter of some hundred microseconds. More shards than partitions
// would stay empty.
func shardsFor(keys, partitions int) int {
	n := 1
	for n < partitions && (n < 1<<10 && n*64 < keys || n*10_000 < keys) {
		n *= 2
	}
	return n
}

// Do decides call at now and fills results, one for each charge in order.
// All charges are decided in one step: if any limit denies, none is charged,
// and every result describes its counter as it is.
//
// Only [Table.SetBack] makes a table's clock run back. Otherwise
// a call counts at the latest time that any
// call on its subject gave, and at most 1 ms before the latest that any
// earlier call on another subject gave. Readings beyond 2^62 ns from 1970
// (the years 1823 to 2116) count as that bound.
//
// Do does not validate limits. One that [Limit.Validate] would refuse is
// forced into range, number by number: the answer is then of little use, but
// no counter is harmed.
//
// A Hold reserves instead, until its Confirm or Cancel comes, or its Lapse has
// passed since now. Neither can happen to a hold twice, nor one after the
// other: repeating them answers as a peek would, for at least two seconds or
// the next 4,096 holds of a shard.
//
// A limit with a Cooldown that denies a Take, an Acquire or a Hold denies
// everything on the subject for that long: its Remaining is 0, and its waits
// are at least what is left. Attempts meanwhile make no difference without
// Extend: they also begin no cool-down of the call's other limits. None begins
// by a denial that is Contended, of a cost that the limit can never hold, of
// cost 0, or of who is Patient; nor by a peek, which sees it. A Reset ends it,
// and so do refunds without which its first denial would not have happened.
// The duration counts that a call gives, so one that was changed takes effect
// at once, but a cool-down that was over stays over. In a full table the
// denial stands and begins none.
//
// A lease has its slots until its Release comes, or its TTL has passed since
// its Acquire or its last Renew. Cool-downs keep others out; its slots stay
// its own.
//
// A Take that needs a new counter while MaxKeys are live is counted in a sketch,
// together with others ([SourceSketch]). It may be denied too early, and is never
// admitted where a counter of its own would deny; one that it gets later goes on
// from there. Sketches are for buckets, and for windows that begin and end for all
// keys at once. They count no call with a Receipt, and no limit that is Durable or
// has a Cooldown.
//
// Errors: a [*CallError] says what is wrong with the call; [ErrElsewhere] means that
// the subject's partition is closed; [ErrFull] is for a call that needs a new
// counter which no sketch can be, or a place for its receipt, while MaxKeys are
// live, or a hold while 65,536 are open in the table or 1,024 on its subject. With
// any of them, nothing was charged and results are void. A Reset of what is in a
// sketch needs a counter too.
func (t *Table) Do(now Instant, call *Call, results []Result) error {
	now = now.clamp()
	if len(results) == 1 && call.isSimpleTake() && t.takeFast(now, math.MaxInt64, call, &results[0]) {
		return nil
	}
	if err := call.validate(len(results)); err != nil {
		return err
	}
	err := t.do(now, math.MaxInt64, call, results, false)
	if err != nil && errors.Is(err, ErrFull) && (t.reclaim(now) || call.Op == Take) {
		err = t.do(now, math.MaxInt64, call, results, true)
	}
	return err
}

// do decides call. last says that no room will be looked for, so that sketches
// count for what there is none for. until is that of DoReserved.
func (t *Table) do(now Instant, until int64, call *Call, results []Result, useSketch bool) error {
	partition := t.partitions.of(call.Subject.Lo)
	s := t.shard(partition)
	s.mu.Lock()
	defer s.mu.Unlock()
	if !t.partitions.isOpen(partition) {
		return ErrElsewhere
	}
	now = t.advance(s, now)
	if call.ID != (CallID{}) {
		clear(results) // of an earlier attempt, which may have been a repeat
	}
	if call.Op == Update {
		return s.update(now, partition, call, results)
	}
	if s.holds != nil {
		s.expireLoans(call.Subject, now)
		s.updateLoanRates(call)
	}
	if call.ID != (CallID{}) {
		return s.runWithID(now, partition, until, call, results, useSketch)
	}
	return s.run(now, partition, until, call, results, useSketch)
}

// run decides call by its operation. The other arguments are those of do.
func (s *shard) run(now Instant, partition uint, until int64, call *Call, results []Result, useSketch bool) error {
	if now.Wall >= until && len(s.preview(nil, now, call, results)) > 0 {
		return ErrNotReserved
	}
	switch call.Op {
	case Take:
		var err error
		if call.Loan.isSet() && call.Lendable() {
			err = s.takeWithLoan(now, call, results)
		} else {
			err = s.take(now, call, results)
		}
		if err != nil && useSketch {
			return s.takeWithSketches(now, call, results)
		}
		return err
	case Reset:
		return s.reset(now, call, results)
	case Hold:
		return s.hold(now, call, results)
	case Confirm:
		if call.Purpose == ForReconcile {
			return s.reconcile(now, partition, call, results)
		}
		return s.confirm(now, call, results)
	case Cancel:
		s.cancel(now, call, results)
	case Acquire:
		return s.acquire(now, call, results)
	case Renew:
		s.renew(now, call, results)
	case Release:
		s.releaseLease(now, call, results)
	case Occupy:
		if call.Purpose == ForReconcile {
			return s.reconcile(now, partition, call, results)
		}
		return s.occupy(now, call, results)
	case Settle:
		return s.settle(now, call, results)
	case Refund:
		if call.Purpose == ForReconcile {
			return s.reconcile(now, partition, call, results)
		}
		s.refund(now, call, results)
	default:
		s.peek(now, call, results)
	}
	return nil
}

// shardOf holds all counters of a subject.
func (t *Table) shardOf(s Subject) *shard { return t.shard(t.partitions.of(s.Lo)) }

// shard holds all counters of a partition.
func (t *Table) shard(partition uint) *shard { return &t.shards[t.shardIndex(partition)] }

// index is that of a partition's shard.
func (t *Table) shardIndex(partition uint) int { return int(partition) & (len(t.shards) - 1) }

// Len is the number of live counters and cool-downs, those included that have
// expired and are not swept yet, the blocks of sliding logs and the slots of
// leases (see MaxKeys), what open holds may come to need, and the places of
// receipts.
func (t *Table) Len() int { return int(t.budget.used.Load()) }
