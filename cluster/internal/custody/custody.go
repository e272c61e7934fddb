package custody

import (
	"context"
	"iter"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/cluster/internal/base"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// Options configures a Custody.
type Options struct {
	// Table holds the counters. It has ring.Partitions partitions, all closed at
	// first. Required.
	Table *limiter.Table
	// Clock is the Owner's. Required.
	Clock *base.Clock
	// Journal is the Owner's. Nil: there is none.
	Journal Journal
	// Standby has members keep copies of each other's counters, and act for each
	// other. Nil: nobody does, and the counters of a member that crashes are lost.
	Standby *StandbyOptions
	// Logger receives what goes wrong. Nil discards it.
	Logger *slog.Logger
	// Export converts a redirect to the error that callers see, which must wrap it.
	// Nil: they see the redirect itself.
	Export func(*base.ElsewhereError) error
}

// StandbyOptions configure what members do for each other. All must have them, or
// none.
type StandbyOptions struct {
	// Copies is a table as Table is, for the copies. Required.
	Copies *limiter.Table
	// Heard reports whether the member's own session to this node is alive. A boot of
	// a higher incarnation than latest is not meant. Required.
	Heard func(id string, latest uint64) bool
	// Debts is [fallback.Share.Pending]. Required.
	Debts iter.Seq2[int, bool]
	// Renew takes this node's place anew, in a new epoch. Required.
	Renew func()
}

// Custody sees to it that the counters of each partition are with one node, and
// before long with the one that the ring says. Whoever has them decides,
// whatever the ring says meanwhile.
//
// When the placement changes, each node tells every owner which of its partitions
// it has, and then brings them, a few at a time ([courier]). What nobody has,
// because nothing was ever counted there or because it is lost, its owner opens
// empty once it has heard from all that could have it ([Custody.claim]).
//
// It is safe for concurrent use.
type Custody struct {
	table   *limiter.Table
	clock   *base.Clock
	journal Journal
	log     *slog.Logger
	export  func(*base.ElsewhereError) error

	// ending is closed by Close; running counts what goes on until then.
	ending  chan struct{}
	running sync.WaitGroup

	// mu guards what follows. No peer and no membership is called while it is
	// held.
	mu     sync.Mutex
	closed bool
	view   *base.View // nil before the first
	// since is when this node came to the view's epoch, or to its place in it.
	since time.Time
	// reports are what others have told last in this epoch: which partitions they have
	// that are this node's or that it is to have, by their ids.
	reports map[string]map[int]struct{}
	// lost says of members that have told since when they are out of reach.
	lost map[string]time.Time
	// missing is how many of this node's partitions are not here.
	missing int
	// watching is set while somebody looks what became of those.
	watching bool
	// moving says of partitions to whom they are on their way.
	moving map[int]string
	// taken is the last batch that each member has brought.
	taken map[string]batchID
	// handed lists the durable counters of batches that are on their way or have come,
	// and that their new holder has not written down yet.
	handed map[batchID][]limiter.CounterID
	// remains are the partitions of which something was found on disk, or that were kept
	// when they became another's.
	remains map[int]struct{}
	// kept are the partitions that this node has closed until it knows who else has
	// something of them.
	kept partitions
	// doubts are the partitions that a member who is not there may have on disk. Nil:
	// there are none.
	doubts   atomic.Pointer[partitions]
	couriers map[string]*courier
	guard    *guard // nil without Standby
	// changed is closed, and made anew, when partitions have come or gone.
	changed chan struct{}
}

// New returns a Custody that follows no view yet, and claims nothing.
func New(o Options) *Custody {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Export == nil {
		o.Export = func(e *base.ElsewhereError) error { return e }
	}
	c := &Custody{
		table: o.Table, clock: o.Clock, journal: o.Journal, log: o.Logger, export: o.Export,
		ending:   make(chan struct{}),
		reports:  make(map[string]map[int]struct{}),
		lost:     make(map[string]time.Time),
		moving:   make(map[int]string),
		taken:    make(map[string]batchID),
		handed:   make(map[batchID][]limiter.CounterID),
		remains:  make(map[int]struct{}),
		couriers: make(map[string]*courier),
		changed:  make(chan struct{}),
	}
	c.guard = newGuard(c, o.Standby)
	return c
}

// Follow goes by v from now on. It waits for nobody: a node that knows no other
// has all its partitions when Follow returns, and what else there is to do
// happens in the background.
func (c *Custody) Follow(v *base.View) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return
	}
	now := time.Now()
	if c.guard != nil && c.view != nil && len(c.view.Ring.Members()) == 1 {
		c.guard.beatLocked(now) // which it seldom does alone: the mandate must last until a second one follows
	}
	newEpoch := c.view == nil || c.view.Epoch != v.Epoch
	if newEpoch {
		clear(c.reports)
		clear(c.lost)
	}
	if newEpoch || !c.view.Placed() && v.Placed() {
		c.since = now
	}
	first := c.view == nil
	c.view = v
	if c.guard != nil {
		if first {
			c.guard.begin()
		}
		c.guard.follow(now, newEpoch)
	}
	c.claim(now)
	c.engage()
}

// engage has one courier for each member that there is a session to.
func (c *Custody) engage() {
	for id := range c.view.Sessions {
		k := c.couriers[id]
		if k == nil {
			k = &courier{custody: c, to: id, wake: make(chan struct{}, 1), dismissed: make(chan struct{})}
			c.couriers[id] = k
			c.running.Go(k.run)
		}
		base.Signal(k.wake)
	}
	for id, k := range c.couriers {
		if _, there := c.view.Sessions[id]; !there {
			close(k.dismissed)
			delete(c.couriers, id)
			delete(c.taken, id)
		}
	}
}

// rouse has the couriers look whether there is something for their members.
func (c *Custody) rouse() {
	for _, k := range c.couriers {
		base.Signal(k.wake)
	}
}

// Settled reports whether this node has all its partitions.
func (c *Custody) Settled() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.settled()
}

func (c *Custody) settled() bool { return c.view != nil && c.missing == 0 }

// Trouble says why not every key is counted where it should be and by its whole
// limit, as far as this node has a part in that; empty if all is well.
func (c *Custody) Trouble() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.view == nil:
		return ""
	case c.missing > 0:
		return "waiting for the counters of this node's keys"
	case c.guard != nil && !c.guard.governs():
		return "cut off from most members: this node's keys have a part of their limits"
	case c.guard != nil && c.guard.behind:
		return "others have newer counters of some of this node's keys: those have a part of their limits"
	case c.foreign():
		return "bringing others the counters of their keys"
	}
	return ""
}

// foreign reports whether this node has partitions that a member within reach is to
// have.
func (c *Custody) foreign() bool {
	for p := range ring.Partitions {
		if to := c.keeperOf(p); c.has(p) && to != c.view.Self && c.view.Reaches(to) {
			return true
		}
	}
	return false
}

// Settle waits until this node has all its partitions. The error is ctx's.
func (c *Custody) Settle(ctx context.Context) error { return c.await(ctx, c.settled) }

// diskFarewell is how long a node that leaves waits to hear that others have its
// durable counters on disk. Those of which it does not hear stay on its own.
const diskFarewell = 2 * time.Second

// Drain waits until this node has no partition any more that it could bring to
// its owner. The error is ctx's.
func (c *Custody) Drain(ctx context.Context) error {
	err := c.await(ctx, func() bool { return c.view == nil || !c.foreign() })
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, diskFarewell)
	defer cancel()
	_ = c.await(ctx, func() bool { return len(c.handed) == 0 })
	return nil
}

// await waits until done, which is called under mu, is true.
func (c *Custody) await(ctx context.Context, done func() bool) error {
	for {
		c.mu.Lock()
		is, changed := done(), c.changed
		c.mu.Unlock()
		if is {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// notify says that partitions have come or gone. The caller holds mu.
func (c *Custody) notify() {
	if c.guard != nil {
		c.guard.detains = nil
		base.Signal(c.guard.due)
	}
	c.wake()
}

// wake has those who wait look again. The caller holds mu.
func (c *Custody) wake() {
	close(c.changed)
	c.changed = make(chan struct{})
}

// has reports whether the partition is here, or on its way from here. The caller
// holds mu.
func (c *Custody) has(p int) bool {
	_, found := c.remains[p]
	return found || c.table.Has(p) || c.moving[p] != "" || c.guard != nil && c.guard.orphans[p]
}

// ownerOf is the id of the partition's owner, empty for none. The caller holds
// mu.
func (c *Custody) ownerOf(p int) string { return c.view.MemberID(c.view.Ring.Owner(p)) }

// keeperOf is the id of the member that is to have the partition now: its owner, or
// who acts for that one if it is lost to this node. The caller holds mu.
func (c *Custody) keeperOf(p int) string { return c.guard.actorFor(c.ownerOf(p), p) }

// partitionsFor lists what this node has of the partitions that are the member's or
// that it is to have. The caller holds mu.
func (c *Custody) partitionsFor(id string) []int {
	var has []int
	for p := range ring.Partitions {
		if (c.ownerOf(p) == id || c.keeperOf(p) == id) && c.has(p) {
			has = append(has, p)
		}
	}
	return has
}

// elsewhere says who has the counters of subject, which are not here.
func (c *Custody) elsewhere(subject limiter.Subject) error {
	return c.export(&base.ElsewhereError{Holder: c.holder(subject)})
}

// holder is the id of that member, empty if none is known.
func (c *Custody) holder(subject limiter.Subject) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.view == nil {
		return ""
	}
	p := ring.Partition(subject.Point())
	if to := c.moving[p]; to != "" {
		return to
	}
	for id, has := range c.reports {
		if _, there := has[p]; there {
			return id
		}
	}
	if keeper := c.keeperOf(p); keeper != c.view.Self {
		return keeper
	}
	return c.guard.bringer(p)
}

// reported reports whether a member within reach has told that it has the partition. The
// caller holds mu.
func (c *Custody) reported(p int) bool {
	for id, has := range c.reports {
		if _, there := has[p]; there && c.view.Reaches(id) {
			return true
		}
	}
	return false
}

// arrival waits until the counters of subject have come from a member, or until it is clear
// that they go to another one or are with another one, and reports whether that was by the
// deadline.
//
// The second is so when a call has overtaken them on their way from here: the one
// that they go to, who has been told that they are here, has sent it back.
func (c *Custody) arrival(ctx context.Context, deadline time.Time, subject limiter.Subject, from string) bool {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	p := ring.Partition(subject.Point())
	return c.await(ctx, func() bool {
		_, brings := c.reports[from][p]
		return c.table.Has(p) || c.view != nil && c.moving[p] == "" && (c.keeperOf(p) != c.view.Self || !brings && c.reported(p))
	}) == nil
}

// Close ends what goes on in the background. What is here stays here.
func (c *Custody) Close() {
	c.mu.Lock()
	if !c.closed {
		c.closed = true
		close(c.ending)
		c.wake()
	}
	c.mu.Unlock()
	c.running.Wait()
}
