package route

import (
	"time"

	"github.com/murmurate/murmurate/internal/cluster/base"
	"github.com/murmurate/murmurate/internal/cluster/hotkey"
	"github.com/murmurate/murmurate/limiter"
)

// contested reports whether other nodes are short of a subject whose counters are here.
func (r *Router) contested(subject limiter.Subject) bool {
	if r.hot == nil {
		return false
	}
	until := r.hot.Contested(subject)
	return until != 0 && r.clock.Now().Mono < until
}

// newQuestion is a call as the hot keys see it, asked at now.
func newQuestion(v *base.View, now int64, call *limiter.Call, results []limiter.Result) hotkey.Question {
	return hotkey.Question{Call: call, Results: results, At: now, Members: len(v.Ring.Members()) + v.Clients}
}

// recall answers q from a lease or a remembered denial, and reports whether it has. That is
// for healthy sessions only: otherwise another may decide by now. If not, learn must follow.
func (r *Router) recall(q *hotkey.Question, healthy bool) bool {
	return r.hot != nil && healthy && r.hot.Answer(q)
}

// learn takes in, at now, what became of q.
func (r *Router) learn(q *hotkey.Question, now int64, err error) {
	if r.hot == nil {
		return
	}
	if lease, granted := r.hot.Learn(q, now, err == nil); granted {
		time.AfterFunc(time.Duration(lease.Ends-now), func() { r.giveBack(lease) })
	}
}

// giveBack brings the owner what is left of a lease, once: what does not arrive counts as
// spent.
func (r *Router) giveBack(lease hotkey.Lease) {
	call := lease.End()
	if call == nil {
		return
	}
	v, results := r.view(), make([]limiter.Result, 1)
	if r.local.Has(call.Subject) {
		_, _ = r.local.Do(call, results)
	} else if to := r.locator.Decider(v, call); v.Reaches(to) {
		r.observe(ForwardReturned)
		sendOnce(v.Sessions[to], call, results)
	}
}
