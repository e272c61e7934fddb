package cluster

import (
	"context"
	"iter"
	"log/slog"

	"github.com/murmurate/murmurate/cluster/internal/base"
	"github.com/murmurate/murmurate/cluster/internal/custody"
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
	// Standby has members keep copies of each other's counters, and act for each
	// other. Nil: nobody does, and the counters of a member that crashes are lost.
	Standby *StandbyOptions
	// Logger receives what goes wrong. Nil discards it.
	Logger *slog.Logger
}

// StandbyOptions configure what members do for each other. All must have them, or
// none.
type StandbyOptions struct {
	// Copies is a table as Table is, for the copies. Required.
	Copies *limiter.Table
	// Heard reports whether the member's own session to this node is alive. A boot of
	// a higher incarnation than latest is not meant. Required.
	Heard func(id string, latest uint64) bool
	// Debts is [Share.Debts]. Required.
	Debts iter.Seq2[int, bool]
	// Renew takes this node's place anew, in a new epoch. Required.
	Renew func()
}

// Custody sees to it that the counters of each partition are with one node, and
// before long with the one that the ring says. Whoever has them decides,
// whatever the ring says meanwhile.
//
// When the placement changes, each node tells every owner which of its partitions
// it has, and then brings them, a few at a time. What nobody has,
// because nothing was ever counted there or because it is lost, its owner opens
// empty once it has heard from all that could have it.
//
// It is safe for concurrent use.
type Custody custody.Custody

func (c *Custody) impl() *custody.Custody { return (*custody.Custody)(c) }

// NewCustody returns a Custody that follows no view yet, and claims nothing.
func NewCustody(o CustodyOptions) *Custody {
	return (*Custody)(custody.New(custody.Options{
		Table: o.Table, Clock: o.Clock.impl(), Journal: o.Journal, Standby: (*custody.StandbyOptions)(o.Standby), Logger: o.Logger,
		Export: func(e *base.ElsewhereError) error { return (*ElsewhereError)(e) },
	}))
}

// Remains says that the table has counters of these partitions from the last run
// of this node. It is called before the first Follow.
func (c *Custody) Remains(partitions []int) { c.impl().Remains(partitions) }

// Follow goes by v from now on. It waits for nobody: a node that knows no other
// has all its partitions when Follow returns, and what else there is to do
// happens in the background.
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

// Keeps reports whether this node has durable counters on its disk that, for all it
// knows, no other node has.
func (c *Custody) Keeps() bool { return c.impl().Keeps() }

// Repay gives a node that is to leave the time to pay what it has spent as shares, 4 s at most,
// and half of what ctx leaves. One that is cut off from most members waits only for the sake of
// limits that all sides together must not exceed. What it owes after that is forgiven.
func (c *Custody) Repay(ctx context.Context) { c.impl().Repay(ctx) }

// Drain waits until this node has no partition any more that it could bring to
// its owner. The error is ctx's.
func (c *Custody) Drain(ctx context.Context) error { return c.impl().Drain(ctx) }

// Close ends what goes on in the background. What is here stays here.
func (c *Custody) Close() { c.impl().Close() }
