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
	// lateBy is how long after its caller has given up a reply may still be on its way.
	lateBy = time.Second
	// drainsWithin is how long pending usage may take to be charged.
	drainsWithin = 10 * time.Second
)

// balance is a part of I4: if nodes were only slow, and none crashed and no connection
// broke, a counter is charged exactly what its callers saw admitted. It keeps an account
// of each counter that no time refills, and "await balance" compares them.
type balance struct {
	unconcerned
	run      *run
	accounts map[counted]*account
}

// account is what callers saw of one counter.
type account struct {
	policy   *policy.Policy
	admitted int64
	// intact is health.intact at the first call, or 0 if the count cannot be known.
	intact int
	open   int // calls in flight
}

// lasts reports whether what p has counted stays counted for the whole of a scenario.
func lasts(p *policy.Policy) bool {
	return p.Cooldown.For == 0 && !slices.ContainsFunc(p.Limits, func(l limiter.Limit) bool {
		return l.Align != limiter.AlignFirst || l.Period < 24*time.Hour
	})
}

// of returns the accounts that c concerns.
func (i *balance) of(c *call) (accounts []*account) {
	for _, p := range c.policies() {
		if c.op == limiter.Peek || !lasts(p) {
			continue
		}
		id := counted{c.via.options.Label, p.Name, c.request.Key}
		if i.accounts[id] == nil {
			i.accounts[id] = &account{policy: p, intact: i.run.health.intact}
		}
		accounts = append(accounts, i.accounts[id])
	}
	return accounts
}

func (i *balance) begun(c *call) {
	for _, a := range i.of(c) {
		a.open++
	}
}

func (i *balance) decided(c *call) error {
	for _, a := range i.of(c) {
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
func (i *balance) due() map[counted]account {
	due := make(map[counted]account)
	for id, a := range i.accounts {
		if a.intact != 0 && a.intact == i.run.health.intact && a.open == 0 {
			due[id] = *a
		}
	}
	return due
}

// awaitBalance waits until no usage is pending, and holds the counters against their
// accounts. It says how many it has compared.
type awaitBalance struct{}

func (awaitBalance) run(r *run) (answer, error) {
	r.mu.Lock()
	due, nodes := r.balance.due(), r.running()
	r.mu.Unlock()
	r.pass(lateBy)
	if err := r.await(drainsWithin, agreePoll, "no usage is pending", func() bool {
		return !slices.ContainsFunc(nodes, func(m *member) bool { return m.node.Status().PendingUsage > 0 })
	}); err != nil {
		return nil, err
	}
	charged := make(map[counted]policy.Decision)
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
	maps.DeleteFunc(due, func(id counted, a account) bool { return after[id] != a }) // in use meanwhile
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
