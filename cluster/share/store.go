package share

import (
	"context"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/internal/base/token"
	"github.com/murmurate/murmurate/limiter"
)

// A node with a data directory stores the usage that a pass could not deliver, so that it is charged after a
// restart. A stored account has no numbers, so the owner could not recognize its repeat. Before its calls are
// sent, it is therefore replaced by a record that has their numbers.

// Store keeps pending usage across restarts. Its methods are those of store.Records.
type Store interface {
	All() (map[string][]byte, error)
	Put(records map[string][]byte) error
	PutSoon(records map[string][]byte)
}

// StoreOptions configures [Share.Restore].
type StoreOptions struct {
	Store Store
	// AppendLimit and ReadLimit encode and decode a limit.
	AppendLimit func([]byte, *limiter.Limit) ([]byte, error)
	ReadLimit   func(*codec.Reader) *limiter.Limit
}

// syncWithin bounds the wait for the disk. Ordinary limits must work without one, so usage is then sent anyway.
const syncWithin = 500 * time.Millisecond

// usageStore knows what a Store has.
type usageStore struct {
	StoreOptions
	// syncing has an element while a write is under way; capacity 1.
	syncing chan struct{}

	// pendingUsage.mu guards the fields below.

	// changed are the keys whose accounts have changed since they were last stored.
	changed map[limiter.Subject]bool
	// accounts are the keys whose accounts have a record.
	accounts map[limiter.Subject]bool
	// writes have yet to be passed to the Store. A nil value deletes its record.
	writes map[string][]byte
}

// takenUsage is an account whose calls are being sent.
type takenUsage struct {
	subject limiter.Subject
	account account
	// at is the Instant.Wall at which the calls were made. The same account and time give the same calls.
	at       int64
	sequence Sequence
	// numbers has the Number of each call, and open counts the calls that are not done.
	numbers []limiter.BatchNumber
	open    int
	stored  bool
}

// Restore loads the pending usage of earlier runs, and keeps this run's in the same store. It must be called
// before any other use of s. It returns how many records it has dropped because they are malformed.
func (s *Share) Restore(o StoreOptions) (malformed int, err error) {
	records, err := o.Store.All()
	if err != nil {
		return 0, err
	}

	l := s.pending
	l.mu.Lock()
	defer l.mu.Unlock()
	l.store = &usageStore{
		StoreOptions: o,
		syncing:      make(chan struct{}, 1),
		changed:      make(map[limiter.Subject]bool),
		accounts:     make(map[limiter.Subject]bool),
		writes:       make(map[string][]byte),
	}
	for key, value := range records {
		t, ok := l.store.decode(value)
		switch {
		case !ok:
			malformed++
			l.store.writes[key] = nil
			continue
		case len(t.numbers) == 0:
			l.replaceLocked(t.subject, new(account), &t.account)
			l.store.accounts[t.subject] = true
		default:
			s.restoreCallsLocked(t)
		}
		s.restoreEscrow(t)
	}
	clear(l.store.changed)
	if len(records) > 0 {
		cluster.Signal(l.wake)
	}
	return malformed, nil
}

// restoreEscrow charges the conserved usage of a record to the share's table, which starts empty. Otherwise a node
// that is cut off again before it has reported that usage would spend its whole escrow a second time.
func (s *Share) restoreEscrow(t *takenUsage) {
	now := s.clock.Now()
	for _, u := range t.account.calls(t.subject, now) {
		if !u.Conserve || !u.Op.Properties().Confirms {
			continue
		}
		u.Hold = token.RandomID[limiter.HoldID]() // a Confirm needs one, and charges even if it is unknown
		u.Quiet = true                            // nobody reads the results

		// The table is full only if it has shrunk since the last run. It then refuses new conserved keys too.
		_ = s.table.Do(now, &u.Call, make([]limiter.Result, len(u.Charges)))
	}
}

// restoreCallsLocked puts the calls of a record into the outbox, under the numbers that they had.
func (s *Share) restoreCallsLocked(t *takenUsage) {
	l := s.pending
	now := s.clock.Now()
	taken := limiter.Instant{Mono: now.Mono - max(now.Wall-t.at, 0), Wall: t.at}
	calls := t.account.calls(t.subject, taken)
	if len(calls) != len(t.numbers) {
		l.store.writes[t.key()] = nil // the owner could not tell which of them it has charged
		return
	}

	t.stored = true
	t.open = len(calls)
	for i, u := range calls {
		u.from = t
		u.sequence = t.sequence
		u.Number = t.numbers[i]
		l.countLocked(t.subject, u.Conserve, 1)
		s.outbox.keep(u)
	}
}

// noteNumbered is called with the numbered calls of a batch. It returns once no stored account has their usage.
func (s *Share) noteNumbered(ctx context.Context, calls []*usageCall) {
	l := s.pending
	if l.store == nil {
		return
	}

	l.mu.Lock()
	for _, u := range calls {
		u.from.sequence = u.sequence
		u.from.numbers = append(u.from.numbers, u.Number)
	}
	for _, u := range calls {
		if l.store.accounts[u.Subject] {
			l.store.removeAccountLocked(u.Subject)
			l.store.addCallsLocked(u.from)
		}
	}
	l.mu.Unlock()
	s.write(ctx)
}

// Save stores the pending usage, if s has a store. Call it when no more calls are decided or reconciled.
func (s *Share) Save(ctx context.Context) {
	s.outbox.mu.Lock()
	defer s.outbox.mu.Unlock()
	s.save(ctx)
}

// save brings the store up to date. It needs s.outbox.mu.
func (s *Share) save(ctx context.Context) {
	l := s.pending
	if l.store == nil {
		return
	}

	l.mu.Lock()
	changed := l.store.changed
	l.store.changed = make(map[limiter.Subject]bool)
	l.mu.Unlock()

	// The lock is taken for one key at a time, because checks need it.
	for subject := range changed {
		l.mu.Lock()
		if a, pending := l.accounts[subject]; pending {
			l.store.accounts[subject] = true
			l.store.writes[accountKey(subject)] = l.store.encode(&takenUsage{subject: subject, account: a})
		} else if l.store.accounts[subject] {
			l.store.removeAccountLocked(subject)
		}
		l.mu.Unlock()
	}
	for _, u := range s.outbox.unanswered {
		if u.from != nil && !u.from.stored {
			l.mu.Lock()
			l.store.addCallsLocked(u.from)
			l.mu.Unlock()
		}
	}
	s.write(ctx)
}

func (st *usageStore) removeAccountLocked(subject limiter.Subject) {
	delete(st.accounts, subject)
	st.writes[accountKey(subject)] = nil
}

func (st *usageStore) addCallsLocked(t *takenUsage) {
	t.stored = true
	st.writes[t.key()] = st.encode(t)
}

// doneLocked records that one of t's calls was charged or dropped.
func (st *usageStore) doneLocked(t *takenUsage) {
	t.open--
	if t.open == 0 && t.stored {
		st.writes[t.key()] = nil
	}
}

// write passes the waiting writes to the store, and waits for the disk for at most syncWithin. Writes that fail
// stay with the store, which repeats them. It needs s.outbox.mu.
func (s *Share) write(ctx context.Context) {
	st := s.pending.store
	s.pending.mu.Lock()
	writes := st.writes
	st.writes = make(map[string][]byte)
	s.pending.mu.Unlock()
	if len(writes) == 0 {
		return
	}
	st.Store.PutSoon(writes)

	ctx, cancel := context.WithTimeout(ctx, syncWithin)
	defer cancel()
	select {
	case st.syncing <- struct{}{}:
	case <-ctx.Done():
		return
	}

	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = st.Store.Put(nil) // the data directory reports its own failures
		<-st.syncing
	}()
	select {
	case <-done:
	case <-ctx.Done():
	}
}
