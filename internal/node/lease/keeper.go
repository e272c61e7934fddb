package lease

import (
	"container/heap"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/murmurate/murmurate/cluster/share"
	"github.com/murmurate/murmurate/internal/base/token"
	"github.com/murmurate/murmurate/internal/node/decide"
	"github.com/murmurate/murmurate/policy"
)

const (
	// renewals is how often a lease is renewed within one TTL, so that it survives two failures.
	renewals = 3
	// retries is how often a failed call is retried within one TTL. Retries are at most
	// maxLeaseRetry apart.
	retries       = 20
	maxLeaseRetry = time.Second
	// maxReleasing is the most releases that wait for a retry. Further slots are freed by their TTL.
	maxReleasing = 4096
	// maxDue is the most leases that are processed in one round.
	maxDue = 1024
	// idleInterval is how long the keeper sleeps while it has no leases.
	idleInterval = 30 * time.Second
)

// Keeper renews the leases of one node, and retries failed releases. One goroutine schedules all
// of them.
type Keeper struct {
	name   string // of this node
	engine *decide.Engine
	share  *share.Share
	tokens token.Signer

	wake chan struct{} // holds a token when there is something earlier to do
	stop chan struct{}
	done chan struct{}

	mu        sync.Mutex
	due       leaseHeap
	releasing int       // the leases in due that are being released
	wakesAt   time.Time // when the goroutine looks at due again, at the latest
	closed    bool
}

// Start returns a running Keeper for the named node. share is where it renews and
// releases slots that were granted while their owner was unreachable. The caller must
// close the Keeper.
func Start(name string, engine *decide.Engine, share *share.Share, tokens token.Signer) *Keeper {
	k := &Keeper{
		name: name, engine: engine, share: share, tokens: tokens,
		wake: make(chan struct{}, 1), stop: make(chan struct{}), done: make(chan struct{}),
	}
	go k.run()
	return k
}

func (k *Keeper) run() {
	defer close(k.done)
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		due, next := k.takeDue(time.Now())
		if len(due) > 0 {
			decide.InParallel(len(due), func(i int) { k.process(due[i]) })
			continue
		}
		timer.Reset(next)
		select {
		case <-k.stop:
			return
		case <-k.wake:
		case <-timer.C:
		}
	}
}

// takeDue removes the due leases from the heap, and returns them with the time to sleep.
func (k *Keeper) takeDue(now time.Time) (due []*lease, next time.Duration) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if !k.wakesAt.After(now) {
		k.wakesAt = now.Add(idleInterval)
	}
	for len(k.due) > 0 && len(due) < maxDue && !k.closed {
		if first := k.due[0].due; first.After(now) {
			k.wakesAt = earlier(k.wakesAt, first)
			break
		}
		l := heap.Pop(&k.due).(*lease)
		if l.state == leaseReleasing {
			k.releasing--
		}
		due = append(due, l)
	}
	return due, k.wakesAt.Sub(now)
}

// scheduleLocked adds l to the heap, to be processed at the given time.
func (k *Keeper) scheduleLocked(l *lease, due time.Time) {
	l.due = due
	if l.state == leaseReleasing {
		k.releasing++
	}
	heap.Push(&k.due, l)

	// Most leases are released long before they are due. The timer that was set for one of
	// those serves the later ones too.
	if due.Before(k.wakesAt) {
		k.wakesAt = due
		select {
		case k.wake <- struct{}{}:
		default:
		}
	}
}

// keep returns a lease for h, and renews it until it ends.
func (k *Keeper) keep(h *holding) *lease {
	l := &lease{keeper: k, holding: h, done: make(chan struct{}), lapses: h.lapses(), index: notInHeap}
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.closed {
		l.finishLocked(decide.ErrClosed)
		return l
	}
	k.scheduleLocked(l, h.renewed.Add(h.ttl/renewals))
	return l
}

// releaseSoon releases h in the background.
func (k *Keeper) releaseSoon(h *holding) {
	l := &lease{keeper: k, holding: h, done: make(chan struct{}), state: leaseReleasing, lapses: h.lapses(), index: notInHeap}
	k.mu.Lock()
	defer k.mu.Unlock()
	if !k.closed && k.releasing < maxReleasing {
		k.scheduleLocked(l, time.Now())
	}
}

// process renews or releases a lease that is due.
func (k *Keeper) process(l *lease) {
	k.mu.Lock()
	state := l.state
	lapses := l.lapses
	k.mu.Unlock()
	switch state {
	case leaseHeld:
		k.renew(l, lapses)
	case leaseReleasing:
		_ = k.release(context.Background(), l) // it schedules its own retry
	case leaseEnded:
	}
}

// renew renews l, and ends it if it has lapsed or may have.
func (k *Keeper) renew(l *lease, lapses time.Time) {
	err := policy.ErrLapsed
	if time.Now().Before(lapses) {
		ctx, cancel := context.WithDeadline(context.Background(), lapses)
		defer cancel()
		_, err = k.renewSlots(ctx, l.holding)
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	now := time.Now()
	switch {
	case l.state != leaseHeld: // it was released meanwhile
	case k.closed:
		l.finishLocked(decide.ErrClosed)
	case errors.Is(err, policy.ErrLapsed):
		l.finishLocked(err)
	case err == nil && l.holding.lapses().After(now):
		l.lapses = l.holding.lapses()
		k.scheduleLocked(l, l.holding.renewed.Add(l.holding.ttl/renewals))
	case now.Before(lapses):
		k.scheduleLocked(l, earlier(now.Add(l.holding.retryPause()), lapses))
	case err == nil: // too late: the answer took longer than the TTL
		l.finishLocked(policy.ErrLapsed)
	default:
		l.finishLocked(fmt.Errorf("%w (it could not be renewed: %w)", policy.ErrLapsed, err))
	}
}

// end stops renewing l and notifies its holder. It returns false if l had already ended.
func (k *Keeper) end(l *lease, why error) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	if l.state != leaseHeld {
		return false
	}
	if l.index != notInHeap {
		heap.Remove(&k.due, l.index)
	}
	l.finishLocked(why)
	return true
}

// finishLocked marks l as ended and notifies its holder.
func (l *lease) finishLocked(why error) {
	l.state = leaseEnded
	l.err = why
	close(l.done)
}

// release frees the slots of l. If that fails, it schedules retries until the TTL ends.
func (k *Keeper) release(ctx context.Context, l *lease) error {
	retry, err := k.releaseSlots(ctx, l.holding)
	if !retry {
		return err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	again := time.Now().Add(l.holding.retryPause())
	if !k.closed && k.releasing < maxReleasing && again.Before(l.lapses) {
		l.state = leaseReleasing
		k.scheduleLocked(l, again)
	}
	return err
}

// Close ends every lease, and tries pending releases once more. Held slots are left to their
// TTL, because their holders may still be working.
func (k *Keeper) Close(ctx context.Context) error {
	k.mu.Lock()
	k.closed = true
	all := k.due
	k.due = nil
	for _, l := range all {
		l.index = notInHeap
		if l.state == leaseHeld {
			l.finishLocked(decide.ErrClosed)
		}
	}
	k.mu.Unlock()
	close(k.stop)
	<-k.done
	decide.InParallel(len(all), func(i int) {
		if l := all[i]; l.state == leaseReleasing && ctx.Err() == nil {
			_, _ = k.releaseSlots(ctx, l.holding) // or the TTL does it
		}
	})
	return nil
}

// lapses returns the earliest time at which h's slots expire.
func (h *holding) lapses() time.Time { return h.renewed.Add(h.ttl) }

// retryPause returns the time to wait after a failed renewal or release.
func (h *holding) retryPause() time.Duration {
	return min(max(h.ttl/retries, time.Millisecond), maxLeaseRetry)
}

func earlier(a, b time.Time) time.Time {
	if a.Before(b) {
		return a
	}
	return b
}
