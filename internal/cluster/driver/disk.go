package driver

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/cluster/base"
	"github.com/murmurate/murmurate/internal/cluster/ledger"
	"github.com/murmurate/murmurate/internal/cluster/ownership"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

const (
	// diskTimeout bounds the wait for counters to reach the disk.
	diskTimeout = 10 * time.Second
	// saveRetry is the pause after a failed write.
	saveRetry = time.Second
)

// storedState is what a data directory remembers: which member it belongs to, that
// member's vote, and the headers of its partitions.
type storedState struct {
	ownership.Process
	ownership.Disk
	Strays []ownership.Stray
}

// stateFormat begins a stored state. Fields may be appended without changing it.
const stateFormat uint8 = 1

func (s *storedState) code(c *coder) {
	format := stateFormat
	number(c, &format)
	c.require(format == stateFormat)
	codeProcess(c, &s.Process)
	optional(c, &s.State.Config, codeConfig)
	codeVote(c, &s.State.Vote)
	list(c, &s.State.Abandoned, codeVersion)
	c.flag(&s.State.Departed)
	codeCopies(c, &s.Copies)
	list(c, &s.Strays, codeStray)
}

// disk is the driver's state for the data directory.
type disk struct {
	store    ledger.Store // nil: there is none
	stateKey string
	hadState bool            // whether an earlier run had stored a configuration
	state    ownership.State // the machine's latest
	dirty    chan struct{}   // has room for one signal to the saver
	unsaved  pendingSave
	copies   []ownership.Copy // the saver's buffer
	saves    ledger.Writes
	// diskState is what the machine was last told.
	diskState ownership.DiskState
	// dropping counts, by partition, the removals of a header that are not on disk yet.
	dropping [ring.Partitions]int32
}

// pendingSave is what waits for the next write of the state.
type pendingSave struct {
	// acks are sent after the write.
	acks []*ownership.Message
	// dropped partitions leave the ledger after their headers have.
	dropped []int
}

// load returns the stored state with this run's instance, or a new member's. Each cluster
// hash has its own, so a run with another label or identity key disturbs none.
func (d *Driver) load(shared, newID uint64) *storedState {
	s := new(storedState)
	d.dirty, d.stateKey = make(chan struct{}, 1), fmt.Sprintf("member-%016x", shared)
	d.store = d.o.Ledger.Store()
	if d.store != nil {
		b, err := d.store.LoadState(d.stateKey)
		if err != nil || b != nil && !decode(b, s.code) {
			s = new(storedState)
			d.log.Error("cannot read the stored cluster state; joining as a new member with the stored counters", "error", err)
		}
	}
	s.ID = cmp.Or(s.ID, ownership.ID(newID))
	for s.ID == 0 {
		s.ID = ownership.ID(rand.Uint64()) //nolint:gosec // an ID is no secret
	}
	s.Instance = max(s.Instance+1, uint64(time.Now().UnixNano()))
	if d.store == nil {
		s.Instance = ownership.OnlyInstance
	}
	d.state, d.hadState = s.State, s.State.Config != nil
	d.state.Serial = 0
	return s
}

func (d *Driver) saveSoon() { base.Signal(d.dirty) }

// saveHeader schedules a write of the partition header that op changed.
func (d *Driver) saveHeader(op ownership.Op) {
	removes := op.Kind == ownership.OpDrop || op.Kind == ownership.OpDiscard
	if removes && d.store == nil {
		d.later(op.Partition, func(limiter.Instant) { d.releaseBooks(op.Partition) })
	} else if removes {
		d.unsaved.dropped = append(d.unsaved.dropped, op.Partition)
		d.dropping[op.Partition]++
	}
	d.saveSoon()
}

// acknowledge sends an Ack once the change that it answers is on disk.
func (d *Driver) acknowledge(ack *ownership.Message) {
	if d.store != nil && ack.Scope == ownership.Primary {
		d.unsaved.acks = append(d.unsaved.acks, ack)
		d.saveSoon()
	} else if s := d.streamTo(ack.To); s != nil {
		s.deferred = append(s.deferred, ack)
	}
}

// saver writes the state whenever it has changed, and once more after Close.
func (d *Driver) saver() {
	for failing := false; ; {
		var retry <-chan time.Time
		if failing {
			retry = time.After(saveRetry)
		}
		select {
		case <-d.dirty:
		case <-retry:
		case <-d.ctx.Done():
			if len(d.dirty) > 0 || failing {
				_ = d.save() // the next run makes do with the last state
			}
			return
		}
		err := d.save()
		if err != nil && !failing {
			d.log.Error("cannot save the cluster state; this node cannot vote on membership changes until it can", "error", err)
		}
		failing = err != nil
	}
}

func (d *Driver) save() (err error) {
	d.mu.Lock()
	pending, stored := d.unsaved, storedState{Process: d.self, Disk: ownership.Disk{State: d.state, Copies: d.copies[:0]}}
	d.unsaved = pendingSave{}
	d.saves.Begun++
	for p := range d.scopes[ownership.Primary].partitions {
		h := &d.scopes[ownership.Primary].partitions[p]
		if h.copy.Role != ownership.None {
			stored.Copies = append(stored.Copies, h.copy)
		}
		if h.stray != nil {
			stored.Strays = append(stored.Strays, *h.stray)
		}
	}
	d.copies = stored.Copies
	d.mu.Unlock()

	err = d.o.Ledger.Sync()(diskTimeout) // the books must be on disk before the headers that describe them
	if err == nil {
		err = d.store.SaveState(d.stateKey, encode(nil, stored.code))
	}
	if !d.update(func() { d.saved(&pending, &stored.State, err) }) && err == nil {
		d.mu.Lock()
		defer d.mu.Unlock()
		for _, p := range pending.dropped {
			d.dropping[p]--
			d.releaseBooks(p)
		}
	}
	return err
}

// saved follows an attempt to write the state.
func (d *Driver) saved(pending *pendingSave, s *ownership.State, err error) {
	alone := func(c *ownership.Config) bool { return c == nil || c.Lone() }
	noPeerNeedsVote := alone(s.Config) && alone(s.Vote.Value)
	if err == nil || noPeerNeedsVote {
		d.post(ownership.Saved{Serial: s.Serial})
	}
	version := d.authority().Config(ownership.Primary).Version
	acks := slices.DeleteFunc(pending.acks, func(ack *ownership.Message) bool { return ack.Version != version })
	if err != nil {
		d.saves.Failed++
		// This does not wait for the next round, so that a node that starts on a full disk does not join.
		d.setDiskState(max(d.diskState, ownership.DiskSuspect))
		d.unsaved.acks = slices.Concat(acks, d.unsaved.acks)
		d.unsaved.dropped = append(d.unsaved.dropped, pending.dropped...)
		return
	}
	d.saves.Stored = d.saves.Begun
	for _, ack := range acks {
		if s := d.streamTo(ack.To); s != nil {
			s.deferred = append(s.deferred, ack)
		}
	}
	for _, p := range pending.dropped {
		d.dropping[p]--
		d.later(p, func(limiter.Instant) { d.releaseBooks(p) })
	}
}
