package scenario

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

const (
	// lateBy is how long a reply may still be in flight after its caller has given up.
	lateBy = time.Second
	// drainsWithin is how long pending usage may take to be charged.
	drainsWithin = 10 * time.Second
)

// balance checks part of I4: if nodes were only slow, and none crashed and no connection broke,
// a counter is charged exactly what its callers saw admitted. It keeps an account for each
// counter that does not refill during a scenario, and "await balance" compares them.
type balance struct {
	noChecks
	run      *run
	accounts map[counterKey]*account
}

// account is what callers saw of one counter.
type account struct {
	policy   *policy.Policy
	admitted int64
	// intact is health.intact at the first call, or 0 if the count cannot be known.
	intact int
	open   int // calls in flight
}

// neverRefills reports whether p's counts last for a whole scenario.
func neverRefills(p *policy.Policy) bool {
	return p.Cooldown.For == 0 && !slices.ContainsFunc(p.Limits, func(l limiter.Limit) bool {
		return l.Align != limiter.AlignFirst || l.Period < 24*time.Hour
	})
}

// accountsOf returns the accounts that c affects, and creates missing ones.
func (i *balance) accountsOf(c *call) (accounts []*account) {
	for _, p := range c.policies() {
		if c.op == limiter.Peek || !neverRefills(p) {
			continue
		}
		id := counterKey{c.via.options.Label, p.Name, c.request.Key}
		if i.accounts[id] == nil {
			i.accounts[id] = &account{policy: p, intact: i.run.health.intact}
		}
		accounts = append(accounts, i.accounts[id])
	}
	return accounts
}

func (i *balance) beforeCall(c *call) {
	for _, a := range i.accountsOf(c) {
		a.open++
	}
}

func (i *balance) afterCall(c *call) error {
	for _, a := range i.accountsOf(c) {
		a.open--
		switch {
		case c.op == limiter.Reset, c.err != nil && a.policy.OnUnreachable == policy.Allow:
			a.intact = 0
		case c.decision.Allowed:
			a.admitted += c.cost()
		}
	}
	return nil
}

// due returns the accounts that must balance now. The caller holds run.mu.
func (i *balance) due() map[counterKey]account {
	due := make(map[counterKey]account)
	for id, a := range i.accounts {
		if a.intact != 0 && a.intact == i.run.health.intact && a.open == 0 {
			due[id] = *a
		}
	}
	return due
}

// awaitBalance waits until no usage is pending, and compares the counters with their accounts.
// It outputs how many it compared.
type awaitBalance struct{}

func (awaitBalance) run(r *run) (answer, error) {
	r.mu.Lock()
	due := r.balance.due()
	nodes := r.running()
	r.mu.Unlock()
	r.sleep(lateBy)
	if err := r.await(drainsWithin, agreePoll, "no usage is pending", func() bool {
		return !slices.ContainsFunc(nodes, func(m *member) bool { return m.node.Status().PendingUsage > 0 })
	}); err != nil {
		return nil, err
	}
	charged := make(map[counterKey]policy.Decision)
	for id := range due {
		m := nodes[slices.IndexFunc(nodes, func(m *member) bool { return m.options.Label == id.label })]
		r.mu.Lock()
		m.calls++
		r.mu.Unlock()
		d, err := m.node.Peek(context.Background(), id.policy, id.key)
		if err != nil {
			return nil, fmt.Errorf("cannot read %q, policy %s: %w", id.key, id.policy, err)
		}
		charged[id] = d
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	after := r.balance.due()
	maps.DeleteFunc(due, func(id counterKey, a account) bool { return after[id] != a }) // in use meanwhile
	for id, a := range due {
		for j, got := range charged[id].Limits {
			capacity := a.policy.Limits[j].Capacity()
			if used := capacity - got.Remaining; used != min(a.admitted, capacity) {
				r.fail(fmt.Errorf("I4: %q, policy %s, limit %d: %d charged for %d admitted, and no node crashed and no connection broke", id.key, id.policy, j+1, used, a.admitted))
			}
		}
	}
	var a answer
	a.add("counters", len(due))
	return a, nil
}
