package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/store"
)

// release is one step of closing a node.
type release struct {
	name string
	end  func(context.Context) error
	// resigns marks the step that gives up the node's vote, for which earlier steps leave time.
	resigns bool
}

// Close leaves the cluster and stops the node's parts, in the reverse order of their start.
func (n *Node) Close(ctx context.Context) error { return n.close(ctx, ctx, n.reservesFor(ctx)) }

// ErrCountersLost is in the error of Close if counters may have ended with the node.
var ErrCountersLost = errors.New("counters may be lost")

// The most time that Close reserves for giving up the vote. The others wait for the vote of a member
// with a disk until it returns. They go on without any other once they see that it has exited, so there
// the handoff gets nearly all the time.
const (
	resignWithDisk    = 5 * time.Second
	resignWithoutDisk = time.Second
)

// reserves says how long before the deadline the steps of closing must end: those before
// the vote is given up, that step, and those after it.
type reserves struct{ handoff, vote, rest time.Duration }

// reservesFor divides the time until ctx's deadline among the steps of closing.
func (n *Node) reservesFor(ctx context.Context) reserves {
	deadline, _ := ctx.Deadline()
	left := max(time.Until(deadline), 0)
	third := left / 3
	switch {
	case n.options.DataDir != "":
		return reserves{handoff: third/2 + min(third, resignWithDisk), vote: third / 2, rest: third / 2}
	case n.members != nil:
		return reserves{handoff: min(left/5, resignWithoutDisk)}
	}
	return reserves{}
}

// endBefore runs the release with a context that ends reserve before ctx's deadline.
func (r release) endBefore(ctx context.Context, reserve time.Duration) error {
	if deadline, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, deadline.Add(-reserve))
		defer cancel()
	}
	return r.end(ctx)
}

// resaveWithin bounds how long a failed start spends saving counters.
const resaveWithin = 30 * time.Second

// close ends the node's parts within leaving, and then its data directory within saving.
func (n *Node) close(leaving, saving context.Context, reserved reserves) error {
	if !n.closes.CompareAndSwap(false, true) {
		<-n.ended // a mutex would stop the clock of a synctest bubble
		return n.closed
	}
	defer close(n.ended)
	close(n.closing)
	next := reserved.handoff
	var loss error
	for _, r := range slices.Backward(n.teardown) {
		reserve := next
		if r.resigns {
			loss = n.driver.Loss()
			reserve = reserved.vote
			next = reserved.rest
		}
		if err := r.endBefore(leaving, reserve); err != nil && n.closed == nil {
			n.closed = fmt.Errorf("closing the %s: %w", r.name, err)
		}
	}
	n.stopped.Store(true)
	// Beside a state directory, n.data keeps nothing, and has nothing to close.
	if dir := cmp.Or(n.saved, n.data); dir != nil {
		if err := dir.Close(saving); errors.Is(err, store.ErrNotSaved) {
			loss = errors.Join(loss, err)
		} else if err != nil {
			n.closed = errors.Join(n.closed, fmt.Errorf("closing the data directory: %w", err))
		}
	}
	if loss != nil {
		n.closed = errors.Join(n.closed, fmt.Errorf("%w: %w", ErrCountersLost, loss))
	}
	return n.closed
}

// Crash stops the node as a kill would look to its peers: without a handoff or a goodbye.
func (n *Node) Crash() {
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	if n.members != nil {
		_ = n.peers.Close(ended) // these fail for lack of time, as intended
		n.members.Close()
	}
	_ = n.close(ended, ended, reserves{})
}

// onClose adds a step to closing. Steps run in the reverse order of these calls.
func (n *Node) onClose(name string, end func(context.Context) error) {
	n.teardown = append(n.teardown, release{name: name, end: end})
}
