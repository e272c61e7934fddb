package route

import (
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/hotkey"
	"github.com/murmurate/murmurate/limiter"
)

// contested reports whether other nodes are short of tokens for a subject whose counters are
// on this node.
func (r *Router) contested(subject limiter.Subject) bool {
	if r.hot == nil {
		return false
	}
	until := r.hot.Contested(subject)
	return until != 0 && r.clock.Now().Mono < until
}

// newQuestion returns the hot-key cache's query for a call made at now (Instant.Mono).
func newQuestion(v *cluster.View, now int64, call *limiter.Call, results []limiter.Result) hotkey.Question {
	return hotkey.Question{Call: call, Results: results, At: now, Members: len(v.Announced()) + v.Clients}
}

// answerFromCache answers q from a token loan or a cached denial, and reports whether it did.
// It uses the cache only if the session to the owner is healthy, because otherwise another
// member may have taken over. If it returns false, the caller must call learn.
func (r *Router) answerFromCache(q *hotkey.Question, healthy bool) bool {
	return r.hot != nil && healthy && r.hot.Answer(q)
}

// DeniedFor returns how much longer this node answers subject from a cached denial, or 0 if it does not.
func (r *Router) DeniedFor(subject limiter.Subject) time.Duration {
	if r.hot == nil {
		return 0
	}
	return r.hot.DeniedFor(subject, r.clock.Now().Mono)
}

// updateCache gives the hot-key cache the outcome of q, and schedules the return of a token
// loan that came with it.
func (r *Router) updateCache(q *hotkey.Question, now int64, err error) {
	if r.hot == nil {
		return
	}
	loan, granted := r.hot.Learn(q, now, err == nil)
	if granted {
		time.AfterFunc(time.Duration(loan.Ends-now), func() { r.returnLoan(loan) })
	}
}

// returnLoan returns the unused tokens of a loan to the owner. It tries once; tokens that do
// not arrive count as spent.
func (r *Router) returnLoan(loan hotkey.Loan) {
	call := loan.End()
	if call == nil {
		return
	}
	v := r.view()
	results := make([]limiter.Result, 1)
	if r.local.Has(call.Subject) {
		_, _ = r.local.Do(call, results)
	} else if to := r.locator.Decider(v, call); v.Reaches(to) {
		r.observe(cluster.ForwardReturned)
		sendOnce(v.Sessions[to], call, results)
	}
}
