package ownership

import "time"

// Event is an input of [Machine.Step]: a *[Message], a [DiskState] or one of the types below.
type Event interface{ event() }

// Tick says that the time of Output.Wake has come.
type Tick struct{}

// Peers is what the membership layer knows of the other owners.
type Peers struct {
	// Live are the nodes to send heartbeats to.
	Live []ID
	// Dead are the nodes whose port refuses connections or is served by another. A firewall
	// can make a running node look so.
	Dead []ID
	// Exited are those of Dead that are diskless, and whose process is proven to have ended.
	Exited []ID
	// Unidentified counts the further owners in gossip, which have not answered yet.
	Unidentified int
	// Stopped are the members with a disk that have announced an orderly stop, or that an operator has given up.
	// Only a node without a disk needs them.
	Stopped []ID
	// HasYielded says that a node runs which has yielded, and could become a mirror.
	HasYielded bool
}

// Bootstrap starts a new cluster, unless the node knows one already. The
// membership layer sends it if there are no seeds or none answers.
type Bootstrap struct {
	// Wall is the wall clock time in Unix ns.
	Wall int64
	// Absent are members that have counters on disk but no ID yet, by name. They
	// start as down, so that their quotas are not counted from zero.
	Absent []string
}

// Placed answers a [Place] request.
type Placed struct {
	Scope   Scope
	Version Version
	// Homes names the ring's choice for each partition.
	Homes []string
}

// Saved says that the [State] with this serial number is on disk.
type Saved struct{ Serial uint64 }

// Reconciled answers Output.Reconcile.
type Reconciled struct{ Serial uint64 }

// StreamBroken says that ordered messages or writes to a peer were lost. The driver
// sends that peer nothing more in the current epoch of either group, and the machine asks for new epochs.
type StreamBroken struct{ Peer ID }

// Congested lists the peers that have yet to handle a [Transfer]. They are sent no further ones.
type Congested []ID

// Load says how busy the node is.
type Load struct {
	// Delay is how long the process waits for a processor, and PeerDelay the longest such time of a peer.
	Delay, PeerDelay time.Duration
	// ShortOfCPU is set with a Delay, and also in a flood of checks that is kept from causing one.
	ShortOfCPU bool
}

// MaxTransfers lowers the number of partitions that are transferred at a time, when they are large.
type MaxTransfers int

// Deadline replaces Timing.Deadline.
type Deadline time.Duration

// KeepsDurable says whether the node knows of durable limits or counts. If it does, only an operator may evict
// a member whose disk may have their only copy. If it also has a disk, the members without one yield.
type KeepsDurable bool

// Leave starts an orderly departure. [Authority.Departure] reports its progress.
type Leave struct{}

// Resign ends a departure that has run out of time. The node gives up its lease and its vote,
// and becomes a down member, so that counters it still has are known to be missing.
type Resign struct {
	// Spent says that the node has spent escrow that is not reconciled.
	Spent bool
}

// ReleaseMirror follows Resign on the last node, once its mirror has received all changes. The mirror keeps its
// copies, but is no member any more. So this node does not wait for it when it starts again with its saved counters.
type ReleaseMirror struct{}

// Evict is an operator's request to give up on an unreachable member. Without a
// quorum it needs Force, which starts a new chain.
type Evict struct {
	Name  string
	Force bool
}

func (*Message) event()      {}
func (Tick) event()          {}
func (Peers) event()         {}
func (Bootstrap) event()     {}
func (Placed) event()        {}
func (Saved) event()         {}
func (Reconciled) event()    {}
func (StreamBroken) event()  {}
func (Load) event()          {}
func (Congested) event()     {}
func (MaxTransfers) event()  {}
func (Deadline) event()      {}
func (DiskState) event()     {}
func (KeepsDurable) event()  {}
func (Leave) event()         {}
func (Resign) event()        {}
func (ReleaseMirror) event() {}
func (Evict) event()         {}

// Output is what the driver must do after a step. It applies Ops, publishes the
// new [Authority] and then sends Messages. The slices are valid until the next step.
type Output struct {
	Ops      []Op
	Messages []Message
	// Place lists the rings to build.
	Place []Place
	// Save is to be written to disk, if it is not nil.
	Save *State
	// Reconcile, if it is not 0, asks the driver to charge all spent escrow to
	// the owners, and then to send Reconciled with this serial number.
	Reconcile uint64
	// Wake is when to send Tick, or Never. It replaces the previous value.
	Wake Time
	// Outdated counts the partitions for which this step has found more records on another member's
	// disk than on this node's.
	Outdated int
	// Err says why an Evict was refused.
	Err error
}

// Place asks for the ring of some names. A large ring takes long to build, so the
// driver does that outside its loop and answers with [Placed].
type Place struct {
	Scope   Scope
	Version Version
	Names   []string
}

// State is what a node with a data directory must remember of the agreement.
type State struct {
	Serial uint64
	Config *Config
	Vote   Vote
	// Abandoned has the last version that the node knew of each chain it has left.
	Abandoned []Version
	// Departed says that the node has left, and that a quorum has saved that.
	Departed bool
}

// Op is a change to one partition of the counter tables. Each scope has a table of
// copies and a table of strays. In the primary scope the driver also writes the
// change to disk, with Copy or Stray as the partition's header.
type Op struct {
	Kind      OpKind
	Scope     Scope
	Partition int
	Copy      Copy
	Stray     Stray
	// CompleteIn is, for OpDemote and OpLabel, the last configuration in which the copy is known to have had
	// every confirmed durable write. It may be zero.
	CompleteIn Version
}

// OpKind says what an Op does. To merge is to keep the higher of two counts.
type OpKind uint8

const (
	// OpOpen starts the copy from the stray, or empty if there is none.
	OpOpen OpKind = iota
	// OpInstall replaces the copy with the counters attached to the event.
	OpInstall
	// OpMerge merges the counters attached to the event into the copy.
	OpMerge
	// OpLabel changes only the copy's header.
	OpLabel
	// OpDrop deletes the copy.
	OpDrop
	// OpDemote merges the copy into the stray and deletes the copy.
	OpDemote
	// OpDiscard deletes the stray.
	OpDiscard
	// OpImport merges the other scope's copy and stray into the stray.
	OpImport
)
