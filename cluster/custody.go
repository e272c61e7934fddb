package cluster

import (
	"context"
	"iter"
	"log/slog"
	"time"

	"github.com/murmurate/murmurate/internal/cluster/base"
	"github.com/murmurate/murmurate/internal/cluster/driver"
	"github.com/murmurate/murmurate/limiter"
)

// CustodyOptions configures a Custody.
type CustodyOptions struct {
	// Table holds the counters. It has ring.Partitions partitions, all closed at
	// first. Required.
	Table *limiter.Table
	// Clock is the Owner's. Required.
	Clock *Clock
	// Journal is the Owner's. Nil: there is none.
	Journal Journal
	// Standby gives each partition a replica on another member, which takes over after
	// a crash. Nil: the counters of a member that crashes are lost.
	Standby *StandbyOptions
	// Zone is the node's failure domain. Owner and standby are in different zones where
	// possible.
	Zone string
	// Logger receives what goes wrong. Nil discards it.
	Logger *slog.Logger
}

// StandbyOptions configure replication. All members must have them, or none.
type StandbyOptions struct {
	// Copies is a table as Table is, for the replicas. Required.
	Copies *limiter.Table
	// Heard is not used: members detect failures by their own heartbeats.
	Heard func(id string, latest uint64) bool
	// Debts is not used: the Custody asks the Share of its [Owner].
	Debts iter.Seq2[int, bool]
	// Renew is not used.
	Renew func()
}

// Custody runs the ownership protocol of cluster/DESIGN.md for one node. It agrees with
// the other members on who owns each partition, replicates counters, and hands them off.
//
// It is safe for concurrent use.
type Custody driver.Driver

func (c *Custody) impl() *driver.Driver { return (*driver.Driver)(c) }

// NewCustody returns a Custody that follows no view yet, and owns nothing.
func NewCustody(o CustodyOptions) *Custody {
	options := driver.Options{
		Table: o.Table, Clock: o.Clock.impl(), Journal: o.Journal, Zone: o.Zone, Logger: o.Logger,
		Export: func(e *base.ElsewhereError) error { return (*ElsewhereError)(e) },
	}
	if o.Standby != nil {
		options.Replicas = o.Standby.Copies
	}
	return (*Custody)(driver.New(options))
}

// Timeout is how long a session may be silent before calls should stop waiting for it. It
// depends on the deadline and the size of the cluster, and suits transport.ClientOptions.Timeout.
func (c *Custody) Timeout() time.Duration { return c.impl().Timeout() }

// Remains says that the table has counters of these partitions from the last run
// of this node. It is called before the first Follow.
func (c *Custody) Remains(partitions []int) { c.impl().Remains(partitions) }

// Follow takes in what the membership knows. It does not wait: a new node that knows no
// other has all its partitions when Follow returns, and the rest happens in the background.
func (c *Custody) Follow(v *View) { c.impl().Follow(v.impl()) }

// Receive takes in what a member brings, and returns the answer. It does not
// block.
func (c *Custody) Receive(from string, b []byte) (answer []byte) { return c.impl().Receive(from, b) }

// Rules reports whether this node decides for a partition by the whole limit at the
// moment, as far as it knows without a look at the members. No two nodes do.
func (c *Custody) Rules(partition int) bool { return c.impl().Rules(partition) }

// Settled reports whether this node has all its partitions.
func (c *Custody) Settled() bool { return c.impl().Settled() }

// Settle waits until this node has all its partitions. The error is ctx's.
func (c *Custody) Settle(ctx context.Context) error { return c.impl().Settle(ctx) }

// Trouble says why not every key is counted where it should be and by its whole
// limit, as far as this node has a part in that; empty if all is well.
func (c *Custody) Trouble() string { return c.impl().Trouble() }

// ClockSkew says which wall clocks are more than a second off, and what to do about it.
// It is empty if none is known to be.
func (c *Custody) ClockSkew() string { return c.impl().ClockSkew() }

// Keeps reports whether this node has durable counters on its disk that, for all it
// knows, no other node has. It also reports true once the node has resigned.
func (c *Custody) Keeps() bool { return c.impl().Keeps() }

// Repay gives a node that is to leave the time to pay what it has spent as shares, 4 s at most,
// and half of what ctx leaves. One that is cut off from most members waits only for the sake of
// limits that all sides together must not exceed. What it owes after that is forgiven.
func (c *Custody) Repay(ctx context.Context) { c.impl().Repay(ctx) }

// Drain hands this node's partitions to the other members. It returns nil once they have
// them, or if no other member is left. It fails when ctx ends, or if they do not answer.
func (c *Custody) Drain(ctx context.Context) error { return c.impl().Drain(ctx) }

// Resign gives up this node's vote after a Drain that did not finish, so that the other members
// keep their majority. They treat the node as down, and it decides no key again. After a Drain
// that finished, Resign does nothing.
func (c *Custody) Resign(ctx context.Context) error { return c.impl().Resign(ctx) }

// Close ends what goes on in the background. What is here stays here.
func (c *Custody) Close() { c.impl().Close() }
