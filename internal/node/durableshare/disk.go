package durableshare

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/transport"
)

// Store keeps records across restarts, as journal.Records does.
type Store interface {
	All() (map[string][]byte, error)
	// Put writes all records or none. A nil value deletes a record.
	Put(records map[string][]byte) error
}

// A record's key is its kind and four numbers. Numbers are 64 bits, little-endian.
//
//	counter: subject (2), tag, algorithm -> units, end of the window
//	entry:   subject (2), ID (2)         -> flags (1 byte), number (2), and for each limit:
//	         tag, cost, extra, end of the window, and the limit as it travels between nodes
//
// Records of other kinds are ignored, so a later format needs a new kind.
const (
	kindCounter = 'c'
	kindEntry   = 'e'
	// kindPlanEntry is an entry with a limit that release 0.2 cannot read.
	kindPlanEntry = 'p'
)

const (
	flagReceipt = 1 << iota
	flagSettled
	flagConfirmed
	flagSendCallID
)

// disk is the state of the group commit. Share.mu guards it.
type disk struct {
	// dirty are the records for the next write.
	dirty map[string][]byte
	// writing is the write in progress, and next the one that follows it. Either may be nil.
	writing, next *write
}

type write struct {
	done chan struct{}
	err  error
}

// sync waits until all changes so far are on disk. Those of a failed write join the next.
func (s *Share) sync(ctx context.Context) error {
	s.mu.Lock()
	w := s.startWrite()
	s.mu.Unlock()
	if w == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, diskTimeout)
	defer cancel()
	var err error
	select {
	case <-w.done:
		err = w.err
	case <-ctx.Done():
		err = ctx.Err()
	}
	if err != nil {
		return fmt.Errorf("%w: this node cannot store its share: %w", cluster.ErrNotKept, err)
	}
	return nil
}

// startWrite returns the write that has the latest change, or nil if that is on disk. The caller holds mu.
func (s *Share) startWrite() *write {
	d := &s.disk
	if len(d.dirty) == 0 {
		return d.writing
	}
	if d.next == nil {
		d.next = &write{done: make(chan struct{})}
		if d.writing == nil {
			go s.writeAll()
		}
	}
	return d.next
}

func (s *Share) writeAll() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for d := &s.disk; d.next != nil; {
		w, records := d.next, d.dirty
		d.writing, d.next, d.dirty = w, nil, make(map[string][]byte)
		s.mu.Unlock()
		w.err = s.o.Store.Put(records)
		s.mu.Lock()
		if w.err != nil {
			maps.Copy(records, d.dirty)
			d.dirty = records
		}
		d.writing = nil
		close(w.done)
	}
}

func appendNumbers(b []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		b = binary.LittleEndian.AppendUint64(b, n)
	}
	return b
}

// saveCounter sets a counter of the share. The caller holds mu.
func (s *Share) saveCounter(id limiter.CounterID, w limiter.Window) {
	key := string(appendNumbers([]byte{kindCounter}, id.Subject.Hi, id.Subject.Lo, id.Tag, uint64(id.Algorithm)))
	if w.End == 0 {
		delete(s.spent, id)
		s.disk.dirty[key] = nil
	} else {
		s.spent[id], s.disk.dirty[key] = w, appendNumbers(nil, uint64(w.Used), uint64(w.End))
	}
	s.signal()
}

func (e *entry) key() string {
	id, kind := e.id, byte(kindEntry)
	for i := range e.charges {
		if transport.LimitFeature(&e.charges[i].limit) != "" {
			kind = kindPlanEntry
		}
	}
	return string(appendNumbers([]byte{kind}, id.subject.Hi, id.subject.Lo, id.id.Hi, id.id.Lo))
}

// save adds or updates a pending entry. The caller holds mu.
func (s *Share) save(e *entry) {
	var flags byte
	if e.receipt {
		flags |= flagReceipt
	}
	if e.sendCallID {
		flags |= flagSendCallID
	}
	if e.settled {
		flags |= flagSettled
	}
	if e.confirmed {
		flags |= flagConfirmed
	}
	b := appendNumbers([]byte{flags}, e.number.Hi, e.number.Lo)
	for i := range e.charges {
		c := &e.charges[i]
		b = appendNumbers(b, c.tag, uint64(c.cost), uint64(c.extra), uint64(c.end))
		b, _ = transport.AppendLimit(b, &c.limit) // decide has checked the limit
	}
	s.pending[e.id], s.disk.dirty[e.key()] = e, b
	s.signal()
}

// remove deletes a pending entry and clears its number. The caller holds mu.
func (s *Share) remove(e *entry) {
	if e.numbered() {
		s.unanswered[e.partition()]--
		e.number = limiter.HoldID{}
	}
	if s.open[e.id.subject] == e {
		delete(s.open, e.id.subject)
	}
	delete(s.pending, e.id)
	s.disk.dirty[e.key()] = nil
}

var errRecord = errors.New("a record of the node's share cannot be read")

func (s *Share) load() error {
	records, err := s.o.Store.All()
	if err != nil {
		return err
	}
	var limits transport.LimitReader
	for key, value := range records {
		k, v := codec.Reader{Rest: []byte(key)}, codec.Reader{Rest: value}
		kind, subject := k.Uint8(), limiter.Subject{Hi: k.Uint64(), Lo: k.Uint64()}
		switch kind {
		case kindCounter:
			id := limiter.CounterID{Subject: subject, Tag: k.Uint64(), Algorithm: limiter.Algorithm(k.Uint64())}
			s.spent[id] = limiter.Window{Used: int64(v.Uint64()), End: int64(v.Uint64())}
		case kindEntry, kindPlanEntry:
			e := readEntry(&v, &limits)
			e.id = entryID{subject, limiter.ReceiptID{Hi: k.Uint64(), Lo: k.Uint64()}}
			if s.pending[e.id] = e; e.numbered() {
				s.unanswered[e.partition()]++
			}
			s.signal()
		default:
			continue
		}
		if k.Bad || v.Bad {
			return errRecord
		}
	}
	return nil
}

func readEntry(r *codec.Reader, limits *transport.LimitReader) *entry {
	flags := r.Uint8()
	e := &entry{
		receipt: flags&flagReceipt != 0, settled: flags&flagSettled != 0, confirmed: flags&flagConfirmed != 0,
		sendCallID: flags&flagSendCallID != 0, number: limiter.HoldID{Hi: r.Uint64(), Lo: r.Uint64()},
	}
	for len(r.Rest) > 0 && !r.Bad {
		c := charge{tag: r.Uint64(), cost: int64(r.Uint64()), extra: int64(r.Uint64()), end: int64(r.Uint64())}
		rest, ok := limits.Read(r.Rest, &c.limit)
		r.Rest, r.Bad = rest, r.Bad || !ok
		e.charges = append(e.charges, c)
	}
	return e
}
