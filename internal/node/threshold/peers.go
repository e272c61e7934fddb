package threshold

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/internal/node/peercall"
	"github.com/murmurate/murmurate/limiter"
)

const (
	// A request to offerService has events, and its response the status of each.
	offerService = "threshold-offer"
	// A request to confirmService has delivered events.
	confirmService = "threshold-confirm"

	// maxBatch bounds the events of one request.
	maxBatch = 256
	// callTimeout bounds the wait for a peer or for the disks.
	callTimeout = 2 * time.Second
	// lastWait bounds how long the last deliveries, and then their confirmations, delay a handoff.
	lastWait = 200 * time.Millisecond
)

// Node has the parts of a node that a Publisher needs for durable events.
type Node struct {
	Name    string
	Ledger  *ledger.Runner
	Calls   *peercall.Exchange
	Members func() []cluster.MemberStatus
	// Owner returns the member that probably owns a subject.
	Owner func(limiter.Subject) string
}

// Start begins to offer and confirm events, until Stop.
func (p *Publisher) Start(n Node) {
	ctx, stop := context.WithCancel(context.Background())
	p.node = n
	p.stop = stop
	n.Calls.Handle(offerService, p.serveOffer)
	n.Calls.Handle(confirmService, p.serveConfirm)
	p.running.Go(func() { p.offerRegularly(ctx) })
	p.running.Go(func() { p.confirmPromptly(ctx) })
}

// Stop ends the offers, and confirms the events that have been delivered so far.
func (p *Publisher) Stop(ctx context.Context) error {
	p.stop()
	p.running.Wait()
	p.awaitDeliveries(ctx)
	ctx, cancel := context.WithTimeout(ctx, lastWait)
	defer cancel()
	p.confirm(ctx)
	return nil
}

// awaitDeliveries gives the receivers a moment. An event that they finish later is repeated by its owner.
func (p *Publisher) awaitDeliveries(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, lastWait)
	defer cancel()
	for p.anyUnderWay() && ctx.Err() == nil {
		select {
		case <-p.delivered:
		case <-ctx.Done():
		}
	}
}

func (p *Publisher) confirmPromptly(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-p.delivered:
			p.confirm(ctx)
		}
	}
}

// confirm tells the owners which events have been delivered. An owner that misses that learns it from
// the answer to its next offer.
func (p *Publisher) confirm(ctx context.Context) {
	p.mu.Lock()
	events := p.unconfirmed
	p.mu.Unlock()

	byOwner := make(map[string][]ledger.Event)
	for _, e := range events {
		owner := p.node.Owner(e.Subject)
		byOwner[owner] = append(byOwner[owner], e)
	}
	delete(byOwner, p.node.Name)
	var calls sync.WaitGroup
	for owner, own := range byOwner {
		calls.Go(func() {
			for batch := range slices.Chunk(own, maxBatch) {
				if _, err := p.call(ctx, owner, confirmService, batch); err != nil {
					return
				}
			}
		})
	}
	calls.Wait()
	if ctx.Err() != nil {
		return // Stop sends them again
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	p.unconfirmed = slices.Clone(p.unconfirmed[len(events):])
}

func (p *Publisher) call(ctx context.Context, member, service string, events []ledger.Event) ([]byte, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	return p.node.Calls.Call(ctx, member, service, ledger.EncodeEvents(events), callTimeout)
}

func (p *Publisher) serveConfirm(_ context.Context, _ string, request []byte) ([]byte, error) {
	events, err := ledger.DecodeEvents(request)
	for _, e := range events {
		p.confirmHere(e)
	}
	return nil, err
}

func (p *Publisher) serveOffer(_ context.Context, _ string, request []byte) ([]byte, error) {
	events, err := ledger.DecodeEvents(request)
	statuses := make([]status, len(events))
	for i := range events {
		statuses[i] = p.deliver(&events[i])
	}
	return statuses, err
}
