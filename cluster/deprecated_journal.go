package cluster

import (
	"encoding/json"
	"maps"
	"time"

	"github.com/murmurate/murmurate/internal/cluster/ledger"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// journalStore adapts a [Journal] to the ledger's store. A Journal holds counts without their
// versions, so after a restart they are merged by the higher count.
type journalStore struct {
	journal Journal
	clock   *Clock
	// table has the counts that the program has restored.
	table *limiter.Table
	// state has the parts of the member record.
	state map[string][]byte
}

// fullJournal is a Journal that also keeps IDs, receipts and the member record, as journal.Counters does.
type fullJournal interface {
	Counted(id limiter.CounterID) limiter.Window
	BeginGroup()
	EndGroup()
	LoadState(key string) ([]byte, error)
	SaveState(key string, state []byte) error
}

// journalTimeout bounds the wait for a Journal's write.
const journalTimeout = 10 * time.Second

// startLedger returns a ledger that stores its counts in j, which may be nil.
func startLedger(o ledger.Options, j Journal, clock *Clock) *ledger.Runner {
	var store ledger.Store
	if j != nil {
		store = journalStore{journal: j, clock: clock, table: o.Table, state: make(map[string][]byte)}
	}
	o.StoresOnlyMarks = true
	o.Journal, _ = j.(ledger.JournalHistory)
	r, _ := ledger.Start(o, store, clock.impl()) // journalStore.Load does not fail
	return r
}

func (s journalStore) Load(visit func(ledger.Entry)) (damaged bool, err error) {
	read := s.table.Window
	if full, ok := s.journal.(fullJournal); ok {
		read = full.Counted
	}
	for p := range ring.Partitions {
		for _, id := range s.journal.In(p) {
			if w := read(id); w.Used > 0 && ledger.IsMark(id) {
				visit(ledger.Entry{Key: id, End: w.End, Units: w.Used})
			}
		}
	}
	return false, nil
}

func (s journalStore) Write(entries map[ledger.Key]ledger.Value) error {
	for _, kept := range s.startWrites(entries) {
		if kept == nil {
			continue
		}
		if err := kept(journalTimeout); err != nil {
			return err
		}
	}
	return nil
}

// startWrites passes the entries to the journal, and returns the functions that wait for the writes.
// Some of those may be nil.
func (s journalStore) startWrites(entries map[ledger.Key]ledger.Value) (writes []Kept) {
	full, isFull := s.journal.(fullJournal)
	if isFull {
		full.BeginGroup()
		defer full.EndGroup()
	}
	for id, value := range entries {
		storable := id.Algorithm.Windowed() || (isFull && id.IsCallRecord())
		if !storable {
			continue
		}
		if isFull && value.Units == 0 {
			stored := full.Counted(id)
			if stored.Used > 0 && stored.End <= s.clock.Now().Wall {
				continue // the journal removes an ended period itself, and remembers it in case the clock is wrong
			}

			// The journal notes what it hands off, so it must not see a count of 0 first.
			s.journal.Forget([]limiter.CounterID{id})
		}

		// Keep only raises a count, and Lower only changes one that is stored.
		w := limiter.Window{Used: value.Units, End: value.End}
		if w.Used > 0 {
			writes = append(writes, s.journal.Keep(id, w, 0))
		}
		writes = append(writes, s.journal.Lower(id, func() limiter.Window { return w }, 0))
		if !isFull && w.Used == 0 {
			s.journal.Forget([]limiter.CounterID{id})
		}
	}
	return writes
}

func (journalStore) TimedOut() {}

// LoadState finds nothing in a plain Journal, so each process is a new member that brings its counts.
func (s journalStore) LoadState(key string) (map[string][]byte, error) {
	full, ok := s.journal.(fullJournal)
	if !ok {
		return s.state, nil
	}
	record, err := full.LoadState(key)
	if err == nil && json.Valid(record) {
		err = json.Unmarshal(record, &s.state)
	} else {
		s.state[""] = record // from release 0.3, or nil
	}
	return s.state, err
}

// SaveState writes all parts as one record, because a Journal cannot write several atomically.
func (s journalStore) SaveState(key string, parts map[string][]byte) error {
	full, ok := s.journal.(fullJournal)
	if !ok {
		return nil
	}
	maps.Copy(s.state, parts)
	record, err := json.Marshal(s.state)
	if err != nil {
		return err
	}
	return full.SaveState(key, record)
}
