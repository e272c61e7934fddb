package node

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/murmurate/murmurate/cluster/replication"
	"github.com/murmurate/murmurate/cluster/share"
	"github.com/murmurate/murmurate/internal/node/peercall"
	"github.com/murmurate/murmurate/internal/node/storedcall"
	"github.com/murmurate/murmurate/limiter"
)

const (
	// offerService takes the counters that a member has saved before it crashed.
	offerService = "checkpoint"
	offerTimeout = 5 * time.Second
	// The pause between two attempts to offer them grows from minOfferPause to maxOfferPause.
	minOfferPause = 50 * time.Millisecond
	maxOfferPause = 5 * time.Second
)

// restoreAfterLastRun loads the checkpoint and the pending usage from the data directory.
func (n *Node) restoreAfterLastRun() error {
	n.saved.LoadCheckpoint(n.driver, n.tables.MaxKeys)
	if n.driver != nil {
		// This comes before the peer port opens, so a member without the service runs an earlier release.
		n.calls.Handle(offerService, func(_ context.Context, _ string, request []byte) ([]byte, error) {
			return n.driver.ServeOffers(request)
		})
	}

	store := n.data.PendingUsage()
	if store == nil {
		return nil
	}
	malformed, err := n.share.Restore(share.StoreOptions{Store: store, AppendLimit: limiter.AppendLimit, ReadLimit: storedcall.ReadLimit})
	if err != nil {
		return fmt.Errorf("data directory %s: reading the pending usage: %w", n.options.DataDir, err)
	}
	if malformed > 0 {
		n.options.Logger.Error("skipping stored pending usage that cannot be read; it is not charged", "records", malformed)
	}

	// This step of closing comes last, because the share decides calls during all others.
	n.onClose("pending usage", func(ctx context.Context) error {
		n.share.Save(ctx)
		return nil
	})
	return nil
}

// startSaving keeps a checkpoint of the ordinary counters, and offers that of the last run to the owners.
func (n *Node) startSaving() {
	if n.keepsState() {
		// After a restart, this node founds a cluster before its former peers find it. That merges
		// its checkpoint with their counts, which would undo the resets and refunds since.
		n.saved.CheckpointOnlyWhile(n.isOnlyOwner)
	} else if n.options.DataDir == "" {
		return
	}

	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { n.saved.KeepCheckpoint(ctx) })

	// The node's own partitions get their counters before its first check.
	askNobody := func(string, []byte) ([]byte, error) { return nil, errNotJoined }
	if n.driver != nil && n.driver.OfferSaved(askNobody) > 0 {
		running.Go(func() { n.offerCheckpoint(ctx) })
	}

	n.onClose("checkpoints", func(closing context.Context) error {
		cancel()
		// A checkpoint that a hung disk delays must not use up the time of the handoff.
		closing, stop := context.WithTimeout(closing, time.Second)
		defer stop()
		_ = waitFor(closing, &running)
		return nil
	})
}

// offerCheckpoint offers the checkpoint of the last run until the owners have judged all of it, or ctx ends.
func (n *Node) offerCheckpoint(ctx context.Context) {
	ask := func(member string, request []byte) ([]byte, error) {
		if len(request) > peercall.MaxBytes {
			n.options.Logger.Error("skipping the saved counters of a partition that is too large to send", "bytes", len(request))
			return nil, replication.ErrTakesNoOffers
		}
		reply, err := n.calls.Call(ctx, member, offerService, request, offerTimeout)
		if errors.Is(err, peercall.ErrNoService) {
			return nil, replication.ErrTakesNoOffers
		}
		return reply, err
	}

	began := time.Now()
	for n.driver.OfferSaved(ask) > 0 {
		pause := min(minOfferPause+time.Since(began)/100, maxOfferPause)
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
	}
}
