package scenario

import (
	"cmp"
	"fmt"
	"strconv"
	"time"

	"github.com/murmurate/murmurate/policy"
)

type setSeed struct{ seed uint64 }

func parseSeed(in *args) step {
	text := in.argument("the seed")
	seed, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		in.errorf("the seed must be a number, got %q", text)
	}
	return &setSeed{seed}
}

func (*setSeed) setsUp() {}

func (s *setSeed) run(r *run) (answer, error) {
	r.cluster.Seed = s.seed
	return nil, nil
}

type setDeadline struct{ deadline time.Duration }

func parseDeadline(in *args) step {
	return &setDeadline{in.duration("the deadline", in.argument("the deadline"))}
}

func (*setDeadline) setsUp() {}

func (s *setDeadline) run(r *run) (answer, error) {
	r.cluster.Deadline = s.deadline
	return nil, nil
}

// useDisks gives every node a data directory.
type useDisks struct{}

func parseDisks(*args) step { return useDisks{} }

func (useDisks) setsUp() {}

func (useDisks) run(r *run) (answer, error) {
	r.cluster.Disks = true
	return nil, nil
}

// defaultEvictAfter is long enough that no scenario evicts a silent node by accident. Setting it
// also keeps a minority to its shares for as long as a cut lasts.
const defaultEvictAfter = 24 * time.Hour

// addPolicy adds a policy with one limit, or adds a limit to an earlier policy with the same
// name.
type addPolicy struct{ policy policy.Policy }

func parsePolicy(in *args) step {
	durable := in.flag("durable")
	p := policy.Policy{Name: in.argument("the name")}
	p.Match = selectedBy(p.Name)
	spec := policy.LimitSpec{
		Algorithm: in.argument("the algorithm"),
		Rate:      in.argument("the rate"),
		Align:     in.option("align", ""),
		Name:      in.option("name", ""),
	}
	if text := in.option("burst", ""); text != "" {
		burst, err := strconv.ParseInt(text, 10, 64)
		if err != nil {
			in.errorf("burst must be a number, got %q", text)
		}
		spec.Burst = &burst
	}
	if text := in.option("cooldown", ""); text != "" {
		p.Cooldown.For = in.duration("cooldown", text)
	}
	var ok bool
	cut := in.option("on_cut", policy.Available.String())
	p.OnCut, ok = policy.ParseCut(cut)
	if !ok {
		in.errorf("on_cut must be available or conserve, got %q", cut)
	}
	mode := in.option("on_unreachable", policy.Local.String())
	p.OnUnreachable, ok = policy.ParseUnreachable(mode)
	if !ok {
		in.errorf("on_unreachable must be local, share, allow or deny, got %q", mode)
	}
	if in.err == nil {
		l, err := spec.Limit()
		if err != nil {
			in.errorf("%w", err)
		}
		l.Durable = durable
		p.Limits = append(p.Limits, l)
	}
	if in.err == nil {
		if err := p.Validate(); err != nil {
			in.errorf("%w", err)
		}
	}
	return &addPolicy{p}
}

func (*addPolicy) setsUp() {}

func (s *addPolicy) run(r *run) (answer, error) {
	r.cluster.Disks = r.cluster.Disks || s.policy.Limits[0].Durable
	for i := range r.policies {
		p := &r.policies[i]
		if p.Name != s.policy.Name {
			continue
		}
		if p.OnUnreachable != s.policy.OnUnreachable {
			return nil, fmt.Errorf("policy %s has another on_unreachable above", p.Name)
		}
		if p.Cooldown != s.policy.Cooldown {
			return nil, fmt.Errorf("policy %s has another cooldown above", p.Name)
		}
		p.Limits = append(p.Limits, s.policy.Limits...)
		for j := range p.Limits { // several limits need names
			p.Limits[j].Name = cmp.Or(p.Limits[j].Name, fmt.Sprint("limit", j+1))
		}
		return nil, p.Validate()
	}
	r.policies = append(r.policies, s.policy)
	return nil, nil
}
