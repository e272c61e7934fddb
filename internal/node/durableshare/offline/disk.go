package offline

import (
	"errors"
	"maps"
	"slices"

	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/limiter"
)

var errRecord = errors.New("a record of the node's share cannot be read")

// disk is the state of the writes, which are numbered.
type disk struct {
	// changes are the records for the next write, and writing those of the one in progress.
	changes, writing map[string][]byte
	// started is the latest write, and stored the latest that has succeeded.
	started, stored uint64
	// cancellation is the latest write that removes a kept check whose request has an intent.
	cancellation uint64
}

// Dirty reports whether there are changes for another write.
func (m *Machine) Dirty() bool { return len(m.disk.changes) > 0 }

// StartWrite returns all changes so far, which must be stored whole or not at all. A nil value deletes
// a record. EndWrite must follow before the next StartWrite.
func (m *Machine) StartWrite() map[string][]byte {
	d := &m.disk
	d.started++
	d.writing = d.changes
	d.changes = make(map[string][]byte)
	return d.writing
}

// EndWrite takes the outcome of a write. The changes of a failed one join the next.
func (m *Machine) EndWrite(err error) {
	d := &m.disk
	if err == nil {
		d.stored = d.started
	} else {
		maps.Copy(d.writing, d.changes)
		d.changes = d.writing
	}
	d.writing = nil
}

// backlogged reports whether the disk has failed for so long that no new record may wait for it.
func (d *disk) backlogged() bool { return len(d.changes)+len(d.writing) >= 2*maxRecords }

// canStore returns why call cannot become an entry, or nil.
func (m *Machine) canStore(call *limiter.Call) error {
	if m.disk.backlogged() || !m.makeRoom(groupOf(call)) {
		return ErrFull
	}
	return checkLimits(call)
}

// checkLimits returns an error if a limit of call can be neither stored nor sent.
func checkLimits(call *limiter.Call) error {
	var buf [128]byte
	for _, c := range call.Charges {
		if _, err := limiter.AppendLimit(buf[:0], c.Limit); err != nil {
			return err
		}
	}
	return nil
}

func (m *Machine) save(e *entry) {
	m.disk.changes[e.key()] = e.encode()
	e.write = m.disk.started + 1
}

func (m *Machine) unsave(e *entry) {
	if e.write != 0 {
		m.disk.changes[e.key()] = nil
		e.write = 0
	}
}

func (m *Machine) saveCount(id limiter.CounterID, c count) {
	m.dropCount(id)
	m.known.stored[id] = c
	m.held.Add(c.group, 1)
	m.disk.changes[countKey(id)] = codec.AppendVarints(nil, c.units, c.end, c.heardAt)
}

func (m *Machine) dropCount(id limiter.CounterID) {
	if c, stored := m.known.stored[id]; stored {
		m.held.Add(c.group, -1)
		delete(m.known.stored, id)
		m.disk.changes[countKey(id)] = nil
	}
}

func (m *Machine) load(now limiter.Instant, records map[string][]byte) error {
	// The records count as the first write.
	m.disk.started = 1
	m.disk.stored = 1

	keys := slices.Sorted(maps.Keys(records))

	// New serials must follow the stored ones, and an old counter is read against the pending usage.
	for _, kind := range [...]byte{kindCall, kindCount, kindOldEntry, kindOldPlanEntry, kindOldCounter} {
		for _, key := range keys {
			if key == "" || key[0] != kind {
				continue
			}
			k := &codec.Reader{Rest: []byte(key[1:])}
			v := &codec.Reader{Rest: records[key]}
			switch kind {
			case kindCall:
				m.loadEntry(k, v)
			case kindCount:
				m.known.stored[readCounterID(k)] = count{usage: usage{v.Varint(), v.Varint()}, heardAt: v.Varint()}
				m.held.Add(0, 1)
			case kindOldCounter:
				m.convertCounter(now, k, v)
				m.disk.changes[key] = nil
			default:
				m.convertEntry(now, k, v)
				m.disk.changes[key] = nil
			}
			if !k.Done() || !v.Done() {
				return errRecord
			}
		}
	}
	return nil
}

func (m *Machine) loadEntry(key, value *codec.Reader) {
	e := m.readEntry(value)
	e.serial = key.BigUint64()
	e.write = m.disk.stored
	m.lastSerial = e.serial
	m.add(e)
	m.enqueue(e)
}
