package threshold

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/murmurate/murmurate/cluster/ledger"
)

// offerInterval is the pause before each round of offers. Most events are confirmed meanwhile.
const offerInterval = time.Second

// offerRegularly offers the due events of this node's partitions, until ctx ends.
func (p *Publisher) offerRegularly(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-p.node.Ledger.HasEvents():
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(offerInterval):
		}
		byOrigin := make(map[string][]ledger.Event)
		for _, e := range p.node.Ledger.DueEvents(ctx, callTimeout) {
			origin := decodeLabel(e.Label).node
			byOrigin[origin] = append(byOrigin[origin], e)
		}
		var offers sync.WaitGroup
		for origin, events := range byOrigin {
			offers.Go(func() {
				for _, member := range p.candidates(origin) {
					events = p.offer(ctx, member, events)
				}
			})
		}
		offers.Wait()
	}
}

// candidates lists the members to which to offer an event. origin received the call, and may be delivering
// the event already. The order is the same in each round, so that the event stays with one member.
func (p *Publisher) candidates(origin string) []string {
	var others []string
	for _, m := range p.node.Members() {
		if m.ID != origin && m.ID != p.node.Name {
			others = append(others, m.ID)
		}
	}
	slices.Sort(others)
	return slices.Compact(append([]string{origin, p.node.Name}, others...))
}

// offer offers events to a member, and returns those that it has not taken.
func (p *Publisher) offer(ctx context.Context, member string, events []ledger.Event) (declined []ledger.Event) {
	for len(events) > 0 {
		batch := events[:min(len(events), maxBatch)]
		statuses, err := p.call(ctx, member, offerService, batch)
		if err != nil || len(statuses) != len(batch) {
			return append(declined, events...)
		}
		for i, s := range statuses {
			switch s {
			case statusDelivered:
				batch[i].Done = ledger.AllDone
				p.confirmHere(batch[i])
			case statusDeclined:
				declined = append(declined, batch[i])
			}
		}
		events = events[len(batch):]
	}
	return declined
}
