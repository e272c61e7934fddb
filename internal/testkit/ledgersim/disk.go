package ledgersim

import (
	"errors"
	"maps"

	"github.com/murmurate/murmurate/cluster/ledger"
)

var errDiskFull = errors.New("the disk is full")

// disk is what outlives a process. Its four parts are written independently.
type disk struct {
	entries map[ledger.Key]ledger.Value
	// member has the parts of the driver's member record.
	member map[string][]byte
	// share has the pending calls of durable limits, and usage those of conserved ones.
	share, usage map[string][]byte

	// highest has the most Units ever stored under each tag. For a slot, that is its latest ticket.
	highest map[uint64]int64

	full, damaged bool
}

func newDisk() disk {
	return disk{
		entries: make(map[ledger.Key]ledger.Value), member: make(map[string][]byte), share: make(map[string][]byte),
		usage: make(map[string][]byte), highest: make(map[uint64]int64),
	}
}

func (d *disk) clone() *disk {
	c := *d
	c.entries = maps.Clone(d.entries)
	c.member = maps.Clone(d.member)
	c.share = maps.Clone(d.share)
	c.usage = maps.Clone(d.usage)
	c.full = false
	return &c
}

// storage counts the writes that a process has in progress, before and after they take effect.
type storage struct {
	uncommitted, unreported int
}

// write changes the disk whole or not at all. A crash can come before the change, or between it and done.
func (n *node) write(change func(), done func(error)) {
	n.uncommitted++
	n.within(n.w.diskLatency, func() {
		var err error
		if n.disk.full {
			err = errDiskFull
			n.w.count("failed write")
		}
		if err == nil || n.w.oneIn(8) { // a write whose sync has failed can still be there
			change()
		}
		n.uncommitted--
		n.unreported++
		n.within(n.w.diskLatency, func() {
			n.unreported--
			done(err)
		})
	})
}

// replaceParts stores the parts that are not nil, and deletes the others.
func replaceParts(stored, parts map[string][]byte) {
	for name, part := range parts {
		if part == nil {
			delete(stored, name)
		} else {
			stored[name] = part
		}
	}
}

// store is the [ledger.Store] of a process.
type store struct{ n *node }

func (s store) Load(visit func(ledger.Entry)) (damaged bool, err error) {
	for key, value := range s.n.disk.entries {
		visit(ledger.Entry{Key: key, Value: value})
	}
	return s.n.disk.damaged, nil
}

func (s store) Write(entries map[ledger.Key]ledger.Value) error {
	if delay := s.n.w.bookDelay; delay > 0 {
		s.n.Wait(nil, delay)
	}
	d := &s.n.disk
	return s.n.writeAndWait(func() {
		d.damaged = false
		for key, value := range entries {
			if value.Exists() {
				d.entries[key] = value
				d.highest[key.Tag] = max(d.highest[key.Tag], value.Units)
			} else {
				delete(d.entries, key)
			}
		}
	})
}

func (store) TimedOut() {}

func (s store) LoadState(string) (map[string][]byte, error) { return maps.Clone(s.n.disk.member), nil }

func (s store) SaveState(_ string, parts map[string][]byte) error {
	return s.n.writeAndWait(func() { replaceParts(s.n.disk.member, parts) })
}

func (n *node) writeAndWait(change func()) (err error) {
	ended := false
	n.write(change, func(outcome error) {
		err = outcome
		ended = true
	})
	n.block(func() bool { return ended })
	return err
}
