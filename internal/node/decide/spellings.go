package decide

import (
	"context"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/murmurate/murmurate/internal/timing"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// A policy counts all spellings of a key under one; see policy.Set.CountedKey. Release 0.7 counts each by itself.
// This file finds the counts of other spellings when a key is used, and transfer.go moves them. [Spellings]
// says when there can be any.

// SetAddressBits sets the prefix lengths for an address that a check gives as its key.
func (e *Engine) SetAddressBits(bits policy.AddressBits) { e.addressBits.Store(&bits) }

// matchOptions returns the options of a check. If byFingerprint is set, its key may be a fingerprint.
func (e *Engine) matchOptions(byFingerprint bool) policy.MatchOptions {
	o := *e.options.Overrides.MatchOptions(byFingerprint)
	o.KeyAsWritten = e.options.Spellings.AsWritten()
	o.AddressBits = *e.addressBits.Load()
	return o
}

// dropKeys overwrites the keys that c holds.
func (c *check) dropKeys() {
	clear(c.applied)
	clear(c.keyMemory)
	c.keyMemory = c.keyMemory[:0]
}

// writtenKey returns the key that r gives to a policy which has a key of its own, or "".
func writtenKey(r *policy.Request) string {
	if r.Key == "" && r.Attributes == nil {
		return r.DefaultKey
	}
	return r.Key
}

// uniteSpellings moves the counts of other spellings to the keys of c, unless this node has done so already. A
// policy gets another spelling as its key if only that can decide the request.
func (e *Engine) uniteSpellings(ctx context.Context, c *check, r *policy.Request) {
	if c.op == limiter.Reset {
		return // it is made for each spelling
	}
	if r.ID != "" && e.repeatsAsWritten(ctx, c, r) {
		return
	}

	changed := false
	for i := range c.applied {
		a := &c.applied[i]
		if u, isDue := e.dueUnion(a, writtenKey(r), r.Attributes); isDue {
			decides := e.unite(ctx, e.policies(), &u, *e.addressBits.Load())
			if decides != a.Key {
				a.Key = decides
				a.FormerKey = "" // it must not take the decision from that spelling
			}
			changed = true
		}
	}
	if changed {
		e.findSubjects(c, r)
	}
}

// needsUnion reports whether uniteSpellings may make a call.
func (e *Engine) needsUnion(c *check, r *policy.Request) bool {
	for i := range c.applied {
		a := &c.applied[i]
		if _, isDue := e.dueUnion(a, writtenKey(r), r.Attributes); isDue || (r.ID != "" && e.mayRepeatAsWritten(a, r)) {
			return true
		}
	}
	return false
}

// union is a key whose other spellings may have counts.
type union struct {
	applied policy.Applied
	key     SpellingKey
	mark    SpellingMark
}

// dueUnion reports whether the node has yet to look at the other spellings of a's key. written and attributes are
// those of the request, and may be zero.
func (e *Engine) dueUnion(a *policy.Applied, written string, attributes policy.Attributes) (u union, isDue bool) {
	p := a.Plan.Policy()
	if len(p.Key) == 0 || a.Blocked || a.Exempt || a.Unlimited || !e.mayHaveSeparateCounts(p) {
		return u, false
	}
	u.key = SpellingKey{Policy: p.Name, Counted: a.Key, Written: written}
	if attributes != nil && strings.HasPrefix(a.Key, string(policy.KeyIP)+"=") {
		u.key.Address = attributes.Addr()
	}
	u.mark = e.options.Spellings.MarkOf(&u.key)
	if e.options.Spellings.IsUnited(u.mark) {
		return u, false
	}
	u.applied = policy.Applied{Plan: a.Plan, Key: a.Key, Cost: 1}
	return u, true
}

// mayHaveSeparateCounts reports whether anything that p has counted under other spellings can still be in force.
func (e *Engine) mayHaveSeparateCounts(p *policy.Policy) bool {
	age := e.options.Spellings.Age()
	longestBan := p.Cooldown.For
	if p.Cooldown.Then != nil {
		for _, length := range *p.Cooldown.Then {
			longestBan = max(longestBan, length)
		}
	}
	if age <= max(limiter.MaxPause, longestBan) {
		return true
	}
	return slices.ContainsFunc(p.Limits, func(l limiter.Limit) bool {
		// A sliding window also counts the previous period, and a bucket may take several to refill.
		periods := 2 + l.Burst/max(l.Count, 1)
		return l.Calendar == limiter.Lifetime || int64(age/max(l.Period, 1)) < periods
	})
}

// unite moves the counts of u's other spellings to its key, and returns the key that is to decide the request.
func (e *Engine) unite(ctx context.Context, set *policy.Set, u *union, bits policy.AddressBits) string {
	k := &u.key
	candidates := []string{k.Written}
	if k.Address != (netip.Addr{}) {
		candidates = append(candidates, k.Address.String())
	}

	decides := k.Counted
	complete := true
	for _, other := range set.OtherSpellings(k.Policy, k.Counted, bits, candidates...) {
		// The counts go where a check that gives this spelling is counted, which may still be its former key. They
		// must not go to both keys in turn, because a source offers each destination all that it has ever released.
		to := u.applied
		to.FormerKey = set.FormerKey(k.Policy, other, bits)
		if !e.resolveFormerKey(ctx, &to) {
			complete = false
			continue
		}
		if to.Key == other {
			continue
		}

		outcome := e.moveCounts(ctx, set, &to, other)
		complete = complete && outcome == movedAll
		switch {
		case outcome == staysAtSource:
			return other
		case outcome == notMoved && other == k.Written:
			decides = other // it may still have this caller's counts, and the counted key would admit them again
		}
	}
	if complete {
		e.options.Spellings.SetUnited(u.mark)
	}
	return decides
}

// mayRepeatAsWritten reports whether a's policy may have charged r's ID under the key as r writes it.
func (e *Engine) mayRepeatAsWritten(a *policy.Applied, r *policy.Request) bool {
	written := writtenKey(r)
	isRespelled := written != "" && a.Key != written && a.Key != string(policy.KeyGlobal) && !a.Exempt
	return isRespelled && e.options.Spellings.Age() <= timing.RepeatWindow+timing.ClockMargin
}

// repeatsAsWritten reports whether r repeats a check that was admitted while keys were counted as written. Only
// those counters know its ID, so it then gives c their keys.
func (e *Engine) repeatsAsWritten(ctx context.Context, c *check, r *policy.Request) bool {
	earlier := &check{action: action{op: limiter.Peek}, applied: slices.Clone(c.applied)}
	var respelled []*policy.Applied
	for i := range earlier.applied {
		if a := &earlier.applied[i]; e.mayRepeatAsWritten(a, r) {
			a.Key = writtenKey(r)
			a.FormerKey = ""
			respelled = append(respelled, a)
		}
	}
	if len(respelled) == 0 {
		return false
	}

	e.setCallID(earlier, r)
	knowsID := func(a *policy.Applied) bool {
		p := &part{applied: a, counts: true}
		p.setCall(earlier, r, e.counterSubject(r, a, false))
		e.stampCheck(p, new(policy.Request), nil)
		return isCounted(a) && e.send(ctx, time.Time{}, p) == nil && p.results[0].Repeated
	}
	if !slices.ContainsFunc(respelled, knowsID) {
		return false
	}
	copy(c.applied, earlier.applied)
	e.findSubjects(c, r)
	return true
}

// uniteLookups moves the counts of a target's spellings to one key. It returns the lookups that may still have counts,
// and those that it has left out.
func (e *Engine) uniteLookups(ctx context.Context, set *policy.Set, t *policy.Target, lookups []lookup) (current, former []lookup) {
	if len(lookups) < 2 || len(lookups[0].policy.Key) == 0 || policy.IsInline(t.Policy) {
		return lookups, nil
	}
	counted := &lookups[len(lookups)-1]
	if t.Attributes != nil {
		counted = &lookups[0]
	}
	key := counted.applied.Key

	var keeps func(l *lookup) bool
	switch {
	case e.options.Spellings.AsWritten():
		// As in release 0.7, the value alone has a counter of its own, which a target means only if it gives that.
		values := set.OtherSpellings(t.Policy, key, t.AddressBits)
		keeps = func(l *lookup) bool { return l.applied.Key == t.Key || !slices.Contains(values, l.applied.Key) }
	default:
		decides := key
		if e.options.Spellings.WereSeparate() {
			if u, isDue := e.dueUnion(&counted.applied, t.Key, t.Attributes); isDue {
				decides = e.unite(ctx, set, &u, t.AddressBits)
			}
		}
		formerKey := counted.applied.FormerKey
		if t.Attributes == nil {
			formerKey = set.FormerKey(t.Policy, t.Key, t.AddressBits)
			counted.request.FormerKey = formerKey
		}
		for i := range lookups {
			if l := &lookups[i]; l.applied.Key == formerKey && formerKey != decides {
				l.isFormerKey = true
				l.shown = false // a peek at the counted key goes there for as long as checks do
			}
		}
		keeps = func(l *lookup) bool {
			return l == counted || l.applied.Key == decides || l.isFormerKey || l.isAddress
		}
	}

	for i := range lookups {
		if l := &lookups[i]; keeps(l) {
			current = append(current, *l)
		} else {
			former = append(former, *l)
		}
	}
	return current, former
}
