package ownership

import "github.com/murmurate/murmurate/internal/invariants"

// Role is a node's state for one partition.
type Role uint8

// A node without a copy has the role None.
const (
	None Role = iota
	// Replica has every confirmed write, as long as its Span is current.
	Replica
	// Owner decides for the partition while the node has a lease.
	Owner
)

// Gap says which counts a copy may lack, from the least loss to the most.
type Gap uint8

const (
	// Complete copies lack no confirmed write.
	Complete Gap = iota
	// MemoryLost copies were read from disk, and have only the durable counters.
	MemoryLost
	// AllLost copies were opened when no replica was left.
	AllLost
)

// Span identifies an unbroken period in which a member is a voter.
type Span struct {
	Chain Chain
	Since uint64
}

// Copy describes a node's counters of one partition.
type Copy struct {
	Partition int
	Role      Role
	Span      Span
	// Term grows with each change of the owner.
	Term uint64
	Gap  Gap
	// GapEpoch is when the gap began. Members that were down by then may be able to
	// fill it. It stays when the gap closes, and is 0 in a copy read from disk.
	GapEpoch uint64
	// Records counts the durable records that a copy read from disk has had, and is 0 in other copies.
	// It is not saved with the header: the driver gets it from the ledger.
	Records uint64
}

// Coverage says how recent a node's counters are. They have every write that was confirmed before
// the epoch Coverage[Complete], and every durable write that was confirmed before the epoch
// Coverage[MemoryLost]. The epochs are those of the current chain, and 0 means unknown.
type Coverage [AllLost]uint64

// extend records that the counters had at most the given gap in an epoch.
func (c *Coverage) extend(gap Gap, epoch uint64) {
	for ; gap < AllLost; gap++ {
		c[gap] = epoch
	}
}

func (c *Coverage) merge(other Coverage) {
	for gap, epoch := range other {
		c[gap] = max(c[gap], epoch)
	}
}

// A partition changes its owner at most twice in an epoch: by recovery, and then by a transfer.
// So each epoch has two terms.
func recoveryTerm(epoch uint64) uint64 { return 2 * epoch }
func transferTerm(epoch uint64) uint64 { return 2*epoch + 1 }
func epochOfTerm(term uint64) uint64   { return term / 2 }

// Stray describes counters that the owner may lack, such as a former replica of a
// member that was down.
type Stray struct {
	Partition int
	Term      uint64
	// Foreign says that the stray may have counts that even a complete copy lacks, so the owner
	// always fetches it. Other strays are needed only to fill a gap.
	Foreign bool
	// Origin is when the counters were a copy of the cluster's. It is zero if that is unknown, or they
	// come from several chains. It is saved, but not sent.
	Origin Version
}

// holdings is a node's state for all partitions.
type holdings struct {
	partitions []partition
	// placed is set once the targets of this epoch are known, and recovered once its owners are.
	placed, recovered bool
	reports           map[ID]Report
	// latestLoss is the latest GapEpoch of any partition in the cluster that this epoch's recovery
	// has found without its durable counts. It is 0 if there is none.
	latestLoss uint64
	// wantsEpoch is set if the reports must be repeated, as when strays were added.
	wantsEpoch bool
	// brokenStreams are the peers that are sent nothing more in this epoch.
	brokenStreams []ID
	// transfers counts the current batch of transfers, of which the latest was sent at lastTransfer.
	transfers    int
	lastTransfer Time
	// batchFull is set during the pause after a batch, whose size may change meanwhile.
	batchFull bool
	routes    routeCache
	// hasGaps says whether one of the routes has a gap.
	hasGaps bool
}

// partition is a node's state for one partition.
//
// Invariants, checked whenever the driver is told of a change:
//   - The copy and the stray carry the partition's number.
//   - A node without a copy has the zero Copy, so it has no term and no gap.
//   - An owner is a voter, and has been one without a break since it got its copy.
type partition struct {
	Copy
	// gapSince is when the copy's gap began, if it has one. It can be negative if the gap is older
	// than this process. It is 0 only until the first call of setCopy.
	gapSince Time
	stray    *Stray
	// coverage is that of the copy, and strayCoverage that of the stray. Neither is saved.
	coverage, strayCoverage Coverage
	// completeIn is Op.CompleteIn. Unlike coverage, it outlasts the chain.
	completeIn Version
	// deposed is set on the copy of an owner that was removed. Its last available writes may have
	// reached no replica. strayDeposed is set while the stray is such a copy, and nothing else.
	deposed, strayDeposed bool
	// owner is the latest known owner. target and standby are the members that
	// should own and replicate the partition.
	owner, target, standby ID
	// acting is set if the target stands in for a member that is down.
	acting bool

	replicas []replica // at the owner
	offers   []offer   // at the target
	dropFor  ID        // at a replica: the owner whose Drop waits for the escrow
	former   tenure    // at a node that has handed the partition off
}

// tenure is an owner's term, with the replicas that it had at the end.
type tenure struct {
	term     uint64
	replicas []replica
}

func (g *group) valid(partition int) bool { return partition >= 0 && partition < len(g.partitions) }

// span returns this node's current period as a voter. The node must be a member.
func (g *group) span() Span {
	return Span{Chain: g.config.Chain, Since: g.config.Member(g.self.ID).Since}
}

// apply asks the driver to change the tables to match partition i.
func (g *group) apply(kind OpKind, i int) {
	if invariants.Enabled {
		g.checkPartition(i)
	}

	op := Op{Kind: kind, Scope: g.scope, Partition: i, Copy: g.partitions[i].Copy}
	if s := g.partitions[i].stray; s != nil {
		op.Stray = *s
	}
	if kind == OpDemote || kind == OpLabel {
		op.CompleteIn = g.partitions[i].completeIn
	}
	g.out.Ops = append(g.out.Ops, op)
	g.routes.invalidate(i)
}

// setCopy gives the copy of partition i a new header, and asks the driver to carry out kind.
func (g *group) setCopy(kind OpKind, i int, role Role, term uint64, gap Gap) {
	p := &g.partitions[i]
	// A gap that only narrows keeps its start. For a snapshot, the caller has already set the start.
	newLoss := gap > p.Gap && kind != OpInstall
	if newLoss || p.gapSince == 0 {
		p.gapSince = g.now
	}
	p.Copy = Copy{Partition: i, Role: role, Span: g.span(), Term: term, Gap: gap, GapEpoch: p.GapEpoch}
	p.former = tenure{}
	p.coverage.extend(gap, g.config.Epoch)
	g.apply(kind, i)
	p.completeIn = Version{}
}

func (g *group) discardStray(i int) {
	p := &g.partitions[i]
	p.stray = nil
	p.strayCoverage = Coverage{}
	g.apply(OpDiscard, i)
}

// importFrom adds all of another group's counters to this one's strays.
func (g *group) importFrom(other *group) {
	for i := range other.partitions {
		from := &other.partitions[i]
		// The driver keeps the changes of a provisional copy even after that has moved on.
		hadCopy := other.scope == Provisional && from.gapSince != 0
		if from.Role != None || from.stray != nil || hadCopy {
			p := &g.partitions[i]
			p.stray = Stray{Partition: i, Term: from.Term, Foreign: true, Origin: g.strandedAt}.With(p.stray)
			p.strayDeposed = false
			g.apply(OpImport, i)
		}
	}
}

// drained reports whether this node has nothing that the group needs, and will be
// given nothing in this epoch.
func (g *group) drained() bool {
	if me := g.config.Member(g.self.ID); me != nil && (g.config.assignable(me) || me.Mirror) {
		return false
	}
	if !g.settled() {
		return false
	}

	// This runs at every step of a handoff, which begins with the first partition. So the search begins with the last.
	for i := len(g.partitions) - 1; i >= 0; i-- {
		if p := &g.partitions[i]; p.Role != None || p.stray != nil {
			return false
		}
	}
	return true
}
