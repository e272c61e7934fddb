package replication

import (
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/internal/overload"
	"github.com/murmurate/murmurate/limiter"
)

// This file has what only a simulator needs: to replace the process, and to see inside.

// Simulation replaces Options.Clock and Options.Meter. A simulated node is never busy, and does not
// synchronize its clock. Its [Owner] decides only durable and conserved calls.
type Simulation struct {
	// System must be the one that Options.Ledger uses.
	System cluster.System
	Scale  Scale
	// Observe sees each output of the machine before it is carried out. It must not call the Driver.
	Observe func(ownership.Output)
}

// idleMeter is that of a node that is never busy.
type idleMeter struct{}

func (idleMeter) Load() overload.Load         { return overload.Load{} }
func (idleMeter) Refresh() overload.Load      { return overload.Load{} }
func (idleMeter) Expect(time.Duration)        {}
func (idleMeter) NotePeerDelay(time.Duration) {}

// Inspector lets a simulator read the state of a Driver that has a machine, and cause rare events in it.
type Inspector struct{ d *Driver }

// Inspect returns the Inspector of d.
func Inspect(d *Driver) Inspector { return Inspector{d} }

// Authority returns the published authority.
func (i Inspector) Authority() *ownership.Authority { return i.d.published.Load().Authority }

// Progress is [ownership.Machine.Progress]. It is zero after Close.
func (i Inspector) Progress() (p ownership.Progress) {
	i.d.mu.Lock()
	defer i.d.mu.Unlock()
	if i.d.machine != nil {
		p = i.d.machine.Progress()
	}
	return p
}

// Holding is what a node has of a partition in the primary scope.
type Holding struct {
	Copy     ownership.Copy
	HasStray bool
	// Behind is set while the partition has a backlog.
	Behind bool
}

// Holding returns what the node has of a partition.
func (i Inspector) Holding(p int) Holding {
	i.d.mu.Lock()
	defer i.d.mu.Unlock()
	h := &i.d.holdings.scopes[ownership.Primary].partitions[p]
	return Holding{Copy: h.copy, HasStray: h.stray != nil, Behind: len(i.d.holdings.backlog.work[p]) > 0}
}

// CatchUp runs the backlog of a partition, as a call does.
func (i Inspector) CatchUp(p int) { i.d.update(func() { i.d.holdings.catchUpLocked(p) }) }

// ClosePartitions closes the node's partitions until their backlogs have run, as a merge does.
func (i Inspector) ClosePartitions() {
	i.d.update(func() {
		for p := range i.d.scale.Partitions {
			i.d.replicator.closePartitionLocked(ownership.Primary, p)
			i.d.holdings.laterLocked(p, func(limiter.Instant) {})
		}
	})
}

// BreakStream drops the stream to a member, as if its queue had overflowed. It reports false if there is none.
func (i Inspector) BreakStream(to ownership.ID) (exists bool) {
	i.d.update(func() {
		if s := i.d.streams.outgoing[to]; s != nil {
			exists = true
			i.d.streams.breakLocked(s)
		}
	})
	return exists
}

// Post gives the machine an event that an operator or the membership would cause.
func (i Inspector) Post(e ownership.Event) { i.d.update(func() { i.d.postLocked(e) }) }

// Resign gives up the node's vote as [Driver.Resign] does, but does not wait.
func (i Inspector) Resign() { i.d.update(i.d.escrow.resignLocked) }

// InStream reports whether a transport message belongs to a stream, unlike a heartbeat.
func InStream(message []byte) bool {
	var h header
	_, ok := decodePrefix(message, h.code)
	return ok && h.Number != 0
}

// ReadMemberRecord decodes what a Driver has stored with SaveState.
func ReadMemberRecord(parts map[string][]byte) ownership.Disk {
	s, _ := decodeMemberRecord(parts) // a malformed record is empty
	return s.Disk
}
