package lease

import (
	"context"
	"time"

	"github.com/murmurate/murmurate/policy"
)

// leaseState is where a lease is in its life, which only goes forward.
type leaseState uint8

const (
	leaseHeld      leaseState = iota // in use, and renewed regularly
	leaseReleasing                   // waiting for its release to succeed
	leaseEnded
)

// lease is a holding that this node renews. It implements policy.Lease.
type lease struct {
	keeper  *Keeper
	holding *holding // used by one goroutine at a time
	done    chan struct{}

	// Guarded by the keeper's mu.
	state  leaseState
	err    error     // once done is closed
	due    time.Time // when it is to be renewed, or released again
	lapses time.Time // the earliest time at which its slots expire
	index  int       // its position in the keeper's heap, or notInHeap
}

// notInHeap is the index of a lease that is not in the heap.
const notInHeap = -1

// Release implements policy.Lease.
func (l *lease) Release(ctx context.Context) error {
	if !l.keeper.end(l, policy.ErrReleased) {
		return nil
	}
	return l.keeper.release(context.WithoutCancel(ctx), l)
}

// Done implements policy.Lease.
func (l *lease) Done() <-chan struct{} { return l.done }

// Err implements policy.Lease.
func (l *lease) Err() error {
	l.keeper.mu.Lock()
	defer l.keeper.mu.Unlock()
	return l.err
}

// Token implements policy.Lease.
func (l *lease) Token() string { return l.keeper.tokenOf(l.holding) }

// leaseHeap orders leases by when they are due, the earliest first
// (container/heap).
type leaseHeap []*lease

func (h leaseHeap) Len() int           { return len(h) }
func (h leaseHeap) Less(i, j int) bool { return h[i].due.Before(h[j].due) }

func (h leaseHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].index = i
	h[j].index = j
}

func (h *leaseHeap) Push(x any) {
	l := x.(*lease)
	l.index = len(*h)
	*h = append(*h, l)
}

func (h *leaseHeap) Pop() any {
	old := *h
	l := old[len(old)-1]
	old[len(old)-1] = nil
	*h = old[:len(old)-1]
	l.index = notInHeap
	return l
}
