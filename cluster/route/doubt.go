package route

import (
	"errors"
	"slices"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/limiter"
)

// isUnanswered reports whether an attempt has no reply yet, but may still get one.
func isUnanswered(err error) bool {
	_, is := errors.AsType[*limiter.LateReplyError](err)
	return is
}

// isUnsent reports whether a member has not taken a call, but may take it later.
func isUnsent(err error) bool {
	return errors.Is(err, cluster.ErrNotSent) || errors.Is(err, cluster.ErrNoSession)
}

// leavesDoubt reports whether an attempt that has failed with err may have been applied.
func leavesDoubt(err error) bool {
	if !errors.Is(err, cluster.ErrUnreachable) {
		return false // a definite answer, such as a redirect or a full table
	}
	if errors.Is(err, cluster.ErrNotKept) {
		// The owner could not store the change, and says whether it may count nevertheless.
		return errors.Is(err, cluster.ErrInDoubt)
	}

	refused := errors.Is(err, cluster.ErrRejected)
	return !refused && !isUnsent(err) && !errors.Is(err, cluster.ErrNoOwner)
}

// noteFailure records the latest attempt if it may have been applied.
func (rt *retrier) noteFailure(err error) {
	late, unanswered := errors.AsType[*limiter.LateReplyError](err)
	switch {
	case unanswered && rt.lateAt(rt.to) < 0:
		// try returns the same error each time it polls an attempt, which is recorded only once.
		rt.late = append(rt.late, attempt{member: rt.to, LateReplyError: late})
	case !unanswered && leavesDoubt(err):
		rt.doubts++
		if rt.doubt == nil {
			rt.doubt = err
		}
	}
}

// inDoubt reports whether the outcome of any attempt is unknown.
func (rt *retrier) inDoubt() bool { return rt.doubt != nil || len(rt.late) > 0 }

// undoAttempts keeps the attempts in doubt from charging more than the caller is told. err is the
// call's final error.
func (rt *retrier) undoAttempts(err error) {
	call := rt.job.Call
	if !hasTicket(call) {
		if err == nil && rt.recognizesRepeat() {
			return
		}

		// Without a ticket, only an attempt's own reply can tell whether there is a charge to refund.
		onlyPooled := err == nil && rt.replacesOwnersCharge()
		for _, late := range rt.late {
			rt.router.undoLate(late, call, rt.began, onlyPooled)
		}
		return
	}

	// A denial does not end the doubt: a delayed attempt can arrive once there is room again.
	admitted := err == nil && !slices.ContainsFunc(rt.job.Results, cluster.Denied)
	switch {
	case isJoined(call):
		// A void would take back the whole request, so the transaction decides; see endJoint.
		call.Stamp.InDoubt = true
	case call.Op.Properties().Charges && !admitted:
		rt.router.voidCharge(call)
	case err != nil:
		// Other writes, such as settlements, are not taken back. A slot may be reused only once the
		// outcome of its call is known.
		discardTicket(call)
	}
}

// explainDoubt returns the error for a call that has attempts in doubt. It prefers the error of such an
// attempt to err, the error of the last one, from which the caller could wrongly conclude that nothing
// was charged and that it holds no slots.
func (rt *retrier) explainDoubt(err error) error {
	switch {
	case err == nil:
		return nil
	case !errors.Is(err, cluster.ErrUnreachable):
		// An owner's answer, such as limiter.ErrFull, matters to the failure mode and is kept.
	case len(rt.late) > 0:
		oldest := rt.late[0]
		err = rt.router.unreachable(oldest.member, oldest.LateReplyError)
	default:
		err = rt.doubt
	}
	err = rt.explainLateness(err)

	call := rt.job.Call
	if call.Stamp != nil && call.Op.Properties().Writes {
		return limiter.MaybeApplied(err)
	}
	return err
}

// appliedInFull reports whether the final attempt took effect on the key's real counter.
func (rt *retrier) appliedInFull() bool {
	call := rt.job.Call
	result := &rt.job.Results[0]
	return result.Source.Whole() && call.Op != limiter.Hold && result.Allowed
}

// recognizesRepeat reports whether all attempts count as one, because the owner recognizes a
// repeated ID, concurrency lease or confirmation. Their charges must not be refunded.
func (rt *retrier) recognizesRepeat() bool {
	call := rt.job.Call
	hasID := call.ID != limiter.CallID{}
	addsEachTime := call.Op == limiter.Take || call.Op == limiter.Update
	return rt.appliedInFull() && (hasID || !addsEachTime)
}

// replacesOwnersCharge reports whether a standby has taken over and charged the call. It lacks the
// old owner's last charges of available limits, so those must not be refunded.
func (rt *retrier) replacesOwnersCharge() bool {
	call := rt.job.Call
	byStandby := rt.job.Results[0].Source == limiter.SourceStandby
	return rt.appliedInFull() && byStandby && !call.Conserve && !cluster.Durable(call)
}

// undoLate reverses any charge, hold or token loan of an unanswered attempt when its reply arrives.
// If onlyPooled is set, it reverses only a charge to the pooled shares of nodes without a majority.
// Those nodes report their usage to the owner later, so the call would count twice.
//
// The refund is recorded before the session reads its next reply. Otherwise the share could
// reconcile its own charge for the call first, and the owner would count the call twice.
func (r *Router) undoLate(late attempt, call *limiter.Call, asked limiter.Instant, onlyPooled bool) {
	if r.share == nil || call.Purpose != limiter.ForCheck {
		return
	}

	call = limiter.CloneCall(call) // the caller reuses its memory before the reply arrives
	late.OnFinish(func() {
		if late.Results == nil {
			return
		}
		if onlyPooled && late.Results[0].Source != limiter.SourceShare {
			return
		}
		copy(call.Counter, late.Counter) // an Update is undone by what this attempt has added
		r.share.Undo(call, late.Results, asked)

		// An overloaded owner may send all of its denials too late.
		r.share.Heard(call, late.Results, asked.Mono, r.clock.Now().Mono)

		// A hold or a token loan that nobody will use keeps units from other calls until it expires.
		switch lent := int64(late.Results[0].Lent); {
		case call.Op == limiter.Hold:
			call.Op = limiter.Cancel
			call.Lapse = 0
		case lent > 0:
			call.Charges[0].Cost = 0
			call.Loan = limiter.Loan{Back: call.Loan.ID, Unused: lent}
		default:
			return
		}

		// The session is locked while this function runs, so it cannot send the call itself.
		go func() {
			if peer := r.view().Sessions[late.member]; peer != nil {
				sendOnce(peer, call, slices.Clone(late.Results)) // if it is lost, the hold or loan expires
			}
		}()
	})
}
