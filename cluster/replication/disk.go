package replication

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/limiter"
)

const (
	// diskTimeout bounds the wait for counters to reach the disk.
	diskTimeout = 10 * time.Second
	// saveRetry is the pause after a failed write.
	saveRetry = time.Second
)

// disk keeps the machine's state and the partition headers in the data directory, and tells the machine
// whether that works.
//
// Invariants:
//   - The ledger's books reach the disk before the headers that describe them.
//   - An Ack is sent, and a book deleted, only after the header that allows it is on disk.
type disk struct {
	*env
	holdings *holdings
	// sendAck sends an Ack whose change is on disk. It needs the lock.
	sendAck func(*ownership.Message)

	store    ledger.Store // nil: there is none
	stateKey string
	hadState bool            // whether an earlier run had stored a configuration
	state    ownership.State // the machine's latest
	unsaved  pendingSave
	// newcomer and nothingDurable are saved with the state; see memberFlags. newcomer may be read without the lock.
	newcomer       atomic.Bool
	nothingDurable bool
	// dirty is set while a write is due that has not begun, and wake has room for one signal to the saver.
	// They need no lock.
	dirty atomic.Bool
	wake  chan struct{}
	// savedMain is the main part of the member record on disk, or nil if that is uncertain.
	// Only the saver uses it, so Driver.mu does not guard it.
	savedMain []byte
	saves     ledger.Writes
	// health is what the machine was last told.
	health ownership.DiskState
	// dropping counts, by partition, the removals of a header that are not on disk yet.
	dropping []int32
}

// pendingSave is what waits for the next write of the state.
type pendingSave struct {
	// acks are sent after the write.
	acks []*ownership.Message
	// dropped are the partitions that have lost a header. The ledger may delete their entries only
	// after the write, or a restart would find a header without its counters.
	dropped []int
	// pages says which pages of headers have changed.
	pages [headerPages]bool
}

func newDisk(e *env, holdings *holdings, sendAck func(*ownership.Message)) *disk {
	return &disk{
		env:      e,
		holdings: holdings,
		sendAck:  sendAck,
		store:    e.o.Ledger.Store(),
		wake:     make(chan struct{}, 1),
		dropping: make([]int32, e.scale.Partitions),
	}
}

// loadLocked returns the stored state, or that of a new member, with a new instance number for this run.
// Its key has the hash of the cluster's shared settings, as in every stored directory. A data
// directory carries the state over when those settings change.
func (dk *disk) loadLocked(shared, newID uint64) *storedState {
	s := new(storedState)
	dk.stateKey = fmt.Sprintf("member-%016x", shared)
	var flags memberFlags
	if dk.store != nil {
		parts, err := dk.store.LoadState(dk.stateKey)
		flags = decodeMemberFlags(parts)
		var wellFormed bool
		s, wellFormed = decodeMemberRecord(parts)
		if err != nil || !wellFormed {
			s = new(storedState)
			dk.log.Error("cannot read the stored cluster state; joining as a new member with the stored counters", "error", err)
		}
	}

	dk.o.Ledger.Step(func(m *ledger.Machine, _ limiter.Instant) {
		for i, c := range s.Copies {
			s.Copies[i].Records = m.Records(c.Partition)
		}
	})

	// The first write replaces all pages, because the record may be malformed or of the unpaged format.
	for p := 0; p < dk.scale.Partitions; p += partitionsPerPage {
		dk.unsaved.pages[p/partitionsPerPage] = true
	}

	s.ID = cmp.Or(s.ID, ownership.ID(newID), dk.newMemberID())

	// Peers take the higher instance for the newer process, so it must grow even if the clock steps back.
	s.Instance = max(s.Instance+1, uint64(dk.now()))
	if dk.store == nil {
		s.Instance = ownership.OnlyInstance
	}

	dk.state = s.State
	dk.hadState = s.State.Config != nil
	dk.state.Serial = 0
	dk.nothingDurable = flags.nothingDurable

	counters, _ := dk.holdings.ledgerSize()
	isEmpty := dk.store != nil && !dk.hadState && counters == 0
	dk.newcomer.Store(isEmpty || flags.newcomer)
	return s
}

// newMemberID returns a random ID, which is not 0.
func (e *env) newMemberID() ownership.ID {
	return ownership.ID(max(e.system.Random(), 1))
}

// saveSoon schedules a write.
func (dk *disk) saveSoon() {
	dk.dirty.Store(true)
	dk.wakeSaver()
}

func (dk *disk) wakeSaver() { cluster.Signal(dk.wake) }

// saveStateLocked schedules a write of the machine's state.
func (dk *disk) saveStateLocked(state *ownership.State) {
	dk.state = *state
	dk.saveSoon()
}

// noteClusterFoundLocked records that the node is no newcomer.
func (dk *disk) noteClusterFoundLocked() {
	dk.newcomer.Store(false)
	dk.saveSoon()
}

// noteDurableLocked keeps memberFlags.nothingDurable current. While the node is not sure, the last value stays.
func (dk *disk) noteDurableLocked(m *ownership.Machine) {
	if dk.store == nil {
		return
	}
	nothingDurable := !m.KnowsDurable() && (dk.nothingDurable || m.Vacant())
	if nothingDurable != dk.nothingDurable {
		dk.nothingDurable = nothingDurable
		dk.saveSoon()
	}
}

// saveHeaderLocked schedules a write of the partition header that op changed.
func (dk *disk) saveHeaderLocked(op ownership.Op) {
	p := op.Partition // a closure that captured op would move it to the heap on every call
	dk.unsaved.pages[p/partitionsPerPage] = true

	removes := op.Kind == ownership.OpDrop || op.Kind == ownership.OpDiscard
	if removes && dk.store == nil {
		dk.holdings.laterLocked(p, func(limiter.Instant) { dk.releaseBooksLocked(p) })
	} else if removes {
		dk.unsaved.dropped = append(dk.unsaved.dropped, p)
		dk.dropping[p]++
	}
	dk.saveSoon()
}

// acknowledgeLocked sends an Ack once the change that it answers is on disk.
func (dk *disk) acknowledgeLocked(ack *ownership.Message) {
	if dk.store != nil && ack.Scope == ownership.Primary {
		dk.unsaved.acks = append(dk.unsaved.acks, ack)
		dk.saveSoon()
	} else {
		dk.sendAck(ack)
	}
}

// saver writes the state whenever it has changed, and once more after Close.
func (dk *disk) saver() {
	failing := false
	for closed := false; !closed; {
		pause := cluster.Forever
		if failing {
			pause = saveRetry
		}
		dk.system.Wait(dk.wake, pause)

		// Read this first: Close changes the headers before it ends the context.
		closed = dk.ctx.Err() != nil
		if !dk.dirty.Swap(false) && !failing {
			continue
		}

		// If the last write fails, the next run starts from the state that was saved before it.
		err := dk.save()
		if err != nil && !failing && !closed {
			dk.log.Error("cannot save the cluster state; this node cannot vote on membership changes until it can", "error", err)
		}
		failing = err != nil
	}
}

// save writes the parts of the member record that have changed. Only the saver calls it.
func (dk *disk) save() (err error) {
	dk.mu.Lock()
	pending := dk.unsaved
	dk.unsaved = pendingSave{}
	dk.saves.Begun++
	stored := storedState{Process: dk.self, Disk: ownership.Disk{State: dk.state}}
	flags := memberFlags{newcomer: dk.newcomer.Load(), nothingDurable: dk.nothingDurable}
	parts := make(map[string][]byte)
	for page, changed := range pending.pages {
		if changed {
			parts[pagePart(page)] = dk.holdings.scopes[ownership.Primary].encodePage(page)
		}
	}

	dk.mu.Unlock()

	// If nothing has changed, write the main part anyway: watch tests the disk with such saves.
	current := encode(nil, stored.code)
	current = encode(current, flags.code)
	testsDisk := len(parts) == 0
	if testsDisk || !bytes.Equal(current, dk.savedMain) {
		parts[mainPart] = current
	}

	// The books must be on disk before the headers that describe them.
	awaitBooks := dk.o.Ledger.Sync()
	err = awaitBooks(diskTimeout)
	if err == nil {
		err = dk.store.SaveState(dk.stateKey, parts)
	}

	dk.savedMain = current
	if err != nil {
		dk.keepUnsaved(&pending)
	}

	running := dk.parent.update(func() { dk.savedLocked(&pending, &stored.State, err) })
	if !running && err == nil {
		// After Close nothing runs the backlog, so release the dropped books here.
		dk.mu.Lock()
		defer dk.mu.Unlock()
		for _, p := range pending.dropped {
			dk.dropping[p]--
			dk.releaseBooksLocked(p)
		}
	}
	return err
}

// keepUnsaved has the next write repeat the parts of one that has failed, even after Close.
func (dk *disk) keepUnsaved(failed *pendingSave) {
	dk.mu.Lock()
	defer dk.mu.Unlock()
	dk.savedMain = nil
	for page, changed := range failed.pages {
		if changed {
			dk.unsaved.pages[page] = true
		}
	}
}

// savedLocked handles the result of a write. After a success it releases the Acks and the deletions that
// waited for the write. After a failure it keeps them for the next attempt.
func (dk *disk) savedLocked(pending *pendingSave, s *ownership.State, err error) {
	if err != nil {
		// This does not wait for the next round, so that a node that starts on a full disk does not join.
		dk.setHealthLocked(max(dk.health, ownership.DiskSuspect))
	}

	// The machine waits until its vote is saved. A lone node has promised nothing to a peer, so it may
	// go on although its disk has failed.
	alone := func(c *ownership.Config) bool { return c == nil || c.Lone() }
	noPeerNeedsVote := alone(s.Config) && alone(s.Vote.Value)
	if err == nil || noPeerNeedsVote {
		dk.parent.postLocked(ownership.Saved{Serial: s.Serial})
	}

	// An Ack is valid only in its own epoch, which may have ended during the write.
	version := dk.parent.authorityLocked().Config(ownership.Primary).Version
	acks := slices.DeleteFunc(pending.acks, func(ack *ownership.Message) bool { return ack.Version != version })
	if err != nil {
		dk.saves.Failed++
		dk.unsaved.acks = slices.Concat(acks, dk.unsaved.acks)
		dk.unsaved.dropped = append(dk.unsaved.dropped, pending.dropped...)
		return
	}

	dk.saves.Stored = dk.saves.Begun
	for _, ack := range acks {
		dk.sendAck(ack)
	}

	for _, p := range pending.dropped {
		dk.dropping[p]--
		dk.holdings.laterLocked(p, func(limiter.Instant) { dk.releaseBooksLocked(p) })
	}
}

// releaseBooksLocked lets the ledger delete the entries of a partition that it no longer needs. It
// does nothing while the partition has a stray, or a removed header that describes the entries may
// still be on disk.
func (dk *disk) releaseBooksLocked(p int) {
	h := &dk.holdings.scopes[ownership.Primary].partitions[p]
	if h.stray == nil && !h.hasStray && dk.dropping[p] == 0 {
		dk.o.Ledger.Step(func(m *ledger.Machine, _ limiter.Instant) { m.Release(p, h.copy.Role != ownership.None) })
	}
}

// gatherLocked moves all counters into the primary table, from which the data directory saves them.
func (dk *disk) gatherLocked() {
	config := dk.parent.authorityLocked().Config(ownership.Primary)
	for p := range dk.scale.Partitions {
		dk.holdings.catchUpLocked(p)
		isSaved := dk.store != nil || dk.o.SavesTable
		if isSaved && dk.holdings.gatherLocked(p, config) {
			dk.unsaved.pages[p/partitionsPerPage] = true
			dk.saveSoon()
		}
	}
}
