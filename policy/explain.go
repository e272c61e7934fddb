package policy

// Explanation says why one policy applies to a request, or why not.
type Explanation struct {
	// Policy is the policy's name.
	Policy string
	// NoMatch describes the first condition that does not hold, without quoting the
	// request. It is empty if the policy matches.
	NoMatch string
	// KeyFrom names what each part of the key was taken from, such as
	// "header:X-Api-Key". Empty if the key was given with the check.
	KeyFrom []string
	// Rule is the exemption, override or unlimited tier that decided, such as "exempt[0]" or
	// "overrides[2]", or "override" for one that was set at run time.
	Rule string
	// Applied is what [Set.Match] would return. It is zero if NoMatch is set, unless the
	// policy's cooldown covers the request. It is not valid if Err is set.
	Applied Applied
	// Err is the error that [Set.Match] would return.
	Err error
}

// Explain reports for every policy, in configured order, whether and how it applies to a
// request. It bypasses the index, so it is meant for diagnosis and not for every check.
func (s *Set) Explain(a Attributes, o MatchOptions) []Explanation {
	v := newView(a)
	all := make([]Explanation, len(s.rules))
	for i, r := range s.rules {
		all[i] = r.explain(&v, &o)
	}
	return all
}

// explain reports whether and how this policy applies to v.
func (r *rules) explain(v *view, o *MatchOptions) Explanation {
	e := Explanation{Policy: r.policy().Name, NoMatch: r.match.mismatch(v)}
	if e.NoMatch != "" {
		if r.covers != nil {
			e.Applied, _ = r.applyCovered(v, o)
		}
		return e
	}
	e.Err = o.validate()
	if e.Err != nil {
		return e
	}
	if i := r.findExemption(v); i >= 0 {
		e.Rule = indexed("exempt", i)
	}
	if e.Rule == "" && (o.Key == "" || r.key.isGlobal()) {
		for _, entry := range r.key {
			taken, _, _ := entry.firstValue(v)
			e.KeyFrom = append(e.KeyFrom, taken.String())
		}
	}
	e.Err = r.apply(&e.Applied, v, o)
	if e.Err != nil {
		e.Applied = Applied{}
		return e
	}
	if e.Applied.Exempt {
		return e
	}
	if found := r.findOverrides(nil, o, &e.Applied, v.address()); len(found) > 0 {
		e.Rule = found[0].rule
	} else if e.Applied.Blocked {
		e.Rule = "the override of one of the request's differing values"
	} else if e.Applied.Unlimited {
		e.Rule = indexed("tiers.sets", r.tiers[e.Applied.Tier]-1)
	}
	return e
}
