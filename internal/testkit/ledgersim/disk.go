package ledgersim

import (
	"errors"
	"maps"
	"slices"

	"github.com/murmurate/murmurate/internal/cluster/ledger"
	"github.com/murmurate/murmurate/internal/cluster/ownership"
)

var errDiskFull = errors.New("the disk is full")

// disk is what outlives a process. Its three parts are written independently.
type disk struct {
	entries map[ledger.Key]ledger.Value
	member  memberRecord
	share   map[string][]byte

	// highest has the most Units ever stored under each tag. For a slot, that is its latest ticket.
	highest map[uint64]int64

	full, damaged bool
}

func (d *disk) clone() *disk {
	c := *d
	c.entries = maps.Clone(d.entries)
	c.share = maps.Clone(d.share)
	c.full = false
	return &c
}

type memberRecord struct {
	ownership.Disk
	strays []ownership.Stray
}

// storage is a process's state for its disk.
type storage struct {
	state   ownership.State
	unsaved pendingSave
	// dirty is set if the member record has changed since the latest save began.
	dirty, saving, committing bool
	// uncommitted and unreported count the writes in progress, before and after they take effect.
	uncommitted, unreported int
	// failing is set if the latest write has failed, and badRounds counts the chores since then.
	failing   bool
	badRounds int
	diskState ownership.DiskState
}

// pendingSave is what waits for the next save of the member record.
type pendingSave struct {
	acks    []*ownership.Message
	dropped []int
}

func (n *node) load() {
	for key, value := range n.disk.entries {
		n.ledger.Load(ledger.Entry{Key: key, Value: value})
	}
	stored := n.disk.member
	stored.Copies = slices.Clone(stored.Copies)
	for _, c := range stored.Copies {
		c.Role = ownership.Replica
		n.holdings[c.Partition].copy = c
	}
	for _, s := range stored.strays {
		n.holdings[s.Partition].stray = &s
	}
	for _, p := range n.ledger.Loaded(n.now(), n.disk.damaged) {
		if h := &n.holdings[p]; h.stray == nil && h.copy.Role == ownership.None {
			h.stray = &ownership.Stray{Partition: p, Foreign: true}
		}
	}
	for i, c := range stored.Copies {
		stored.Copies[i].Records = n.ledger.Records(c.Partition)
	}
	strays := n.memberRecord().strays
	for _, s := range strays {
		n.holdings[s.Partition].hasStray = true
	}
	n.state = stored.State
	n.state.Serial = 0

	options := ownership.Options{Self: n.Identity, Partitions: partitions, Timing: n.w.timing, Strays: strays}
	if !n.Diskless() {
		options.Disk = &stored.Disk
	}
	var err error
	n.machine, err = ownership.New(n.clock(), options)
	if err != nil {
		panic(err)
	}
	n.authority = n.machine.Authority()
	n.w.after(0, n, n.noteQuotas)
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
			n.failing = err != nil
			done(err)
		})
	})
}

// commit writes the ledger's next batch, if it is due.
func (n *node) commit() {
	if n.committing || !n.ledger.WantsWrite() {
		return
	}
	batch := n.ledger.TakeBatch()
	n.committing = true
	written := func(err error) {
		n.committing = false
		n.ledger.Written(n.now(), err)
	}
	if len(batch) == 0 {
		n.w.after(0, n, func() { written(nil) })
		return
	}
	n.write(func() {
		n.disk.damaged = false
		for key, value := range batch {
			if value.Exists() {
				n.disk.entries[key] = value
				n.disk.highest[key.Tag] = max(n.disk.highest[key.Tag], value.Units)
			} else {
				delete(n.disk.entries, key)
			}
		}
	}, written)
}

func (n *node) memberRecord() (r memberRecord) {
	r.State = n.state
	for p := range n.holdings {
		h := &n.holdings[p]
		if h.copy.Role != ownership.None {
			r.Copies = append(r.Copies, h.copy)
		}
		if h.stray != nil {
			r.strays = append(r.strays, *h.stray)
		}
	}
	return r
}

func (n *node) dropHeader(p int) {
	n.holdings[p].dropping++
	n.unsaved.dropped = append(n.unsaved.dropped, p)
}

func (n *node) saveSoon() {
	n.dirty = true
	if !n.saving {
		n.saving = true
		n.w.after(0, n, n.save)
	}
}

// save writes the member record, after the books that its headers describe.
func (n *node) save() {
	record := n.memberRecord()
	pending := n.unsaved
	n.unsaved = pendingSave{}
	n.dirty = false
	done := func(err error) {
		if err == nil {
			n.saved(pending, record.State.Serial)
			return
		}
		n.unsaved.acks = slices.Concat(pending.acks, n.unsaved.acks)
		n.unsaved.dropped = append(n.unsaved.dropped, pending.dropped...)
		n.w.after(choreInterval, n, n.save)
	}
	n.when(n.ledger.Sync(), func(err error) {
		if err != nil {
			done(err)
			return
		}
		n.write(func() { n.disk.member = record }, done)
	})
}

func (n *node) saved(pending pendingSave, serial uint64) {
	n.saving = false
	if n.dirty {
		n.saveSoon()
	}
	for _, ack := range pending.acks {
		if s := n.streamTo(ack.To); s != nil {
			s.sendLater(ack)
		}
	}
	for _, p := range pending.dropped {
		h := &n.holdings[p]
		h.dropping--
		n.later(p, func() {
			if h.stray == nil && !h.hasStray && h.dropping == 0 {
				n.ledger.Release(p, h.copy.Role != ownership.None)
			}
		})
	}
	n.step(ownership.Saved{Serial: serial}, nil)
}

// stop ends a process that has left, once it has saved that.
func (n *node) stop() {
	if !n.saving || n.failing {
		n.w.count("departure")
		n.kill()
	}
}

// watchDisk tells the ownership machine whether the disk works. It has less patience than the driver.
func (n *node) watchDisk() {
	const roundsToBreak = 3
	state := ownership.DiskWorks
	if n.failing {
		n.badRounds++
		state = ownership.DiskSuspect
		n.saveSoon()
	} else {
		n.badRounds = 0
	}
	if n.badRounds >= roundsToBreak {
		state = ownership.DiskBroken
		n.w.count("round with a broken disk")
	}
	if state != n.diskState {
		n.diskState = state
		n.step(state, nil)
	}
}
