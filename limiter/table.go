package limiter

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/internal/invariants"
)

// DefaultMaxKeys is the default for [TableOptions.MaxKeys].
const DefaultMaxKeys = 10_000_000

// TableOptions configure a [Table]. The zero value is usable.
type TableOptions struct {
	// MaxKeys bounds the number of entries in the table. Zero means [DefaultMaxKeys], and a
	// negative value means 1. Each of these takes one entry:
	//
	//   - a counter, which is one limit of one subject
	//   - an active pause or cooldown, or a cooldown that an [Escalation] remembers
	//   - every six calls in a sliding log that has more than one
	//   - each holder of a concurrency limit
	//   - each limit of an open receipt
	//   - every 64 bytes of a Redis value, plus two entries for the value itself
	//
	// From a few hundred thousand entries on, a counter takes 60 to 75 bytes, and a log
	// another 64 to 128 per six calls.
	//
	// Settled receipts take no entries. They have a separate budget of 176 bytes per entry of
	// MaxKeys, but at least 4 MiB and at most 256 MiB. In a busy table, most take 12 bytes each.
	//
	// With Forget, half of the entries may be reserved for policies; see [Origin].
	MaxKeys int
	// Partitions is the number of equal ranges of [Subject.Point] that can be handed off or
	// replicated separately. Zero or less means [DefaultPartitions]. Calls in one partition
	// share a lock, so a small number causes contention.
	Partitions int
	// Closed makes every partition start closed; see [Table.Open] and [Table.Deposit].
	Closed bool
	// Track makes the table record changes for replication. They use memory until
	// [Table.Changed] collects them, so call it regularly.
	Track bool
	// MaxDebt is the longest wait that a [Settle] can cause in a token or leaky
	// bucket; the cost beyond it is not charged. Zero means [Limit.DefaultMaxDebt].
	MaxDebt time.Duration
	// Forget is set in a node's tables. A full table then forgets the least used counters of the
	// [Charge.Group] that takes the most room. It never forgets durable, billed or conserved counters,
	// concurrency slots or Redis keys. If those fill MaxKeys, other entries may exceed it by less than half.
	//
	// Without Forget, a full table refuses every new entry with [ErrFull].
	Forget bool
}

// Table holds the counters of one node. It is low-level; applications run checks through a
// node or a client.
//
// A Table is safe for concurrent use. It starts no goroutines, so its owner must call
// [Table.Sweep] regularly.
type Table struct {
	shards     []shard
	addresses  []cellAddresses // one per shard
	changes    []changes       // one per shard; nil without TableOptions.Track
	partitions partitions
	changed    []atomic.Uint64 // one bit per shard with pending changes; nil without Track
	news       chan struct{}   // signals pending changes; has capacity 1
	clock      tableClock
	_          [112]byte // every call reads clock, so keep written fields off its cache lines
	budget     budgets
	options    TableOptions
	sweep      struct {
		sync.Mutex
		shard, cell int // where the next sweep resumes
		sweepProgress
	}
	forgetter       forgetter
	earlierCounters atomic.Bool // see HadEarlierCounters
}

// NewTable returns an empty table.
func NewTable(o TableOptions) *Table {
	maxKeys := max(o.MaxKeys, 1)
	if o.MaxKeys == 0 {
		maxKeys = DefaultMaxKeys
	}

	t := &Table{partitions: newPartitions(o), options: o}
	shards := shardsFor(maxKeys, t.partitions.len())
	t.shards = make([]shard, shards)
	t.addresses = make([]cellAddresses, shards)
	if o.Track {
		t.changes = make([]changes, shards)
		t.changed = make([]atomic.Uint64, (shards+63)/64)
		t.news = make(chan struct{}, 1)
	}
	t.budget.init(o, maxKeys, shards)
	t.clock.init()

	for i := range t.shards {
		s := &t.shards[i]
		s.clock = Instant{Mono: minClock, Wall: minClock}
		s.pausedUntil = minClock
		s.budget = &t.budget
		s.addresses = &t.addresses[i]
		if o.Track {
			s.changes = newChanges(t, i)
		}
	}
	return t
}

// Options returns the options that were passed to [NewTable].
func (t *Table) Options() TableOptions { return t.options }

// These constants determine the number of shards; see shardsFor.
const (
	usualShards       = 1 << 10
	keysPerSmallShard = 64
	keysPerLargeShard = 10_000
)

// shardsFor returns the number of shards, a power of two. The usual 1,024 make lock
// contention rare. A small table gets fewer, and a huge one more, so that growing a shard
// takes a few hundred microseconds. The number stops doubling once each partition has its
// own shard.
func shardsFor(keys, partitions int) int {
	shards := 1
	for shards < partitions {
		keysPerShard := keysPerSmallShard
		if shards >= usualShards {
			keysPerShard = keysPerLargeShard
		}
		if shards*keysPerShard >= keys {
			break
		}
		shards *= 2
	}
	return shards
}

// Do decides call at now and fills results, one for each charge in order. The call is
// atomic: if any limit denies it, nothing is charged, and the results describe the
// unchanged counters. See [Op] for the operations.
//
// Do does not validate limits. It clamps the numbers of a limit that [Limit.Validate] would
// reject, which may give useless results but corrupts no counter.
//
// # Time
//
// A table's clock never runs backward, except through [Table.SetBack]. A call is decided no
// earlier than previous calls on its subject, and at most 1 ms earlier than previous calls
// on other subjects. Times are clamped to within 2^62 ns of 1970, the years 1823 to 2116.
//
// # Holds
//
// A hold stays open until its Confirm or Cancel, or until its Lapse has passed. A second
// Confirm or Cancel acts like Peek for at least two seconds, or until 4,096 more holds have
// ended in the shard.
//
// # Cooldowns
//
// When a limit with a Cooldown denies a Take, Acquire or Hold, it keeps denying the subject
// for that long. Its Remaining is 0, and its waits are at least the time left. Unless
// Extend is set, further attempts neither restart the cooldown nor start one for the call's
// other limits. Existing concurrency leases keep their slots.
//
// No cooldown starts for a Peek, a Patient call, a Contended denial, a cost of 0 or a cost
// above the capacity, or when the table is full. A Reset ends a cooldown, as do refunds
// that would have let the first denied call pass. A changed Cooldown takes effect at once,
// but does not revive a cooldown that has ended.
//
// # Errors
//
// Do returns a [*CallError] for an invalid call, and [ErrElsewhere] if the subject's
// partition is closed. It returns [ErrFull] if the call needs a new entry for which the table
// has no room (see [TableOptions.Forget]), and for a Hold when 65,536 are open in the table or
// 1,024 on the subject.
// After an error, nothing has been charged and results are invalid.
func (t *Table) Do(now Instant, call *Call, results []Result) error {
	now = now.clamp()
	if len(results) == 1 && call.isSimpleTake() {
		decided := t.takeFast(now, call, results)
		if decided {
			return nil
		}
	}

	if err := call.validate(len(results)); err != nil {
		return err
	}

	err := t.do(now, call, results)
	if err == nil || !errors.Is(err, ErrFull) {
		return err
	}

	// Expired entries may be all that fills the table.
	freed := t.reclaim(now)
	if freed {
		return t.do(now, call, results)
	}
	return err
}

// do locks the subject's shard and decides a validated call.
func (t *Table) do(now Instant, call *Call, results []Result) (err error) {
	partition := t.partitions.of(call.Subject.Lo)
	s := t.shard(partition)
	s.mu.Lock()
	defer t.unlockAndForget(s)

	// Withdraw closes a partition under this lock, so no call changes counters that have left.
	if !t.partitions.isOpen(partition) {
		return ErrElsewhere
	}

	now = t.advance(s, now)

	hasID := call.ID != (CallID{})
	if hasID {
		clear(results) // they may be left from an earlier attempt that was a repeat
	}

	// Plain counters and Redis values have no limits, so the remaining steps do not apply to them.
	if call.Op == Update {
		return s.update(now, partition, call, results)
	}
	if call.Op == Execute {
		return t.execute(s, now, call, results)
	}

	if call.Charges[0].Group == unnamedGroup {
		call = s.withSharedCounts(now, call)
	}
	if s.holds != nil {
		s.expireLoans(call.Subject, now)
		s.updateLoanRates(call)
	}
	if call.FinalUpTo.Lo != 0 && s.tentative != nil {
		s.tentative.dropUpTo(call.FinalUpTo)
	}

	notifies := call.notifies() && call.Op.mayCharge()
	if notifies {
		s.armThresholds(now, call)
	}

	// A call that only tests cooldowns charges nothing. If its ID were recorded, a later call with
	// the real costs would be taken for a repeat.
	if hasID && !call.CooldownOnly() {
		err = s.runWithID(now, partition, call, results)
	} else {
		err = s.run(now, partition, call, results)
	}

	if notifies && err == nil {
		s.reportThresholds(now, call, results)
	}

	if invariants.Enabled {
		s.checkInvariants()
	}
	return err
}

// run dispatches call by its Op.
func (s *shard) run(now Instant, partition uint, call *Call, results []Result) error {
	if call.Recheck && call.Op == Peek {
		return s.peekAtRoom(now, call, results)
	}

	// Once a hold has expired, other calls may have taken the units that it reserved.
	if call.Recheck && (s.lostHold(now, call) || s.holdHasLostRoom(now, call)) {
		stillFits := s.peek(now, call, results)
		if !stillFits {
			return nil
		}
	}

	if call.Tentative && (call.Op == Take || call.Op == Acquire) {
		s.takeTentatively(now, call, results)
		return nil
	}
	if call.Tentative && call.Op == Refund {
		s.takeBack(now, call, results)
		return nil
	}

	switch call.Op {
	case Take:
		var err error
		if call.Loan.isSet() && call.Lendable() {
			err = s.takeWithLoan(now, call, results)
		} else {
			err = s.take(now, call, results)
		}
		if err == nil && call.Reserve {
			s.reserve(now, call, results)
		}
		return err
	case Reset:
		s.reset(now, call, results)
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
	case Pause:
		return s.pause(now, call, results)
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

// shardOf returns the shard that holds the subject.
func (t *Table) shardOf(s Subject) *shard { return t.shard(t.partitions.of(s.Lo)) }

// shard returns the shard that holds the partition.
func (t *Table) shard(partition uint) *shard { return &t.shards[t.shardIndex(partition)] }

// shardIndex returns the index of the shard that holds the partition.
func (t *Table) shardIndex(partition uint) int { return int(partition) & (len(t.shards) - 1) }

// Empty reports whether the table has neither entries nor settled receipts.
func (t *Table) Empty() bool { return t.Len() == 0 && t.budget.settled.used.Load() == 0 }

// Len returns the number of entries that count toward [TableOptions.MaxKeys]. It includes
// expired entries that have not been swept, and those reserved by open holds.
func (t *Table) Len() int { return int(t.budget.used.Load()) }
