package replication

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/clustertest"
	"github.com/murmurate/murmurate/limiter"
)

// loneDisk is the disk of a replica that has just installed a snapshot, and has an Ack to send.
type loneDisk struct {
	*disk
	parent *loneParent
	store  *memoryDisk
	// acks counts those that were sent.
	acks int
}

// withLoneDisk has prepare set up the store, and then runs test while the saver is running.
func withLoneDisk(t *testing.T, prepare func(*memoryDisk), test func(*testing.T, *loneDisk)) {
	t.Helper()
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := &loneDisk{store: new(memoryDisk)}
		prepare(d.store)
		d.parent = newLoneParent(t, d.store)
		d.parent.become(t, ownership.Replica)
		d.disk = newDisk(d.parent.env, newHoldings(d.parent.env), func(*ownership.Message) { d.acks++ })
		d.loadLocked(0, 0)

		config := d.parent.authorityLocked().Config(ownership.Primary)
		install := ownership.Op{Kind: ownership.OpInstall, Copy: ownership.Copy{Role: ownership.Replica}}
		d.holdings.applyOpLocked(install, input{}, snapshotWithACounter(t))
		d.saveHeaderLocked(install)
		d.saveStateLocked(&ownership.State{Serial: 7, Config: config})
		d.acknowledgeLocked(&ownership.Message{Version: config.Version, Body: ownership.Ack{}})

		d.running.Go(d.saver)
		defer d.stop()
		time.Sleep(100 * time.Millisecond)
		test(t, d)
	})
}

// snapshotWithACounter returns a snapshot whose book must be written.
func snapshotWithACounter(t *testing.T) *payload {
	t.Helper()
	owner := newLoneParent(t, new(memoryDisk))
	owner.o.Table.Open(0)
	books, err := ledger.Load(ledger.Host{Store: new(memoryDisk), System: owner.system, Partitions: 1})
	testkit.Must(t, err)
	books.Start(ledger.Options{Table: owner.o.Table, Alone: true})
	defer books.Close()

	stored, err := books.Do(clustertest.Take(limiter.Subject{}, limiter.Limit{Algorithm: limiter.FixedWindow, Count: 1, Period: time.Hour, Durable: true}))
	testkit.Must(t, err)
	testkit.Must(t, stored(time.Second))

	snapshot := &payload{State: owner.o.Table.State(owner.system.Now(), 0)}
	books.Step(func(m *ledger.Machine, _ limiter.Instant) { snapshot.book = m.Snapshot(ownership.Copy{}) })
	return snapshot
}

// stop ends the saver, as Close does.
func (d *loneDisk) stop() {
	d.parent.stop()
	d.wakeSaver()
	d.running.Wait()
}

// want checks whether the header is on disk, the Ack has left, and the machine knows that its vote is saved.
func (d *loneDisk) want(t *testing.T, done bool) {
	t.Helper()
	d.mu.Lock()
	defer d.mu.Unlock()
	hasHeader := len(d.store.stored().Copies) == 1
	saved := slices.Contains(d.parent.events, ownership.Event(ownership.Saved{Serial: 7}))
	if hasHeader != done || saved != done || (d.acks > 0) != done || d.acks > 1 {
		t.Errorf("header stored: %t, vote saved: %t, %d Acks; want all to be done: %t", hasHeader, saved, d.acks, done)
	}
}

func TestAHeaderWaitsForItsBook(t *testing.T) {
	withLoneDisk(t, func(store *memoryDisk) { store.stalled.Store(true) }, func(t *testing.T, d *loneDisk) {
		t.Helper()
		d.want(t, false)
		d.store.stalled.Store(false)
		time.Sleep(10 * diskDelay)
		d.want(t, true)
	})
}

func TestAFailedSaveIsRepeated(t *testing.T) {
	withLoneDisk(t, func(store *memoryDisk) { store.stateFails.Store(true) }, func(t *testing.T, d *loneDisk) {
		t.Helper()
		d.want(t, false)
		d.store.stateFails.Store(false)
		time.Sleep(saveRetry)
		d.want(t, true)
	})
}

func TestAFailedSaveIsRepeatedAtTheStop(t *testing.T) {
	withLoneDisk(t, func(store *memoryDisk) { store.stateFails.Store(true) }, func(t *testing.T, d *loneDisk) {
		t.Helper()
		d.store.stateFails.Store(false)
		d.stop()
		d.want(t, true)
	})
}
