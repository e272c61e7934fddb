package scenario

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// target holds the arguments that all call commands share.
type target struct {
	key, policy string
	cost        int64
	via         via
}

func parseTarget(in *args, withCost bool) target {
	t := target{key: in.argument("the key"), policy: in.option("policy", ""), via: in.via()}
	if withCost {
		t.cost = int64(in.number("cost", 1, 1))
	}
	return t
}

func (t *target) request(r *run) policy.Request {
	return policy.Request{Key: r.key(t.key), Cost: t.cost}
}

// single is one call: take, peek or reset.
type single struct {
	target
	op limiter.Op
}

func parsePeek(in *args) step { return &single{parseTarget(in, true), limiter.Peek} }

func parseReset(in *args) step { return &single{parseTarget(in, false), limiter.Reset} }

func (s *single) run(r *run) (answer, error) {
	p, nodes, err := r.resolve(s.policy, s.via)
	if err != nil {
		return nil, err
	}
	return answerOf(r.callVia(nodes[0], s.op, p, s.request(r))), nil
}

// answerOf formats the outcome of a single call.
func answerOf(c *call) answer {
	var a answer
	d := &c.decision
	switch {
	case errors.Is(c.err, policy.ErrInput):
		a.word("refused")
		a.add("error", c.err)
		return a
	case d.Allowed:
		a.word("allowed")
	default:
		a.word("denied")
	}
	a.add("remaining", d.Remaining)
	a.add("source", d.Source)
	a.add("retry", formatRetry(d.RetryAfter))
	a.add("reset", d.ResetAfter)
	if d.Delay > 0 {
		a.add("delay", d.Delay)
	}
	if by := d.DeniedBy(); len(by) > 0 && len(d.Limits) > 1 {
		a.add("by", strings.Join(by, ","))
	}
	switch {
	case errors.Is(c.err, cluster.ErrUnreachable):
		a.add("error", "unreachable")
	case c.err != nil:
		a.add("error", c.err)
	}
	return a
}

// formatRetry formats a duration that may be limiter.Never.
func formatRetry(d time.Duration) string {
	if d == limiter.Never {
		return "never"
	}
	return d.String()
}

// take makes checks, one or many.
type take struct {
	single
	times    int
	parallel bool
}

func parseTake(in *args) step {
	t := &take{single: single{op: limiter.Take}, times: in.number("times", 1, 1), parallel: in.flag("parallel")}
	t.target = parseTarget(in, true)
	return t
}

func (t *take) run(r *run) (answer, error) {
	if t.times == 1 {
		return t.single.run(r)
	}
	p, nodes, err := r.resolve(t.policy, t.via)
	if err != nil {
		return nil, err
	}
	tally := newTally()
	var calls sync.WaitGroup
	for i := range t.times {
		calls.Go(func() { tally.add(r.callVia(nodes[i%len(nodes)], limiter.Take, p, t.request(r))) })
		if !t.parallel {
			calls.Wait()
		}
	}
	calls.Wait()
	return tally.answer(), nil
}

// same peeks at one key through every node at once. It outputs the common answer, or each node's
// if they differ.
type same struct{ target }

func parseSame(in *args) step {
	return &same{target{key: in.argument("the key"), policy: in.option("policy", ""), via: via{all: true}}}
}

func (s *same) run(r *run) (answer, error) {
	p, nodes, err := r.resolve(s.policy, s.via)
	if err != nil {
		return nil, err
	}
	calls := make([]*call, len(nodes))
	var asking sync.WaitGroup
	for i, m := range nodes {
		asking.Go(func() { calls[i] = r.callVia(m, limiter.Peek, p, s.request(r)) })
	}
	asking.Wait()
	said := make([]string, len(nodes))
	var each answer
	equal := true
	for i, c := range calls {
		said[i] = answerOf(c).String()
		each.add(nodes[i].name, said[i])
		equal = equal && said[i] == said[0]
	}
	if equal {
		return answerOf(calls[0]), nil
	}
	return append(answer{{name: "different"}}, each...), nil
}

// batch has one node decide many keys in one CheckAll.
type batch struct {
	target
	keys, bytes int
}

func parseBatch(in *args) step {
	b := &batch{keys: in.number("keys", 0, 1), bytes: in.number("bytes", 0, 0)}
	b.target = parseTarget(in, true)
	return b
}

func (b *batch) run(r *run) (answer, error) {
	p, nodes, err := r.resolve(b.policy, b.via)
	if err != nil {
		return nil, err
	}
	requests := make([]policy.Request, b.keys)
	for i := range requests {
		key := fmt.Sprint(b.key, i)
		requests[i] = policy.Request{Policy: p.Name, Cost: b.cost, Key: key + strings.Repeat("x", max(0, b.bytes-len(key)))}
	}
	r.mu.Lock()
	nodes[0].calls += len(requests)
	r.mu.Unlock()
	var a answer
	admitted := 0
	denied := 0
	errs := 0
	refused := 0
	var why error
	for _, o := range nodes[0].node.CheckAll(context.Background(), requests) {
		switch {
		case errors.Is(o.Err, policy.ErrInput):
			refused++
			why = o.Err
			continue
		case o.Err != nil:
			errs++
		}
		if o.Decision.Allowed {
			admitted++
		} else {
			denied++
		}
	}
	a.add("admitted", admitted)
	a.add("denied", denied)
	a.add("errors", errs)
	a.add("refused", refused)
	if why != nil {
		a.add("error", why)
	}
	return a, nil
}
