package route

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/base/ops"
	"github.com/murmurate/murmurate/internal/durable"
	"github.com/murmurate/murmurate/limiter"
)

// joint is the durable asks of a transaction that has several. They count together even if this node
// dies, because their owners store an intent; see package intent. The zero value has no asks.
//
// The owners rely on these rules:
//
//   - No ask is charged unless an owner stores the intent, before or with that charge.
//   - A share stores its asks last, in one write that also voids their tickets.
//   - Once an owner may have the intent, a slot is reused only if the request was admitted.
type joint struct {
	asks   []*Ask
	intent durable.Intent
	// exposed is set once an owner may have stored the intent.
	exposed bool
}

// isJoined reports whether call has an intent. Its request then decides what becomes of its ticket.
func isJoined(call *limiter.Call) bool {
	return call.Stamp != nil && call.Stamp.Intent != durable.Intent{}
}

// join makes a joint of the durable asks. All of order are held, except the last.
func (t *transaction) join(order []*Ask) {
	severalDurable := order[len(order)-2].Call.Stamp != nil // they come last
	if !severalDurable || t.router.newIntent == nil {
		return
	}
	asks := slices.DeleteFunc(slices.Clone(order), func(a *Ask) bool {
		return a.Call.Stamp == nil || (a.Err != nil && a.Results[0].Source == limiter.SourceFailOpen)
	})
	if len(asks) < 2 {
		return
	}
	calls := make([]*limiter.Call, len(asks))
	for i, a := range asks {
		a.Call.Op = t.op
		t.router.IssueTicket(a.Call)
		calls[i] = a.Call
	}
	in := t.router.newIntent(calls, t.router.clock.Now().Wall+int64(time.Until(t.deadline)))
	if in == (durable.Intent{}) {
		return
	}
	t.joint = joint{asks: asks, intent: in}

	// Usually only the owner that charges first needs the calls.
	t.joint.stamp(durable.Intent{DueAt: in.DueAt})
	calls[len(calls)-1].Stamp.Intent = in
}

func (j *joint) stamp(in durable.Intent) {
	for _, a := range j.asks {
		a.Call.Stamp.Intent = in
	}
}

// noteAttempt follows the routing of an ask.
func (j *joint) noteAttempt(a *Ask) {
	if !isJoined(a.Call) || !ops.Of(a.Call.Op).Charges {
		return
	}
	if a.Call.Stamp.InDoubt || (a.Err == nil && mayBeCharged(a.Call, a.Results)) {
		j.exposed = true
	}
	if a.Err != nil {
		j.stamp(j.intent) // this owner may lack it
	}
}

// leaveOwners follows the last charge at an owner. From then on, the asks have the intent only if an
// owner may have it too. A void passes it on, and a share can tell that it must void the ticket.
func (j *joint) leaveOwners() {
	if j.exposed {
		j.stamp(j.intent)
	} else {
		j.stamp(durable.Intent{})
	}
}

// endJoint voids the asks that the owners must not charge.
func (t *transaction) endJoint(admitted bool) {
	t.joint.leaveOwners()
	if !t.joint.exposed {
		return
	}
	for _, a := range t.joint.asks {
		switch call := a.Call; {
		case call.Stamp.Ticket == durable.Ticket{}:
			// It is voided already, or release 0.3 has decided it.
		case !admitted:
			t.router.voidCharge(call)
		case a.Err == nil:
		case a.Results[0].Source == limiter.SourceShare:
			discardTicket(call) // the share has stored its void
		default:
			call.Stamp.Intent = durable.Intent{} // it has failed open, and the other asks stay charged
			t.router.voidCharge(call)
		}
	}
}
