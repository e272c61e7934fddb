package offline

import (
	"container/list"
	"errors"

	"github.com/murmurate/murmurate/cluster/share"
	"github.com/murmurate/murmurate/internal/timing"
	"github.com/murmurate/murmurate/limiter"
)

const (
	// maxRecords bounds the checks, settlements and stored counts together, and the voids beyond maxVoids.
	// Policies that have few records may exceed it; see [limiter.GroupTally.Admits].
	maxRecords = 1 << 18
	// maxLimits bounds the limits of which entries share a copy.
	maxLimits = 1 << 10
	// repeatWindow is how long after a check another with its ID is a repeat, as at the owner.
	repeatWindow = int64(timing.RepeatWindow)
)

// ErrFull means that the Machine has no room for another call.
var ErrFull = errors.New("the share of durable limits is full")

// Options configures a Machine.
type Options struct {
	// Partitions is the number of partitions in the cluster.
	Partitions int
	// Sender is random, and differs for each start of a node.
	Sender uint64
	// Owner names the member that a call is sent to. If it is nil, all calls share one congestion window.
	Owner func(*limiter.Call) string
}

// Machine is a node's share of the durable limits. It is not safe for concurrent use.
type Machine struct {
	o       Options
	numbers share.Numbers
	disk    disk
	limits  map[limiter.Limit]*limiter.Limit

	// outboxes has the pending entries by partition. An element is nil until it is needed.
	outboxes []*outbox
	// nextOutbox is where the next batch starts, so that every partition gets its turn.
	nextOutbox int
	// lastBatch is zero at the start of a backlog.
	lastBatch batchOutcome
	// delivered has the checks that the owner has applied, and whose IDs can still be repeated.
	delivered list.List
	// lastSerial is the serial of the newest entry.
	lastSerial uint64
	// pending counts the entries that are not delivered, and voids those of them that are voids.
	pending, voids int
	// held counts the pending checks and settlements and the stored counts, by limiter.Charge.Group.
	held limiter.GroupTally[uint32]

	byID      map[idKey]*entry
	byReceipt map[receiptKey]*entry
	voidsOf   map[limiter.Subject]int
	// keptFor has the claims that are kept but have not ended, by the Calls of their intent.
	keptFor map[string][]*Claim
	// mergeable has each key's latest check that has no ID, receipt or number.
	mergeable map[limiter.Subject]*entry

	// spent is the sum of the pending entries' usage, in each counter's latest period.
	spent map[limiter.CounterID]spending
	known knowledge
	// sweepAt is when to look for expired records again.
	sweepAt int64
}

type idKey struct {
	subject limiter.Subject
	id      limiter.CallID
}

type receiptKey struct {
	op      limiter.Op
	subject limiter.Subject
	receipt limiter.ReceiptID
}

type spending struct {
	usage
	// entries counts the terms of the sum.
	entries int
}

// Open returns the Machine that has written records, which may be nil or from an earlier release.
func Open(now limiter.Instant, o Options, records map[string][]byte) (*Machine, error) {
	m := &Machine{
		o:         o,
		numbers:   share.Numbers{Sender: o.Sender},
		disk:      disk{changes: make(map[string][]byte)},
		limits:    make(map[limiter.Limit]*limiter.Limit),
		outboxes:  make([]*outbox, o.Partitions),
		byID:      make(map[idKey]*entry),
		byReceipt: make(map[receiptKey]*entry),
		voidsOf:   make(map[limiter.Subject]int),
		keptFor:   make(map[string][]*Claim),
		mergeable: make(map[limiter.Subject]*entry),
		spent:     make(map[limiter.CounterID]spending),
		known:     knowledge{stored: make(map[limiter.CounterID]count)},
	}
	if err := m.load(now, records); err != nil {
		return nil, err
	}
	return m, nil
}

// Pending returns the number of calls that the owners have yet to apply.
func (m *Machine) Pending() int { return m.pending }

// makeRoom reports whether another check or settlement of a group fits. It forgets a delivered ID if it must.
func (m *Machine) makeRoom(group uint32) bool {
	limit := maxRecords - max(m.voids-maxVoids, 0)
	for m.delivered.Len() > 0 && m.held.Total()+m.delivered.Len() >= limit {
		m.remove(m.delivered.Front().Value.(*entry))
	}
	return m.held.Admits(group, limit)
}

// groupOf returns the group that a call's charges share. A damaged record can have no charge.
func groupOf(call *limiter.Call) uint32 {
	if len(call.Charges) == 0 {
		return 0
	}
	return call.Charges[0].Group
}

// checkedAt returns the time of a call's check.
func checkedAt(now limiter.Instant, call *limiter.Call) int64 {
	if call.Stamp == nil || call.Stamp.CheckedAt == 0 {
		return now.Wall
	}
	return call.Stamp.CheckedAt
}

// periodEnd returns the end of the period that contains the time at, or that a first call then opens.
func periodEnd(l *limiter.Limit, at int64) int64 { return at + int64(l.WindowEnd(limiter.At(at))) }
