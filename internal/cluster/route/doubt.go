package route

import (
	"errors"
	"slices"

	"github.com/murmurate/murmurate/internal/base/latecall"
	"github.com/murmurate/murmurate/internal/base/ops"
	"github.com/murmurate/murmurate/internal/cluster/base"
	"github.com/murmurate/murmurate/internal/durable"
	"github.com/murmurate/murmurate/limiter"
)

// isUnanswered reports whether an attempt has no reply yet, but may still get one.
func isUnanswered(err error) bool {
	_, is := errors.AsType[*latecall.Error](err)
	return is
}

// isUnsent reports whether a member has not taken a call, but may take it later.
func isUnsent(err error) bool {
	return errors.Is(err, base.ErrNotSent) || errors.Is(err, base.ErrNoSession)
}

// leavesDoubt reports whether an attempt that has failed with err may have been applied.
func leavesDoubt(err error) bool {
	if !errors.Is(err, base.ErrUnreachable) {
		return false
	}
	if errors.Is(err, base.ErrNotKept) {
		return errors.Is(err, base.ErrInDoubt)
	}
	refused := errors.Is(err, base.ErrRejected) || errors.Is(err, errors.ErrUnsupported)
	return !refused && !isUnsent(err) && !errors.Is(err, base.ErrNoOwner)
}

// noteFailure records the latest attempt if it may have been applied.
func (rt *retrier) noteFailure(err error) {
	late, unanswered := errors.AsType[*latecall.Error](err)
	switch {
	case unanswered && rt.lateAt(rt.to) < 0:
		rt.late = append(rt.late, attempt{rt.to, late})
	case !unanswered && leavesDoubt(err):
		rt.doubts++
		if rt.doubt == nil {
			rt.doubt = err
		}
	}
}

// inDoubt reports whether the outcome of any attempt is unknown.
func (rt *retrier) inDoubt() bool { return rt.doubt != nil || len(rt.late) > 0 }

// wouldApplyTwice reports whether an earlier attempt may count, and member would not recognize its ticket.
func (rt *retrier) wouldApplyTwice(member string) bool {
	return rt.inDoubt() && hasTicket(rt.job.Call) && ignoresStamps(rt.router.view().Sessions[member])
}

// undoAttempts keeps the attempts in doubt from charging more than the caller is told. err is the
// call's final error.
func (rt *retrier) undoAttempts(err error) {
	call := rt.job.Call
	if !hasTicket(call) {
		for _, a := range rt.late {
			if err != nil || !rt.recognizesRepeat() {
				rt.router.undoLate(a, call, rt.began, err == nil && rt.replacesOwnersCharge())
			}
		}
		return
	}

	// A denial does not end the doubt: a delayed attempt can arrive once there is room again.
	admitted := err == nil && !slices.ContainsFunc(rt.job.Results, base.Denied)
	switch {
	case isJoined(call):
		call.Stamp.InDoubt = true
	case ops.Of(call.Op).Charges && !admitted:
		rt.router.voidCharge(call)
	case err != nil:
		discardTicket(call)
	}
}

// explainDoubt returns the error of a call with attempts in doubt. That of its last attempt, err, could
// tell the caller that nothing was charged and that it holds no slots.
func (rt *retrier) explainDoubt(err error) error {
	switch {
	case err == nil:
		return nil
	case !errors.Is(err, base.ErrUnreachable):
	case len(rt.late) > 0:
		err = rt.router.export(&base.UnreachableError{Member: rt.late[0].member, Err: rt.late[0].Error})
	default:
		err = rt.doubt
	}
	call := rt.job.Call
	if call.Stamp != nil && ops.Of(call.Op).Writes {
		return durable.MaybeApplied(err)
	}
	return err
}

// appliedInFull reports whether the final attempt took effect on the key's real counter.
func (rt *retrier) appliedInFull() bool {
	call := rt.job.Call
	result := &rt.job.Results[0]
	return result.Source.Whole() && call.Op != limiter.Hold && (call.Op == limiter.Update || result.Allowed)
}

// recognizesRepeat reports whether all attempts count as one, because the owner recognizes a
// repeated ID, lease or confirmation. Their charges must not be refunded.
func (rt *retrier) recognizesRepeat() bool {
	call := rt.job.Call
	hasID := call.ID != limiter.CallID{}
	adds := call.Op == limiter.Take || call.Op == limiter.Update
	return rt.appliedInFull() && (hasID || !adds)
}

// replacesOwnersCharge reports whether a standby has taken over and charged the call. It lacks the
// old owner's last charges of available limits, so those must not be refunded.
func (rt *retrier) replacesOwnersCharge() bool {
	call := rt.job.Call
	byStandby := rt.job.Results[0].Source == limiter.SourceStandby
	return rt.appliedInFull() && byStandby && !call.Conserve && !base.Durable(call)
}

// undoLate reverses any charge, hold or token loan of an unanswered attempt when its reply arrives.
// With onlyPooled it reverses only the charge of a pool, which is added to the counter later.
//
// The refund is recorded before the session reads its next reply. Otherwise the share could
// reconcile its own charge for the call first, and the owner would count the call twice.
func (r *Router) undoLate(late attempt, call *limiter.Call, asked limiter.Instant, onlyPooled bool) {
	if r.share == nil || call.Purpose != limiter.ForCheck {
		return
	}
	call = latecall.Clone(call)
	late.OnFinish(func() {
		if late.Results == nil {
			return
		}
		if onlyPooled && late.Results[0].Source != limiter.SourceShare {
			return
		}
		r.share.Undo(call, late.Results, asked)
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
		go func() { // the session is locked here
			if peer := r.view().Sessions[late.member]; peer != nil {
				sendOnce(peer, call, slices.Clone(late.Results)) // if it is lost, the hold or loan expires
			}
		}()
	})
}
