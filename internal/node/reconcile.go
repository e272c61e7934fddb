package node

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/murmurate/murmurate/cluster/share"
	"github.com/murmurate/murmurate/internal/node/durableshare"
	"github.com/murmurate/murmurate/internal/node/intent"
)

// These bound how long a leaving node waits for the owners to take its durable calls.
const (
	deliveryBeforeHandoff = time.Second
	deliveryAfterHandoff  = time.Minute
	// maxDeliveryStall ends a wait in which the number of pending calls does not fall.
	maxDeliveryStall = time.Second
)

// openDurableShare opens the node's share of durable limits, which also keeps its voids.
func (n *Node) openDurableShare() (err error) {
	o := durableshare.Options{
		Alone: n.options.Alone, Clock: n.clock, View: n.View, Owner: n.owner, Router: n.newRouter(nil), Rest: n.share,
		Logger: n.options.Logger,
	}
	if store := n.data.Share(); store != nil {
		o.Store = store
	}
	n.durableShare, err = durableshare.Open(o)
	if err != nil {
		return fmt.Errorf("data directory %s: %w", n.options.DataDir, err)
	}
	return nil
}

// startReconciling sends pending usage, settlements and refunds to the owners in the background.
func (n *Node) startReconciling() {
	router := n.newRouter(nil) // these calls are not checks, so they are not observed
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { share.Deliver(ctx, router, n.share) })
	running.Go(func() { share.Deliver(ctx, router, n.durableShare) })
	running.Go(func() { share.Deliver(ctx, router, intent.Source{Ledger: n.ledger}) })
	n.onClose("reconciliation", func(closing context.Context) error {
		n.awaitReconciled(closing)
		awaitDelivery(closing, deliveryBeforeHandoff, n.durableShare.Pending)
		if n.durableShare.Pending() > 0 {
			// This disk may never start again, so go on delivering during the handoff.
			_ = n.Drain(closing) // the next step of closing reports its error
			awaitDelivery(closing, deliveryAfterHandoff, n.durableShare.Pending)
		}
		cancel()
		running.Wait()

		err := n.durableShare.Sync(closing)
		switch pending := n.durableShare.Pending(); {
		case pending == 0:
		case n.options.DataDir == "":
			n.options.Logger.Warn("leaving without undoing failed checks of durable limits; they may stay charged", "checks", pending)
		case err != nil:
			n.options.Logger.Warn("leaving with pending usage of durable limits, whose latest changes may not be stored", "error", err)
		default:
			n.options.Logger.Warn("leaving with pending usage of durable limits; it is charged when a node next starts with this data directory")
		}
		return nil
	})
}

// awaitReconciled waits, the first time, until no usage of ordinary limits is pending.
func (n *Node) awaitReconciled(ctx context.Context) {
	if n.driver != nil && n.reconciled.CompareAndSwap(false, true) {
		n.driver.Repay(ctx)
	}
}

// awaitDelivery waits until no call is pending, or their number has stopped falling. It leaves most of
// ctx to the later steps of closing.
func awaitDelivery(ctx context.Context, within time.Duration, pending func() int) {
	if deadline, ok := ctx.Deadline(); ok {
		within = min(within, time.Until(deadline)/4)
	}
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()

	fewest := pending()
	progressAt := time.Now()
	for fewest > 0 && ctx.Err() == nil && time.Since(progressAt) < maxDeliveryStall {
		share.DeliveryPause(ctx)
		if left := pending(); left < fewest {
			fewest = left
			progressAt = time.Now()
		}
	}
}
