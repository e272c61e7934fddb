package ledgersim

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/replication"
	"github.com/murmurate/murmurate/cluster/share"
	"github.com/murmurate/murmurate/internal/node/storedcall"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// escrowing is the product's share from which a node spends its escrow, with the task that reports that usage.
type escrowing struct {
	// escrow is nil unless the scenario has conserved limits.
	escrow   *share.Share
	reporter cluster.Group
	// unwritten has the records of pending usage that the disk has yet to accept.
	unwritten map[string][]byte
}

// openEscrow restores the pending usage of the host's earlier processes.
func (n *node) openEscrow() {
	view := &cluster.View{Self: n.Name, Ring: n.ringOfItself()}
	table := limiter.NewNodeTable(limiter.TableOptions{MaxKeys: 1000})
	n.escrow = share.NewShare(table, n, func() *cluster.View { return view })
	n.unwritten = make(map[string][]byte)

	store := share.StoreOptions{Store: usageStore{n}, AppendLimit: limiter.AppendLimit, ReadLimit: storedcall.ReadLimit}
	if malformed, err := n.escrow.Restore(store); err != nil || malformed > 0 {
		n.w.failf("%s cannot restore its pending usage: %d malformed records, error %v", n.Name, malformed, err)
	}
	if n.escrow.PendingConserved() {
		n.w.count("restart with spent escrow")
	}
}

// startReporting starts the task that [share.Deliver] is on a real node. The node must have its driver.
func (n *node) startReporting() {
	n.escrow.Follow(scaledCore{n.driver})
	n.reporter = n.NewGroup()
	n.reporter.Go(func() {
		for !n.closing {
			if n.Wait(n.escrow.Wake(), share.DeliveryInterval) {
				n.passOnUsage(func() { n.escrow.Pass(context.Background(), n) })
				n.Wait(nil, share.DeliveryInterval)
			}
		}
	})
}

// saveEscrow is the last step of an orderly stop.
func (n *node) saveEscrow() {
	n.reporter.Wait()
	n.passOnUsage(func() { n.escrow.Save(context.Background()) })
}

// passOnUsage runs a step that delivers or stores all usage so far. A crash no longer excuses the loss of that usage.
func (n *node) passOnUsage(step func()) {
	earlier := len(n.spendings)
	step()
	if len(n.unwritten) == 0 {
		n.stored = min(earlier, len(n.spendings)) // an eviction may have shortened the list
	}
	if !n.escrow.PendingConserved() {
		n.reported = len(n.spendings)
	}
}

// DoEachBy implements [share.Sender].
func (n *node) DoEachBy(_ context.Context, _ time.Time, jobs []limiter.Job) {
	// The share lists its keys in the order of a map, which must not decide the run.
	inOrder := make([]*limiter.Job, len(jobs))
	for i := range jobs {
		inOrder[i] = &jobs[i]
	}
	slices.SortStableFunc(inOrder, func(a, b *limiter.Job) int { return cmp.Compare(a.Call.Subject.Hi, b.Call.Subject.Hi) })

	open := len(jobs)
	for _, job := range inOrder {
		n.ask(&exchange{call: *job.Call}, func(results []limiter.Result, err error) {
			copy(job.Results, results)
			job.Err = err
			open--
		})
	}
	n.block(func() bool { return open == 0 })
}

// scaledCore converts the partitions of the real ring, by which a share asks, to those of the simulation.
type scaledCore struct{ driver *replication.Driver }

func (c scaledCore) Fraction(p int) (share.Fraction, bool) {
	return c.driver.Fraction(p * partitions / ring.Partitions)
}

func (c scaledCore) Unmerged(p int) bool { return c.driver.Unmerged(p * partitions / ring.Partitions) }

// usageStore is the [share.Store] of a process. The share calls Put from a goroutine that the simulator
// does not control, so it is PutSoon that waits for the disk.
type usageStore struct{ n *node }

func (s usageStore) All() (map[string][]byte, error) { return maps.Clone(s.n.disk.usage), nil }

func (usageStore) Put(map[string][]byte) error { return nil }

func (s usageStore) PutSoon(records map[string][]byte) {
	n := s.n
	maps.Copy(n.unwritten, records)
	if err := n.writeAndWait(func() { replaceParts(n.disk.usage, n.unwritten) }); err == nil {
		clear(n.unwritten)
	}
}
