package route

import (
	"slices"
	"sync"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/base/token"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// A client's call that can change a durable count has a ticket in its stamp while it is routed. As long
// as it has one, it can be sent again to any owner, and a charge can be voided. It loses the ticket in
// one of two ways:
//
//   - The outcome is known and final. The ticket is returned, and its slot serves the next call.
//   - The call is voided, or stays in doubt. The ticket is discarded, and its slot is never used again.

// ticketPool holds the latest ticket of each free slot; see [limiter.Ticket]. A slot is either in the
// pool or in one call, and its numbers only increase. The zero value is empty.
type ticketPool struct {
	mu   sync.Mutex
	free [][]limiter.Ticket // by partition; nil before the first durable call
}

// take returns an unused ticket. It prefers the slot that was used last, so that owners can forget
// the slots of a past burst.
func (p *ticketPool) take(partition int) limiter.Ticket {
	p.mu.Lock()
	defer p.mu.Unlock()
	free := *p.freeLocked(partition)
	if len(free) == 0 {
		return limiter.Ticket{Slot: token.RandomID[limiter.CallID]().Hi, Number: 1}
	}
	ticket := free[len(free)-1]
	p.free[partition] = free[:len(free)-1]
	ticket.Number++
	return ticket
}

// put frees the slot of ticket for the partition's next call.
func (p *ticketPool) put(partition int, ticket limiter.Ticket) {
	p.mu.Lock()
	defer p.mu.Unlock()
	free := p.freeLocked(partition)
	*free = append(*free, ticket)
}

// freeLocked returns the list of a partition's free slots.
func (p *ticketPool) freeLocked(partition int) *[]limiter.Ticket {
	if p.free == nil {
		p.free = make([][]limiter.Ticket, ring.Partitions)
	}
	return &p.free[partition]
}

// isStamped reports whether call is a durable call that a client waits for. Voids and reconciled calls
// are not: their sender gives them tickets, and repeats them itself.
func isStamped(call *limiter.Call) bool {
	return call.Stamp != nil && call.Purpose == limiter.ForCheck && call.Op != limiter.Refund
}

// hasTicket reports whether call is a stamped write with a ticket. It is false while a transaction uses
// the call for a step that writes nothing, even if the stamp still holds a ticket.
func hasTicket(call *limiter.Call) bool {
	return isStamped(call) && call.Op.Properties().Writes && call.Stamp.Ticket != limiter.Ticket{}
}

// IssueTicket gives call a ticket if it needs one and has none, and reports whether it did. The
// router does this itself. A caller that may [Router.Undo] the call afterwards does it beforehand, and
// must call [Router.ReturnTicket].
func (r *Router) IssueTicket(call *limiter.Call) bool {
	if !isStamped(call) || !call.Op.Properties().Writes || hasTicket(call) {
		return false
	}
	call.Stamp.Ticket = r.tickets.take(ring.Partition(call.Subject.Point()))
	return true
}

// ReturnTicket makes the outcome of call final, so that it can no longer be undone.
func (r *Router) ReturnTicket(call *limiter.Call) {
	if isStamped(call) && call.Stamp.Ticket != (limiter.Ticket{}) {
		r.tickets.put(ring.Partition(call.Subject.Point()), call.Stamp.Ticket)
		discardTicket(call)
	}
}

// discardTicket removes call's ticket without freeing its slot.
func discardTicket(call *limiter.Call) { call.Stamp.Ticket = limiter.Ticket{} }

// voidCharge takes back, in the background, a charge that has a ticket. That works whether or not the
// charge has reached an owner.
func (r *Router) voidCharge(call *limiter.Call) {
	r.void(newVoid(call))
	discardTicket(call)
}

// newVoid returns the call that takes back check. It shares no memory with check.
func newVoid(check *limiter.Call) *limiter.Call {
	return limiter.CloneCall(&limiter.Call{
		Op:       limiter.Refund,
		Subject:  check.Subject,
		Charges:  check.Charges,
		Conserve: check.Conserve,
		Lease:    check.Lease,
		Receipt:  check.Receipt,
		ID:       check.ID,
		Stamp:    check.Stamp,
	})
}

// Undo takes back, in the background, what a call has charged for a request that is not admitted
// after all. results are the call's, and asked is when it was made.
func (r *Router) Undo(call *limiter.Call, results []limiter.Result, asked limiter.Instant) {
	if !hasTicket(call) {
		if r.share != nil {
			r.share.Undo(call, results, asked)
		}
		return
	}
	if mayBeCharged(call, results) {
		r.voidCharge(call)
	}
}

// mayBeCharged reports whether a call that an owner has answered with results may have left a charge to
// void. That includes an admitted repeat of an ID, which keeps the first attempt's charge in place, and
// a denied Occupy, which can be charged although it came too late to get a slot.
func mayBeCharged(call *limiter.Call, results []limiter.Result) bool {
	admitted := !slices.ContainsFunc(results, cluster.Denied)
	return admitted || call.Op == limiter.Occupy
}
