package journal

import (
	"encoding/binary"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/internal/cluster/ledger"
	"github.com/murmurate/murmurate/journal/internal/wal"
)

// Entries stores the ledger of a node. It cannot be used outside this module, nor together with [Counters].
type Entries struct {
	journal *Journal
	syncs   atomic.Int64
	log     *slog.Logger
	closed  chan struct{}
	upkeep  sync.WaitGroup
}

// Entries returns the store of the node's ledger.
func (j *Journal) Entries(log *slog.Logger) *Entries {
	s := &Entries{journal: j, log: log, closed: make(chan struct{})}
	s.upkeep.Go(s.maintain)
	return s
}

// maintain writes the journal's backlog and watches the disk, until Close.
func (s *Entries) maintain() {
	seconds := time.NewTicker(sweepEvery)
	defer seconds.Stop()
	for {
		select {
		case <-seconds.C:
			_ = s.journal.commit(nil) // checkDisk logs the error
			s.journal.checkDisk(s.log)
		case <-s.closed:
			return
		}
	}
}

// Close ends the background work. Call it before closing the journal.
func (s *Entries) Close() {
	close(s.closed)
	s.upkeep.Wait()
}

// Load implements ledger.Store.
func (s *Entries) Load(visit func(ledger.Entry)) (damaged bool, err error) {
	return false, s.journal.log.Replay(string(counterBucket), func(key, value []byte) {
		if len(key) != counterKeyBytes {
			return
		}
		fixed := value[:min(len(value), counterValueBytes)]
		r, _ := decodeCounter(key, fixed)
		visit(ledger.Entry{Key: r.id, Value: ledger.Value{End: r.end, Units: r.mark, Extra: string(value[len(fixed):])}})
	})
}

// Write implements ledger.Store.
func (s *Entries) Write(entries map[ledger.Key]ledger.Value) error {
	s.syncs.Add(1)
	err := s.journal.commit(func(yield func(wal.Record) bool) {
		r := wal.Record{Bucket: []byte(counterBucket)}
		var buf []byte
		for key, value := range entries {
			r.Key = appendCounterKey(r.Key[:0], key)
			r.Value = nil
			if value.Exists() {
				buf = append(buf[:0], counterVersion)
				buf = binary.LittleEndian.AppendUint64(buf, uint64(value.End))
				buf = binary.LittleEndian.AppendUint64(buf, uint64(value.Units))
				buf = append(buf, value.Extra...)
				r.Value = buf
			}
			if !yield(r) {
				return
			}
		}
	})
	if err != nil {
		s.journal.checkDisk(s.log)
	}
	return err
}

// Syncs returns the number of writes so far.
func (s *Entries) Syncs() int64 { return s.syncs.Load() }

// TimedOut implements ledger.Store.
func (s *Entries) TimedOut() { s.journal.timedOut() }

// LoadState implements ledger.Store.
func (s *Entries) LoadState(key string) ([]byte, error) {
	all, err := s.journal.Bucket(Placement).All()
	return all[key], err
}

// SaveState implements ledger.Store.
func (s *Entries) SaveState(key string, state []byte) error {
	return s.journal.Bucket(Placement).Put(map[string][]byte{key: state})
}
