package ownership

import (
	"slices"
	"time"
)

// Scope names one of the two groups that a node can be in. Each has its own
// configuration, leases and counter tables.
type Scope uint8

const (
	// Primary is the cluster. Only it decides conserved and durable limits.
	Primary Scope = iota
	// Provisional is formed by nodes that have lost the primary's quorum.
	Provisional
)

// Message goes from one node to another, or to itself.
type Message struct {
	// To.Instance is 0 if any run of the member may receive the message.
	From, To Process
	Scope    Scope
	// Version is that of the sender's configuration.
	Version Version
	// Config is that configuration, unless the receiver is known to have it.
	Config *Config
	Body   Body
}

// Ordered reports whether m belongs on the replication stream. Between two
// processes that are both voters, that stream must deliver everything once and in
// order, or else report [StreamBroken]. Other messages may be lost, repeated or reordered.
func (m *Message) Ordered() bool {
	switch m.Body.(type) {
	case Report, Snapshot, Transfer, Drop, Ack, Fetch, Merge, Discard:
		return true
	}
	return false
}

// Body is the content of a message: one of the types below. It is immutable.
type Body interface{ body() }

// Heartbeat requests a lease, grants one and measures the round trip.
type Heartbeat struct {
	// Sent is the sender's time.
	Sent Time
	// Echo is Sent of the receiver's latest heartbeat, or 0 if that is too old.
	Echo Time
	// Held is how long ago that heartbeat arrived.
	Held time.Duration
	// Grant gives the receiver a lease that starts at Echo.
	Grant bool
	// Watch, if it is not 0, gives the receiver a short lease of that duration, from Echo.
	Watch time.Duration
	// GraceOver says that the sender needs short leases for the rest of this epoch.
	GraceOver bool
	// Unsaved says that the sender's configuration is not on its disk yet.
	Unsaved bool
	Health  *Health
}

// Health is a node's input to the next configuration.
type Health struct {
	Name, Zone, Address string
	// Silent are the voters whose lease, as granted by this node, has expired.
	Silent []ID
	// Candidates are the reachable nodes that are not voters.
	Candidates []ID
	// Successors are the members that had the counters when this node left in its last
	// run. A cluster that has been waiting for this node must wait for them instead.
	Successors []Identity
	// StoppedLast says that this node was the only voter of the chain that it has just left, and has
	// every partition. A cluster that has been waiting for this node need wait for no other.
	StoppedLast bool
	Flags       Flags
	// Escrow is the most that this node spends in this epoch.
	Escrow Fraction
	// Lease is the lease duration that it needs. It is 0 once the node has resigned.
	Lease time.Duration
	// Delay is how long its process waits for a processor.
	Delay time.Duration

	// Suspects are the neighbors whose short lease, as granted by this node, is about to end.
	// For those in Fenced it has ended, and this node grants them no more in this epoch.
	Suspects, Fenced []ID
	// Slow are the peers that have been much slower than the others for some time.
	Slow []ID
	Disk DiskState
	// GapEpoch is when the latest gap of this owner's partitions began. It is 0 without a gap, and
	// while all peers can write, because only a peer that has stood down needs it.
	GapEpoch uint64
	Storage  Storage
	Guests   GuestFlags
}

func (h *Health) identity(p Process) Identity {
	return Identity{Process: p, Name: h.Name, Zone: h.Zone, Address: h.Address}
}

// Flags is a set of facts about a node.
type Flags uint8

// The flags of a Health.
const (
	HasLease   Flags = 1 << iota
	Withdrawn        // it requests no lease, so that it is removed
	Abstains         // it is listed as a voter but has forgotten its vote
	WantsLeave       // it was told to leave, or yields
	Drained          // it wants to leave and has nothing left to hand off
	CaughtUp         // it is reserved, and has reconciled its escrow and handed in its strays
	WantsEpoch       // it needs the reports to be repeated
	Connected        // it waits to join and reaches every voter
)

func (h *Health) is(f Flags) bool { return h != nil && h.Flags&f != 0 }

func (h *Health) resigned() bool { return h.is(Withdrawn) && h.Lease == 0 }

// equal compares the fields whose change is news to the other nodes.
func (h *Health) equal(o *Health) bool {
	if h == o || h == nil || o == nil {
		return h == o
	}
	return h.Flags == o.Flags &&
		h.Escrow == o.Escrow &&
		h.Lease == o.Lease &&
		h.Delay == o.Delay &&
		h.Disk == o.Disk &&
		h.GapEpoch == o.GapEpoch &&
		h.Storage == o.Storage &&
		h.Guests == o.Guests &&
		slices.Equal(h.Silent, o.Silent) &&
		slices.Equal(h.Candidates, o.Candidates) &&
		slices.Equal(h.Suspects, o.Suspects) &&
		slices.Equal(h.Fenced, o.Fenced) &&
		slices.Equal(h.Slow, o.Slow)
}

// Ballot orders the attempts to agree on one configuration.
type Ballot struct {
	Round    uint64
	Proposer Process
}

// The messages of single-decree Paxos.
type (
	// Prepare starts a ballot.
	Prepare struct{ Ballot Ballot }
	// Promise answers Prepare.
	Promise struct{ Vote Vote }
	// Refusal answers a ballot below the promised one.
	Refusal struct{ Round uint64 }
	// Accept proposes the next configuration.
	Accept struct {
		Ballot Ballot
		Value  *Config
	}
	// Accepted answers Accept.
	Accepted struct{ Ballot Ballot }
)

// Report lists a voter's copies at the start of an epoch.
type Report struct {
	Copies []ReportedCopy
	Strays []Stray
}

// ReportedCopy is a [Copy] without its Span, which is always current in a report. It is small, because
// a voter receives thousands in each epoch.
type ReportedCopy struct {
	Partition               int
	Term, GapEpoch, Records uint64
	Role                    Role
	Gap                     Gap
}

// fromDisk reports whether the copy is still as its holder read it from disk.
func (c *ReportedCopy) fromDisk() bool { return c.Role == Replica && c.GapEpoch == 0 }

// Snapshot makes the receiver a replica. The driver attaches the partition's
// counters, and from then on sends every [Write] after it.
type Snapshot struct {
	Partition int
	Term      uint64
	Gap       Gap
	GapEpoch  uint64
	Coverage  Coverage
	// GapAge is how long ago the gap began, or 0 without a gap.
	GapAge time.Duration
}

// Transfer makes a replica the owner. The driver first stops deciding for the
// partition and sends the remaining writes.
type Transfer struct {
	Partition int
	// Replicas are the other replicas, apart from the sender.
	Replicas []ID
}

// Drop tells a replica to delete its copy.
type Drop struct{ Partition int }

// Ack answers Snapshot or Drop. The driver sends it once the change is on disk.
type Ack struct{ Partition int }

// Fetch asks for a stray.
type Fetch struct {
	Partition int
	// IntactSince is the epoch of the partition's latest gap, after which it has lost no confirmed
	// write. It is 0 while that gap is open.
	IntactSince uint64
}

// Merge answers Fetch. The driver attaches the stray's counters.
type Merge struct {
	Partition int
	Coverage  Coverage
	// OnlyChanges restricts the counters that are not durable to those that have changed while
	// the sender was apart; see [Authority.Apart].
	OnlyChanges bool
	// OwnedIn, if it is not 0, says that the stray adds only the sender's last charges as the owner in
	// that term. The driver ignores those if a counter of the partition was lowered in a later term.
	OwnedIn uint64
}

// Discard tells a node that its stray is no longer needed.
type Discard struct{ Partition int }

func (Heartbeat) body() {}
func (Prepare) body()   {}
func (Promise) body()   {}
func (Refusal) body()   {}
func (Accept) body()    {}
func (Accepted) body()  {}
func (Report) body()    {}
func (Snapshot) body()  {}
func (Transfer) body()  {}
func (Drop) body()      {}
func (Ack) body()       {}
func (Fetch) body()     {}
func (Merge) body()     {}
func (Discard) body()   {}
