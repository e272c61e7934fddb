package route

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/base/latecall"
	"github.com/murmurate/murmurate/internal/base/token"
	"github.com/murmurate/murmurate/internal/cluster/base"
	"github.com/murmurate/murmurate/limiter"
)

const (
	// eagerRedirects is how many redirects are followed without a pause.
	eagerRedirects = 3
	// The pause between two attempts doubles, up to the deadline divided by pausesPerDeadline
	// or maxPause, whichever is less.
	pausesPerDeadline = 6
	maxPause          = 10 * time.Millisecond
)

// search is the rest of a call whose first attempt has failed.
type search struct {
	router   *Router
	ctx      context.Context
	deadline time.Time
	job      *limiter.Job
	began    limiter.Instant
	// to is the member that was asked last, and decider the one that the Locator named last.
	to, decider string
	// late are the attempts that have no reply yet, oldest first. A member has at most one.
	late []attempt
}

// attempt is a call that a member has not answered.
type attempt struct {
	member string
	*latecall.Error
}

// follow has j decided, given the error of the attempt at the member to. It follows redirects,
// and waits for a member that is alive or about to be replaced. The call was made at began.
func (r *Router) follow(ctx context.Context, deadline time.Time, began limiter.Instant, to string, j *limiter.Job) error {
	if j.Err == nil {
		return nil
	}
	s := search{router: r, ctx: ctx, deadline: deadline, job: j, began: began, to: to, decider: to}
	err := s.run(j.Err)
	for _, a := range s.late {
		if err != nil || !s.replaces() {
			r.undoLate(a, j.Call, began)
		}
	}
	if len(s.late) > 0 && errors.Is(err, base.ErrUnreachable) { // the caller must know that it may hold slots
		err = r.export(&base.UnreachableError{Member: s.late[0].member, Err: s.late[0].Error})
	}
	if err != nil {
		s.observeFailure(err)
		r.failed(ctx, deadline, j.Call, err)
	}
	return err
}

// observeFailure reports a forward that got no answer, once for all its attempts.
func (s *search) observeFailure(err error) {
	_, redirected := errors.AsType[*base.ElsewhereError](err)
	switch {
	case redirected, errors.Is(err, limiter.ErrFull), s.to == s.router.view().Self: // answered, or not forwarded
	case s.ctx.Err() != nil:
		s.router.observe(ForwardCancelled)
	default:
		s.router.observe(ForwardUnreachable)
	}
}

func (s *search) run(err error) error {
	r, call := s.router, s.job.Call
	for asked := 1; err != nil; asked++ {
		next := s.next(err)
		elsewhere, redirected := errors.AsType[*base.ElsewhereError](err)
		switch {
		case redirected && elsewhere.Holder == s.to:
			return r.spendShare(s.ctx, s.deadline, s.to, s.job, err)
		case next == "" && !redirected:
			return err
		}
		if !s.pause(next, asked) {
			if redirected {
				err = r.export(&base.UnreachableError{Member: s.to, Err: err})
			}
			return err
		}
		i := slices.IndexFunc(s.late, func(a attempt) bool { return isClosed(a.Done) })
		if i < 0 {
			i = s.lateAt(next)
		}
		if i >= 0 {
			s.to = s.late[i].member
			err = s.lateAnswer(i)
			continue
		}
		if call.Op == limiter.Hold && len(s.late) > 0 { // the first hold may have been replicated
			call.Hold = token.RandomID[limiter.HoldID]()
		}
		s.to, err = next, r.ask(s.ctx, s.deadline, next, call, s.job.Results)
	}
	return nil
}

// next returns the member to ask after err, or "" if there is none.
func (s *search) next(err error) string {
	r, v := s.router, s.router.view()
	elsewhere, redirected := errors.AsType[*base.ElsewhereError](err)
	late, unanswered := errors.AsType[*latecall.Error](err)
	switch {
	case redirected && elsewhere.Holder != "":
		return elsewhere.Holder
	case unanswered && s.lateAt(s.to) < 0:
		s.late = append(s.late, attempt{s.to, late})
	case !redirected && !unanswered && !errors.Is(err, base.ErrNotSent) && !errors.Is(err, base.ErrNoSession):
		return "" // the failure is final, or the call may have been charged
	}
	previous := s.decider
	if s.decider = r.locator.Decider(v, s.job.Call); redirected || s.decider != previous || v.Awaits(s.to) {
		return s.decider
	}
	return ""
}

// pause waits before next is asked, and reports whether there is time left. The first redirects
// cost nothing: the counters go the same way as the call, or are there already.
func (s *search) pause(next string, asked int) bool {
	r := s.router
	if s.ctx.Err() != nil {
		return false
	}
	if next != s.to && next == r.view().Self {
		r.locator.AwaitHandoff(s.ctx, s.deadline, s.job.Call.Subject)
	}
	if next == s.to || asked > eagerRedirects {
		var replied chan struct{}
		if len(s.late) > 0 {
			replied = s.late[0].Done
		}
		pause := time.NewTimer(min(time.Millisecond<<min(asked-1, 12), r.deadline/pausesPerDeadline, maxPause, time.Until(s.deadline)))
		defer pause.Stop()
		select {
		case <-pause.C:
		case <-replied:
		case <-s.ctx.Done():
		}
	}
	return s.ctx.Err() == nil && time.Now().Before(s.deadline)
}

// lateAt returns the index of a member's unanswered attempt, or -1.
func (s *search) lateAt(member string) int {
	return slices.IndexFunc(s.late, func(a attempt) bool { return a.member == member })
}

// lateAnswer returns the outcome of an unanswered attempt so far, and forgets one that has ended.
func (s *search) lateAnswer(i int) error {
	late := s.late[i]
	var err error = late.Error
	if isClosed(late.Done) {
		switch s.late = slices.Delete(s.late, i, i+1); {
		case late.Results != nil:
			copy(s.job.Results, late.Results)
			s.router.observe(ForwardOK)
			return nil
		case late.Refused:
			err = base.ErrNotSent
		default:
			err = late.Cause
		}
	}
	return s.router.export(&base.UnreachableError{Member: late.member, Err: err})
}

// replaces reports whether the decision stands for the unanswered attempt too, so that a charge
// of that attempt must not be undone. An owner recognizes a repeat of an ID, a lease or a
// confirmation. A standby that has taken over lacks the last charges of available limits.
func (s *search) replaces() bool {
	call, result := s.job.Call, &s.job.Results[0]
	switch {
	case !result.Source.Whole() || call.Op == limiter.Hold || call.Op != limiter.Update && !result.Allowed:
		return false
	case call.ID != limiter.CallID{} || call.Op != limiter.Take && call.Op != limiter.Update:
		return true
	}
	return result.Source == limiter.SourceStandby && !call.Conserve && !base.Durable(call)
}

func isClosed(done chan struct{}) bool {
	select {
	case <-done:
		return true
	default:
		return false
	}
}

// undoLate takes back whatever an attempt at call charges, holds or borrows, once its reply arrives.
//
// The refund is recorded before the session reads its next reply. Otherwise the share could
// reconcile its own charge for the call first, and the owner would count the call twice.
func (r *Router) undoLate(late attempt, call *limiter.Call, asked limiter.Instant) {
	if r.share == nil || call.Purpose != limiter.ForCheck {
		return
	}
	call = latecall.Clone(call)
	late.OnFinish(func() {
		if late.Results == nil {
			return
		}
		r.share.Undo(call, late.Results, asked)
		switch lent := int64(late.Results[0].Lent); {
		case call.Op == limiter.Hold:
			call.Op, call.Lapse = limiter.Cancel, 0
		case lent > 0:
			call.Charges[0].Cost, call.Loan = 0, limiter.Loan{Back: call.Loan.ID, Unused: lent}
		default:
			return
		}
		go func() { // the session is locked here
			if peer := r.view().Sessions[late.member]; peer != nil {
				sendOnce(peer, call, late.Results) // if it is lost, the hold or loan expires
			}
		}()
	})
}
