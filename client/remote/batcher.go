package remote

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"time"
)

const (
	// lanes is how many batches are in flight before messages queue up for the next one.
	lanes = 2
	// stall is how long a batch holds its lane. It bounds the wait behind a slow server.
	stall = 5 * time.Millisecond
	// batchBytes bounds a batch of several messages. A larger message travels alone.
	batchBytes = 64 << 10
	// minShare is the fewest messages for each lane that are worth dividing among the lanes. The
	// server then decides one part while the callers of another are running.
	minShare = 32
)

// ErrClosed is the error of a message that was submitted after Close.
var ErrClosed = errors.New("murmurate: the client is closed")

// ErrExpired is the error of a message that was still queued at its SendBy.
var ErrExpired = fmt.Errorf("not sent: too many calls were ahead of it: %w", context.DeadlineExceeded)

// Batcher joins concurrent messages into batches. A message leaves at once if a lane is free,
// so a lone caller never waits. It is safe for concurrent use.
type Batcher struct {
	// Send returns one reply for each message, or an error for all. It must return in
	// bounded time. deadline is the earliest of the messages, or zero.
	Send func(messages [][]byte, deadline time.Time) (replies [][]byte, err error)
	// Begin, if not nil, is Send in the goroutine that has submitted a lone message. It must return
	// by leave: with the replies, or else with a function that does the rest of Send.
	Begin func(messages [][]byte, deadline, leave time.Time) (replies [][]byte, rest func() ([][]byte, error))
	// Max bounds the messages of a batch.
	Max int

	mu     sync.Mutex
	queue  []*Pending
	urgent []*Pending
	// sentUrgent is set if the latest batch came from urgent.
	sentUrgent bool
	busy       int // lanes
	closed     bool
	senders    sync.WaitGroup
	// woken is set when a batch has answered several callers, who may be about to submit again.
	// gathering is set while they are given the chance.
	woken, gathering bool
}

// Pending is a message on its way.
type Pending struct {
	// Message is what to send.
	Message []byte
	// Deadline, if it is not zero, is when the caller will abandon the message.
	Deadline time.Time
	// SendBy, if it is not zero, is when the message fails unless it has been sent.
	SendBy time.Time
	// Urgent messages have a queue and batches of their own, so they do not wait behind the others.
	Urgent bool
	// Orphan, if not nil, is given the reply if it arrives after Abandon.
	Orphan func(reply []byte)
	// Reply and Err are the result, once Done is closed.
	Reply []byte
	Err   error
	// Done is made by Submit.
	Done chan struct{}

	state state // guarded by the batcher's mu
}

type state uint8

const (
	queued state = iota
	sent
	answered
	abandoned
)

// failLocked ends a message that was not sent. The caller holds the batcher's mu.
func (p *Pending) failLocked(err error) {
	p.state = answered
	p.Err = err
	close(p.Done)
}

// Submit queues messages. Those of one queue are sent in order, together if they fit.
//
// If a single message can leave at once, Submit sends it itself, and waits a few milliseconds for the reply.
// That spares a lone caller the switches to other goroutines.
func (b *Batcher) Submit(messages ...*Pending) {
	for _, p := range messages {
		p.Done = make(chan struct{})
	}
	if isLone := b.enqueue(messages); isLone {
		b.sendAlone(messages[0])
	}
}

// enqueue queues messages, unless they are a lone one. That gets a lane instead, and the caller must send it.
func (b *Batcher) enqueue(messages []*Pending) (isLone bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.closed {
		for _, p := range messages {
			p.failLocked(ErrClosed)
		}
		return false
	}
	mayLeave := b.busy < lanes && len(b.queue)+len(b.urgent) == 0 && !b.woken && !b.gathering
	if mayLeave && len(messages) == 1 && b.Begin != nil {
		messages[0].state = sent
		b.busy++
		b.senders.Add(1)
		return true
	}
	for _, p := range messages {
		if p.Urgent {
			b.urgent = append(b.urgent, p)
		} else {
			b.queue = append(b.queue, p)
		}
	}
	b.dispatchLocked()
	return false
}

// sendAlone sends p in a lane that enqueue has taken. If the reply is slow, another goroutine
// waits for it, so that the caller can abandon it.
func (b *Batcher) sendAlone(p *Pending) {
	stalled := time.Now().Add(stall)
	leave := stalled
	if !p.Deadline.IsZero() && p.Deadline.Before(leave) {
		leave = p.Deadline
	}
	batch := []*Pending{p}
	replies, rest := b.Begin([][]byte{p.Message}, p.Deadline, leave)
	if rest == nil {
		defer b.senders.Done()
		b.deliver(batch, replies, nil, b.freeLane)
		return
	}
	go func() {
		defer b.senders.Done()
		b.await(batch, time.Until(stalled), rest)
	}()
}

// Abandon gives up on a message without affecting its batch. It reports whether the message
// was sent, and whether it is too late: Done is then closed.
func (b *Batcher) Abandon(p *Pending) (wasSent, done bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if p.state == answered {
		return true, true
	}
	wasSent = p.state == sent
	p.state = abandoned
	return wasSent, false
}

// dispatchLocked fills the free lanes.
func (b *Batcher) dispatchLocked() {
	for b.busy < lanes && len(b.queue)+len(b.urgent) > 0 && !b.gathering {
		if b.woken {
			b.woken = false
			b.gathering = true
			b.senders.Go(b.gather)
			return
		}
		queue := b.nextQueueLocked()
		size := len(*queue)
		if share := size / (lanes - b.busy); share >= minShare {
			size = share
		}
		batch := takeLocked(queue, min(size, b.Max))
		if len(batch) > 0 {
			b.busy++
			b.senders.Go(func() { b.send(batch) })
		}
	}
}

// gather dispatches after the goroutines that are ready have run. Otherwise the first caller to
// submit again would take a lane for itself, and the others would wait for it.
func (b *Batcher) gather() {
	runtime.Gosched()
	b.mu.Lock()
	defer b.mu.Unlock()
	b.gathering = false
	b.dispatchLocked()
}

// nextQueueLocked returns a queue that has messages. If both do, they take turns.
func (b *Batcher) nextQueueLocked() *[]*Pending {
	b.sentUrgent = len(b.queue) == 0 || (len(b.urgent) > 0 && !b.sentUrgent)
	if b.sentUrgent {
		return &b.urgent
	}
	return &b.queue
}

// takeLocked removes up to n messages from a queue. The caller holds the batcher's mu.
func takeLocked(queue *[]*Pending, n int) []*Pending {
	batch := make([]*Pending, 0, n)
	now := time.Now()
	size := 0
	for len(*queue) > 0 && len(batch) < n {
		p := (*queue)[0]
		switch {
		case p.state == abandoned:
		case !p.SendBy.IsZero() && now.After(p.SendBy):
			p.failLocked(ErrExpired)
		case len(batch) > 0 && size+len(p.Message) > batchBytes:
			return batch
		default:
			size += len(p.Message)
			p.state = sent
			batch = append(batch, p)
		}
		(*queue)[0] = nil
		*queue = (*queue)[1:]
	}
	return batch
}

func (b *Batcher) send(batch []*Pending) {
	messages := make([][]byte, len(batch))
	var deadline time.Time
	for i, p := range batch {
		messages[i] = p.Message
		if !p.Deadline.IsZero() && (deadline.IsZero() || p.Deadline.Before(deadline)) {
			deadline = p.Deadline
		}
	}
	b.await(batch, stall, func() ([][]byte, error) { return b.Send(messages, deadline) })
}

// await delivers the result of send to batch. It frees the batch's lane then, or after patience.
func (b *Batcher) await(batch []*Pending, patience time.Duration, send func() ([][]byte, error)) {
	free := sync.OnceFunc(b.freeLane)
	slow := time.AfterFunc(patience, free)
	replies, err := send()
	slow.Stop()
	b.deliver(batch, replies, err, free)
}

func (b *Batcher) freeLane() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.busy--
	b.dispatchLocked()
}

// deliver ends the messages of batch, and calls free to free their lane.
func (b *Batcher) deliver(batch []*Pending, replies [][]byte, err error, free func()) {
	var orphans []*Pending
	b.mu.Lock()
	for i, p := range batch {
		p.Err = err
		if err == nil {
			p.Reply = replies[i]
		}
		if p.state == abandoned && p.Orphan != nil && err == nil {
			orphans = append(orphans, p)
		}
		p.state = answered
		close(p.Done)
	}
	b.woken = b.woken || len(batch) > 1
	b.mu.Unlock()
	free()
	for _, p := range orphans {
		p.Orphan(p.Reply)
	}
}

// Close refuses new messages, and waits until the others are answered or ctx ends.
func (b *Batcher) Close(ctx context.Context) error {
	b.mu.Lock()
	b.closed = true
	b.mu.Unlock()
	return Wait(ctx, &b.senders)
}

// Wait waits for a group, or returns the error of ctx.
func Wait(ctx context.Context, group *sync.WaitGroup) error {
	done := make(chan struct{})
	go func() {
		group.Wait()
		close(done)
	}()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
