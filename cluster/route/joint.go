package route

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// joint holds the durable asks of a transaction that has several. They count all or none even if this
// node dies, because their owners store an intent: a list of the request's calls, from which they can
// complete it (see package intent). The zero value has no asks.
//
// Invariants:
//
//   - A joint has either no asks and no intent, or an intent and at least two asks.
//   - Every ask has a stamp, and none is a shadow ask.
//
// The owners rely on these rules:
//
//   - No ask is charged unless an owner stores the intent, before or with that charge.
//   - A share stores its asks last, in one write that also voids their tickets.
//   - Once an owner may have the intent, a ticket's slot is reused only if the request was admitted.
type joint struct {
	asks   []*Ask
	intent limiter.Intent
	// exposed is set once an owner may have stored the intent.
	exposed bool
}

// isJoined reports whether call has an intent. If so, only the outcome of the whole request determines
// whether its ticket is returned or voided.
func isJoined(call *limiter.Call) bool {
	return call.Stamp != nil && call.Stamp.Intent != limiter.Intent{}
}

// join gives the durable asks in order a common intent, if there are several. It runs when all asks but
// the last are held, just before the first charge.
func (t *transaction) join(order []*Ask) {
	// Durable calls sort last, so there are several if the last but one is durable.
	severalDurable := order[len(order)-2].Call.Stamp != nil
	if !severalDurable || t.router.newIntent == nil {
		return
	}

	// An ask that has failed open is admitted without a charge, so there is nothing to complete for it.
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

	wallDeadline := t.router.clock.Now().Wall + int64(time.Until(t.deadline))
	intent := t.router.newIntent(calls, wallDeadline)
	if intent == (limiter.Intent{}) {
		return // the calls cannot be stored, so they are charged without an intent
	}
	t.joint = joint{asks: asks, intent: intent}

	// The last ask is charged first, and only its owner needs the list of calls. If that charge fails,
	// noteAttempt gives the list to the others.
	t.joint.stamp(limiter.Intent{DueAt: intent.DueAt})
	calls[len(calls)-1].Stamp.Intent = intent
}

// stamp sets the intent that each ask carries.
func (j *joint) stamp(in limiter.Intent) {
	for _, a := range j.asks {
		a.Call.Stamp.Intent = in
	}
}

// noteAttempt records whether the owner of a, which has just been routed, may have stored the intent.
func (j *joint) noteAttempt(a *Ask) {
	if !isJoined(a.Call) || !a.Call.Op.Properties().Charges {
		return
	}
	if a.Call.Stamp.InDoubt || (a.Err == nil && mayBeCharged(a.Call, a.Results)) {
		j.exposed = true
	}
	if a.Err != nil {
		j.stamp(j.intent) // this owner may lack the intent, so the next ones must get all of it
	}
}

// finishSending runs once no more charges will be sent to owners. If an owner may have stored the intent,
// every ask keeps it: a void then passes it on, and a share can tell that it must void the ask's ticket.
// Otherwise the asks become independent calls again.
func (j *joint) finishSending() {
	if j.exposed {
		j.stamp(j.intent)
	} else {
		j.stamp(limiter.Intent{})
	}
}

// endJoint voids the asks that the owners must not charge when they complete the intent. admitted is the
// outcome of the request.
func (t *transaction) endJoint(admitted bool) {
	t.joint.finishSending()
	if !t.joint.exposed {
		return
	}
	for _, a := range t.joint.asks {
		switch call := a.Call; {
		case call.Stamp.Ticket == limiter.Ticket{}:
			// It is voided already.
		case !admitted:
			t.router.voidCharge(call)
		case a.Err == nil:
			// Its owner has charged it, and the charge stays.
		case a.Results[0].Source == limiter.SourceShare:
			discardTicket(call) // the share has stored its void
		default:
			call.Stamp.Intent = limiter.Intent{} // it has failed open, and the other asks stay charged
			t.router.voidCharge(call)
		}
	}
}
