package durableshare

import (
	"errors"
	"log/slog"
	"sync"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/replication"
	"github.com/murmurate/murmurate/cluster/route"
	"github.com/murmurate/murmurate/cluster/share"
	"github.com/murmurate/murmurate/internal/base/token"
	"github.com/murmurate/murmurate/internal/node/durableshare/offline"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

var errNoShare = errors.New("only a cluster member with a data directory has a share of durable limits")

// Options configures a Share. Every field but Store and Alone is required.
type Options struct {
	// Store is nil on a node without a data directory.
	Store Store
	Alone bool
	Clock *cluster.Clock
	View  func() *cluster.View
	// Owner has this node's copies, and Router reaches those of other nodes.
	Owner  *replication.Owner
	Router *route.Router
	// Rest decides a call's non-durable limits.
	Rest   *share.Share
	Logger *slog.Logger
}

// Share is a node's part of the durable limits. It is safe for concurrent use.
type Share struct {
	o Options
	// wake signals that there is something to send or write. Its capacity is 1.
	wake chan struct{}

	mu      sync.Mutex
	machine *offline.Machine
	// writing is the write in progress, and next the one that follows it. Either may be nil.
	writing, next *write
	// droppedVoids counts the voids that had no room and are not logged yet.
	droppedVoids int
}

// Open returns the Share that o.Store holds.
func Open(o Options) (s *Share, err error) {
	var records map[string][]byte
	if o.Store != nil {
		records, err = o.Store.All()
		if err != nil {
			return nil, err
		}
	}
	s = &Share{o: o, wake: make(chan struct{}, 1)}
	options := offline.Options{
		Partitions: ring.Partitions,
		Sender:     token.RandomID[limiter.HoldID]().Hi,
		Owner:      s.ownerOf,
	}
	s.machine, err = offline.Open(o.Clock.Now(), options, records)
	if err != nil {
		return nil, err
	}
	if len(records) > 0 {
		cluster.Signal(s.wake)
	}
	return s, nil
}

// decides reports whether this node may answer callers in place of an owner.
func (s *Share) decides() bool { return s.o.Store != nil && !s.o.Alone }

// step runs do with the machine locked.
func (s *Share) step(do func(m *offline.Machine, now limiter.Instant)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	do(s.machine, s.o.Clock.Now())
}

// Pending returns the number of calls that the owners have yet to apply.
func (s *Share) Pending() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.machine.Pending()
}

// OldestPending is [offline.Machine.OldestPending].
func (s *Share) OldestPending() (checkedAt int64) {
	s.step(func(m *offline.Machine, now limiter.Instant) { checkedAt = m.OldestPending(now) })
	return checkedAt
}

// Void has the owner take back a check, if it has charged it. call is a Refund with the check's
// ticket. Void does not wait for the disk or the owner.
func (s *Share) Void(call *limiter.Call) {
	s.step(func(m *offline.Machine, now limiter.Instant) {
		if m.Void(now, call) != nil {
			s.droppedVoids++
		}
		s.startWriteLocked()
	})
	cluster.Signal(s.wake)
}

// Heard notes an owner's answer to a call, for a later outage. If the call repeats a check to which
// this share gave a receipt, Heard changes results so that the caller gets that receipt again.
func (s *Share) Heard(call *limiter.Call, results []limiter.Result) {
	if !s.decides() || !results[0].Source.Whole() {
		return
	}
	s.step(func(m *offline.Machine, now limiter.Instant) {
		m.Heard(now, call, results)
		if !results[0].Repeated || call.Receipt == (limiter.ReceiptID{}) {
			return
		}
		if first, found := m.FirstReceipt(now, call); found {
			for i := range results {
				results[i].Source = limiter.SourceShare
				results[i].ReceiptOffset = receiptOffset(call, first)
			}
		}
	})
}
