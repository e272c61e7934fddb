package cluster

import (
	"context"
	"time"

	"github.com/murmurate/murmurate/internal/hotkey"
	"github.com/murmurate/murmurate/limiter"
)

// HotKeys says how a node spares owners the keys that it asks for again and again. The
// zero value does not.
type HotKeys struct {
	// Leases has it borrow from token buckets ([limiter.SourceLease]).
	Leases bool
	// Denials has it remember denials ([limiter.SourceDeniedCache]).
	Denials bool
}

func (h HotKeys) cache() *hotkey.Cache {
	if h == (HotKeys{}) {
		return nil
	}
	return hotkey.New(hotkey.Options{NoLeases: !h.Leases, NoDenials: !h.Denials})
}

// contested reports whether other nodes are short of a subject whose counters are here.
func (o *Owner) contested(subject limiter.Subject) bool {
	if o.hot == nil {
		return false
	}
	until := o.hot.Contested(subject)
	return until != 0 && o.clock.Now().Mono < until
}

// question is a call as the hot keys see it, asked at now.
func (v *View) question(now int64, call *limiter.Call, results []limiter.Result) hotkey.Question {
	return hotkey.Question{Call: call, Results: results, At: now, Members: len(v.Ring.Members()) + v.Clients}
}

// recall answers q from a lease or a remembered denial, and reports whether it has. That is
// for healthy sessions only: otherwise another may decide by now. If not, learn must follow.
func (r *Router) recall(q *hotkey.Question, healthy bool) bool {
	return r.owner.hot != nil && healthy && r.owner.hot.Answer(q)
}

// learn takes in, at now, what became of q.
func (r *Router) learn(q *hotkey.Question, now int64, err error) {
	if r.owner.hot == nil {
		return
	}
	if lease, granted := r.owner.hot.Learn(q, now, err == nil); granted {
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
	if r.owner.has(call.Subject) {
		_, _ = r.owner.Do(call, results)
	} else if to := r.decider(v, call.Subject); v.reaches(to) {
		r.observe(ForwardReturned)
		_ = v.sessions[to].Do(context.Background(), time.Now().Add(r.deadline), call, results)
	}
}
