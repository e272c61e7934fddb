package node

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/murmurate/murmurate/internal/node/durableshare"
)

// startReconciling sends pending usage and refunds to the owners in the background.
func (n *Node) startReconciling() {
	router := n.newRouter(nil) // these calls are not checks, so they are not observed
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		n.share.Reconcile(ctx, router)
	}()
	n.onClose("reconciliation", func(closing context.Context) error {
		n.awaitReconciled(closing)
		cancel()
		<-ended
		return nil
	})
}

// awaitReconciled waits, the first time, until no usage is pending.
func (n *Node) awaitReconciled(ctx context.Context) {
	if n.driver != nil && n.reconciled.CompareAndSwap(false, true) {
		n.driver.Repay(ctx)
	}
}

// startDurableShare opens the node's share of durable limits, which needs a data directory.
func (n *Node) startDurableShare() (err error) {
	store := n.data.Share()
	if n.options.Alone || store == nil {
		return nil
	}
	n.durableShare, err = durableshare.Open(durableshare.Options{Store: store, Clock: n.clock, View: n.view, Owner: n.owner, Router: n.newRouter(nil), Rest: n.share})
	if err != nil {
		return fmt.Errorf("data directory %s: %w", n.options.DataDir, err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { n.durableShare.Reconcile(ctx) })
	n.onClose("share of durable limits", func(closing context.Context) error {
		cancel()
		running.Wait()
		closing, stop := context.WithTimeout(closing, lastFlushWithin)
		defer stop()
		if n.durableShare.Flush(closing); n.durableShare.Pending() > 0 {
			n.options.Logger.Warn("leaving with pending usage of durable limits; it is charged when a node next starts with this data directory")
		}
		return nil
	})
	return nil
}

// lastFlushWithin bounds how long a leaving node charges the pending usage of durable limits.
const lastFlushWithin = time.Second
