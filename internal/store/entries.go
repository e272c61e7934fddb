package store

import (
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/internal/base/uptime"
	"github.com/murmurate/murmurate/internal/store/wal"
	"github.com/murmurate/murmurate/internal/timing/tick"
)

// maintainEvery is the interval at which the backlog is written and the disk is checked.
const maintainEvery = time.Second

// entryStore stores the ledger of a node. The ledger's retired periods are in historyBucket, and all
// its other entries in counterBucket.
type entryStore struct {
	journal *Journal
	log     *slog.Logger
	now     func() int64
	syncs   atomic.Int64
	running runningTime
	loss    atomic.Pointer[error]
	// lossFoundAt is the stored value of lossKey, or nil.
	lossFoundAt atomic.Pointer[time.Duration]
	// repaired is set while the log has the record repairKey.
	repaired bool

	closed chan struct{}
	upkeep sync.WaitGroup
}

// Entries returns the store of a node's ledger. It cannot be used outside this module.
func (j *Journal) Entries(o ledger.DirectoryOptions) ledger.Directory {
	s := &entryStore{journal: j, log: o.Logger, now: o.Now, closed: make(chan struct{})}
	s.running = runningTime{journal: j, now: o.Now}
	s.readLoss()
	s.upkeep.Go(s.maintain)
	return s
}

// maintain calls maintainOnce regularly, until Close.
func (s *entryStore) maintain() {
	for {
		select {
		case <-tick.After(maintainEvery):
			s.maintainOnce()
		case <-s.closed:
			return
		}
	}
}

// maintainOnce counts the running time, writes the journal's backlog and watches the disk.
func (s *entryStore) maintainOnce() {
	if s.running.maintain() {
		s.ageLoss(s.running.saved().Total())
	}
	_ = s.journal.writeBacklog() // checkDisk logs the error
	s.journal.checkDisk(s.log)
	if s.Loss() != nil {
		s.readLoss() // the operator may have deleted the file
	}
}

// Close implements ledger.Directory.
func (s *entryStore) Close() {
	close(s.closed)
	s.upkeep.Wait()
	s.running.stop()
}

// Uptime implements ledger.Directory.
func (s *entryStore) Uptime() uptime.Log { return s.running.saved() }

// RanEarlierRelease implements ledger.Directory.
func (s *entryStore) RanEarlierRelease() bool { return s.running.ranEarlierRelease }

// Load implements ledger.Store.
func (s *entryStore) Load(visit func(ledger.Entry)) (damaged bool, err error) {
	unknown := 0
	hasData := false
	now := s.now()
	buckets := []string{string(counterBucket), string(historyBucket), string(repairBucket), string(runningBucket)}
	err = s.journal.log.ReplayAll(buckets, func(r wal.Record) {
		switch Bucket(r.Bucket) {
		case repairBucket:
			s.repaired = r.Value != nil
		case runningBucket:
			s.loadRunningTime(r)
		case historyBucket:
			hasData = true
			s.loadPeriod(r, now, visit)
		default:
			hasData = true
			if !loadEntry(r, visit) {
				unknown++
			}
		}
	})
	if err != nil {
		return false, err
	}
	logUnknown(s.log, unknown)
	s.running.start(hasData)
	return s.repaired, nil
}

// loadRunningTime reads a record of runningBucket.
func (s *entryStore) loadRunningTime(r wal.Record) {
	switch string(r.Key) {
	case runningKey:
		s.running.load(r.Value)
	case lossKey:
		s.lossFoundAt.Store(decodeLossTime(r.Value))
	}
}

// loadEntry passes a record of counterBucket to visit, and reports whether its format is known.
func loadEntry(r wal.Record, visit func(ledger.Entry)) (known bool) {
	if len(r.Key) != counterKeyBytes {
		return r.Value == nil
	}
	c, _ := decodeCounter(r.Key, nil)
	value, ok := decodeValue(r.Value)
	visit(ledger.Entry{Key: c.id, Value: value})
	return ok || r.Value == nil
}

// loadPeriod passes a record of historyBucket to visit, unless its period has ended, as nearly all have.
func (s *entryStore) loadPeriod(r wal.Record, now int64, visit func(ledger.Entry)) {
	end, ok := endOfPeriod(r.Key)
	if !ok || end <= now {
		return
	}

	record, ok := decodeRetired(string(r.Key), r.Value)
	if !ok { // a deletion
		record.counter, _ = decodeCounter(r.Key[:counterKeyBytes], nil)
		record.end = end
	}
	visit(record.period().Entry(record.id))
}

// Write implements ledger.Store.
func (s *entryStore) Write(entries map[ledger.Key]ledger.Value) error {
	s.syncs.Add(1)
	err := s.journal.commit(func(yield func(wal.Record) bool) {
		encoder := entryEncoder{bucket: []byte(counterBucket)}
		for key, value := range entries {
			if !yield(encoder.record(ledger.Entry{Key: key, Value: value})) {
				return
			}
		}
		if s.repaired {
			// The ledger's first write records the damage itself, so the marker is deleted in that commit.
			yield(wal.Record{Bucket: []byte(repairBucket), Key: []byte(repairKey)})
		}
	})

	if err != nil {
		s.journal.checkDisk(s.log)
		return err
	}
	s.repaired = false
	return nil
}

// entryEncoder makes the records of one commit.
type entryEncoder struct {
	bucket []byte
	key    [counterKeyBytes]byte
	value  [256]byte // enough for nearly all entries
}

// record returns the record of e, which is valid until the next call.
func (c *entryEncoder) record(e ledger.Entry) wal.Record {
	if id, period, ok := e.Period(); ok {
		r := retiredOf(id, period)
		return wal.Record{Bucket: []byte(historyBucket), Key: []byte(r.historyKey()), Value: r.historyValue()}
	}
	r := wal.Record{Bucket: c.bucket, Key: appendCounterKey(c.key[:0], e.Key)}
	if e.Exists() {
		r.Value = appendValue(c.value[:0], e.Value)
	}
	return r
}

// CompactSoon implements ledger.Directory.
func (s *entryStore) CompactSoon() { s.journal.log.CompactSoon() }

// Syncs returns the number of writes so far.
func (s *entryStore) Syncs() int64 { return s.syncs.Load() }

// TimedOut implements ledger.Store.
func (s *entryStore) TimedOut() { s.journal.timedOut() }

// LoadState implements ledger.Store.
func (s *entryStore) LoadState(key string) (map[string][]byte, error) {
	all, err := s.journal.Bucket(Placement).All()
	parts := make(map[string][]byte)
	for stored, part := range all {
		if name, ok := strings.CutPrefix(stored, key); ok {
			parts[name] = part
		}
	}
	return parts, err
}

// SaveState implements ledger.Store.
func (s *entryStore) SaveState(key string, parts map[string][]byte) error {
	records := make(map[string][]byte, len(parts))
	for name, part := range parts {
		records[key+name] = part
	}
	return s.journal.Bucket(Placement).Put(records)
}
