package httpapi

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// fakeOverrides keeps overrides by policy and key. The fingerprint of a key is
// its length.
type fakeOverrides struct {
	set *policy.Set
	err error // of every change

	mu    sync.Mutex
	known map[string]RuntimeOverride // by policy/fingerprint
}

func (f *fakeOverrides) id(policyName, key string) (string, limiter.Subject) {
	s, ok := limiter.ParseSubject(key)
	if !ok {
		s = limiter.Subject{Lo: uint64(len(key))}
	}
	return policyName + "/" + s.String(), s
}

func (f *fakeOverrides) SetOverride(policyName, key string, o policy.Override, expiresIn time.Duration) (RuntimeOverride, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.err != nil {
		return RuntimeOverride{}, f.err
	}
	id, s := f.id(policyName, key)
	set := RuntimeOverride{Policy: policyName, Subject: s, Override: o, Expires: expiresIn, Node: "n1"}
	if f.known == nil {
		f.known = make(map[string]RuntimeOverride)
	}
	f.known[id] = set
	return set, nil
}

func (f *fakeOverrides) Override(policyName, key string) (RuntimeOverride, bool, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	id, _ := f.id(policyName, key)
	o, ok := f.known[id]
	if _, err := f.set.Policy(policyName); !ok && err != nil {
		return o, false, err
	}
	return o, ok, nil
}

func (f *fakeOverrides) RemoveOverride(policyName, key string) (bool, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	id, _ := f.id(policyName, key)
	_, ok := f.known[id]
	if f.err == nil {
		delete(f.known, id)
	}
	return ok, f.err
}

func (f *fakeOverrides) ListOverrides(_ context.Context, wanted func(string) bool) []RuntimeOverride {
	f.mu.Lock()
	defer f.mu.Unlock()
	var all []RuntimeOverride
	for _, o := range f.known {
		if wanted(o.Policy) {
			all = append(all, o)
		}
	}
	slices.SortFunc(all, func(a, b RuntimeOverride) int {
		return cmp.Or(cmp.Compare(a.Policy, b.Policy), cmp.Compare(a.Subject.Lo, b.Subject.Lo))
	})
	return all
}

// targetKey stands for t among the keys of fakeOverrides.
func targetKey(t *policy.Target) string {
	switch {
	case t.Attributes != nil:
		return t.Attributes.IPKey()
	case t.Network.IsValid():
		return t.Network.String()
	}
	return t.Key
}

func (f *fakeOverrides) SetTargetOverride(t policy.Target, o policy.Override, expiresIn time.Duration) (RuntimeOverride, error) {
	set, err := f.SetOverride(t.Policy, targetKey(&t), o, expiresIn)
	if t.Network.IsValid() {
		set.Network = "ipv4/8"
	}
	return set, err
}

func (f *fakeOverrides) TargetOverride(t policy.Target) (RuntimeOverride, bool, error) {
	return f.Override(t.Policy, targetKey(&t))
}

func (*fakeOverrides) BaseOverride(policy.Target) (policy.Override, bool, error) {
	return policy.Override{}, false, nil
}

func (*fakeOverrides) RemoveOverrideLayer(policy.Target) (bool, error) { return false, nil }

func (f *fakeOverrides) RemoveTargetOverride(t policy.Target) (bool, error) {
	return f.RemoveOverride(t.Policy, targetKey(&t))
}

func (n *fakeNode) PeekTarget(ctx context.Context, t policy.Target) (policy.Counters, error) {
	peek := t.Request()
	peek.Peek = true
	d, err := n.Check(ctx, peek)
	return policy.Counters{Decision: d, Tier: t.Tier}, err
}

func (n *fakeNode) ResetTarget(ctx context.Context, t policy.Target) (policy.Counters, error) {
	d, err := n.Reset(ctx, t.Policy, targetKey(&t))
	return policy.Counters{Decision: d}, err
}

func (n *fakeNode) ResetPolicy(string) error { return n.err }

func (n *fakeNode) Purge(context.Context, limiter.Origin) (int, error) { return 0, n.err }
