package route

import (
	"errors"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/timing"
)

// What a program has done can be neither refunded nor charged later. So unlike other calls, a
// program waits out a failover, and is sent again only if it has certainly not run.

// outageFor is how long programs stop waiting for a failover after one has found no owner. Every
// program that finds none restarts this time, so programs wait again soon after the outage.
const outageFor = 2 * time.Second

// nextForProgram is nextMember for an Execute. asked counts its attempts.
func (rt *retrier) nextForProgram(err error, asked int) (next string, again bool) {
	r := rt.router
	rt.outage = false
	if isUnanswered(err) {
		return rt.to, true // only its reply can tell whether the program has run
	}

	advice := redirectOf(rt.to, err)
	if advice.kind == noRedirect && !isUnsent(err) && !errors.Is(err, cluster.ErrNoOwner) {
		return "", false // the error is final, or the program may have run
	}

	next = r.locator.Decider(r.view(), rt.job.Call)
	switch advice.kind {
	case noRedirect:
		rt.outage = !r.view().Awaits(rt.to) // a member that is only slow is no sign of an outage
	case cannotDecide:
		rt.outage = true
	case askHolder:
		next = advice.holder
	case askAgain:
		// The member expects an owner soon, so this is no outage either.
	}

	// During a known outage, a program does not wait out its deadline. It still follows the first
	// redirects, which cost no pause and may lead to a new owner.
	untried := next != rt.to && asked <= eagerRedirects
	knownOutage := rt.outage && r.clock.Now().Mono < r.outageUntil.Load()
	return next, untried || !knownOutage
}

// finishProgram runs after the last attempt of an Execute, which has ended with err. After a failure it
// records any outage, and prepares the share to run the program on a copy of its values.
func (rt *retrier) finishProgram(err error) {
	if err == nil {
		return
	}

	// If the caller gave up early, a failover might still have come in time.
	r := rt.router
	if rt.outage && rt.ctx.Err() == nil {
		r.outageUntil.Store(r.clock.Now().Mono + int64(outageFor))
	}
	rt.observeFailure(err)
	if errors.Is(err, cluster.ErrUnreachable) {
		rt.copyValues()
	}
}

// copyValues gives the share the values of a program that no owner has answered. It asks the member
// that has taken over, or else the standby.
func (rt *retrier) copyValues() {
	r := rt.router
	call := rt.job.Call
	holders := [...]string{r.locator.Decider(r.view(), call), r.locator.Standby(call.Subject)}
	for _, holder := range holders {
		if rt.lateAt(holder) >= 0 {
			continue // it has not even answered the program
		}
		answered := r.consult(rt.ctx, time.Now().Add(timing.ReplicaWait), holder, call)
		if answered {
			return
		}
	}
}
