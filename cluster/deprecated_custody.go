package cluster

import (
	"context"
	"iter"
	"log/slog"
	"time"

	"github.com/murmurate/murmurate/internal/cluster/clustertypes"
	"github.com/murmurate/murmurate/internal/cluster/driver"
	"github.com/murmurate/murmurate/internal/cluster/ledger"
	"github.com/murmurate/murmurate/limiter"
)

// CustodyOptions configures a Custody.
//
// Deprecated: Use murmurate.Options.
type CustodyOptions struct {
	// Table holds the counters. It has ring.Partitions partitions, all closed at
	// first. Required.
	Table *limiter.Table
	// Clock must be the same as OwnerOptions.Clock. Required.
	Clock *Clock
	// Journal stores the durable counters. If it is nil, calls with a durable limit fail.
	Journal Journal
	// Standby gives each partition a replica on another member, which takes over after
	// a crash. Nil: the counters of a member that crashes are lost.
	Standby *StandbyOptions
	// Zone is the node's failure domain. Owner and standby are in different zones where
	// possible.
	Zone string
	// Logger receives changes of the cluster and errors. Nil discards them.
	Logger *slog.Logger
}

// StandbyOptions configure replication. All members must have them, or none.
//
// Deprecated: Use murmurate.Start, which replicates unless Options.NoStandby is set.
type StandbyOptions struct {
	// Copies holds the replicas. It is set up like CustodyOptions.Table. Required.
	Copies *limiter.Table
	// Heard is ignored.
	//
	// Deprecated: Leave it nil. Members detect failures by their own heartbeats.
	Heard func(id string, latest uint64) bool
	// Debts is ignored.
	//
	// Deprecated: Set OwnerOptions.Share, from which the Custody reads pending usage.
	Debts iter.Seq2[int, bool]
	// Renew is ignored.
	//
	// Deprecated: Leave it nil. Members recover their partitions by themselves.
	Renew func()
}

// Custody runs the ownership protocol of docs/internals/ownership.md for one node. It agrees with
// the other members on who owns each partition, replicates counters, and hands them off.
//
// It is safe for concurrent use.
//
// Deprecated: Use murmurate.Start. Every node runs the ownership protocol.
type Custody driver.Driver

func (c *Custody) impl() *driver.Driver { return (*driver.Driver)(c) }

// NewCustody returns a Custody that follows no view yet, and owns nothing.
//
// Deprecated: Use murmurate.Start. Every node runs the ownership protocol.
func NewCustody(o CustodyOptions) *Custody {
	options := driver.Options{
		Table: o.Table, Clock: o.Clock.impl(), Zone: o.Zone, Logger: o.Logger,
		Export: func(e *clustertypes.ElsewhereError) error { return (*ElsewhereError)(e) },
	}
	if o.Standby != nil {
		options.Replicas = o.Standby.Copies
	}
	options.Ledger = startLedger(ledger.Options{Table: o.Table, Replicas: options.Replicas}, o.Journal, o.Clock)
	return (*Custody)(driver.New(options))
}

// Timeout is how long a session may be silent before calls should stop waiting for it. It
// depends on the deadline, the size of the cluster and its round trips, and suits
// transport.ClientOptions.Timeout.
func (c *Custody) Timeout() time.Duration { return c.impl().Timeout() }

// Remains declares that the table has counters of these partitions from the node's last run.
// Call it before the first Follow.
func (c *Custody) Remains(partitions []int) { c.impl().Remains(partitions) }

// Follow passes a new view of the membership to the protocol. It does not wait: a new node that
// knows no other has all its partitions when Follow returns, and the rest happens in the background.
func (c *Custody) Follow(v *View) { c.impl().Follow(v.impl()) }

// Receive handles a message that a member has sent with [Peer.Post], and returns the reply. It does
// not wait for the network or the disk.
func (c *Custody) Receive(from string, b []byte) (answer []byte) { return c.impl().Receive(from, b) }

// Rules reports whether this node currently admits a partition's available limits in full. That is
// true on at most one node, except that each side of a long network split can have one.
func (c *Custody) Rules(partition int) bool { return c.impl().Rules(partition) }

// Settled reports whether this node has an ownership lease and all its partitions. It is also true
// for a node that expects no partitions, such as a client or a leaving node.
func (c *Custody) Settled() bool { return c.impl().Settled() }

// Settle waits until Settled is true, or returns ctx's error.
func (c *Custody) Settle(ctx context.Context) error { return c.impl().Settle(ctx) }

// Trouble describes why some keys are not counted at their owner or with their whole limit, as
// far as this node is involved. It is empty if there is no problem.
func (c *Custody) Trouble() string { return c.impl().Trouble() }

// ClockSkew says which wall clocks are more than a second off, and what to do about it.
// It is empty if none is known to be.
func (c *Custody) ClockSkew() string { return c.impl().ClockSkew() }

// Keeps reports whether this node still has durable counters on its disk. After Drain, those may be
// the only copy.
func (c *Custody) Keeps() bool { return c.impl().Keeps() }

// Repay waits until the pending usage of a leaving node has been charged to the owners, for at
// most 4 s and half the time that ctx leaves. A node without a majority waits only for conserved
// limits. Usage that is still pending afterwards is dropped.
func (c *Custody) Repay(ctx context.Context) { c.impl().Repay(ctx) }

// Drain hands this node's partitions to the other members. It returns nil once they have
// them, or if no other member is left. It fails when ctx ends, or if they do not answer.
func (c *Custody) Drain(ctx context.Context) error { return c.impl().Drain(ctx) }

// Close stops the background work. It hands nothing off.
func (c *Custody) Close() {
	c.impl().Close()
	c.impl().Ledger().Close()
}
