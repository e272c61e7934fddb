package node

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/internal/base/plaintext"
	"github.com/murmurate/murmurate/internal/node/decide"
	"github.com/murmurate/murmurate/internal/node/denials"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// whyPeekTimeout bounds all peeks of one report together, since each may wait for a hung owner.
const whyPeekTimeout = 2 * time.Second

// Why implements murmurate.Node.Why.
func (n *Node) Why(ctx context.Context, t policy.Target) (policy.KeyReport, error) {
	if err := n.speaksForCluster(); err != nil {
		return policy.KeyReport{}, err
	}
	meant := t
	meant.Key = plaintext.PastedKey(t.Key)
	report, err := n.reportOn(ctx, meant)
	if err != nil || meant.Key == t.Key || hasOwnFindings(&report) {
		return report, err
	}

	// An application that splits X-Forwarded-For at its commas really has keys that begin with a space.
	if literal, err := n.reportOn(ctx, t); err == nil && hasOwnFindings(&literal) {
		return literal, nil
	}
	return report, nil
}

func hasOwnFindings(report *policy.KeyReport) bool {
	return slices.ContainsFunc(report.Policies, func(s policy.KeyStatus) bool { return !s.Shared && hasFindings(&s) })
}

// reportOn is Why for a target as it is written.
func (n *Node) reportOn(ctx context.Context, t policy.Target) (policy.KeyReport, error) {
	keys, unsearched, err := n.keysToReport(ctx, t)
	if err != nil {
		return policy.KeyReport{}, err
	}
	var spellings []denials.Key
	for i := range keys {
		spellings = append(spellings, keys[i].spellings...)
	}
	history := denials.Gather(ctx, n.calls, spellings)
	if fingerprint, is := limiter.ParseSubject(t.Key); is && t.Policy == "" {
		keys = narrowToFingerprint(keys, fingerprint, history)
	}

	peeking, cancel := context.WithTimeout(ctx, whyPeekTimeout)
	defer cancel()
	statuses := make([]policy.KeyStatus, len(keys))
	var unread atomic.Int64
	decide.InParallel(len(keys), func(i int) {
		statuses[i] = n.statusOf(peeking, &keys[i], history)
		c := statuses[i].Counters
		fromOwner := c != nil && c.Decision.Source != limiter.SourceShare
		if !fromOwner && !keys[i].unlisted {
			unread.Add(1)
		}
	})

	var skipped []policy.SkippedPolicy
	if t.Policy == "" {
		statuses = slices.DeleteFunc(statuses, func(s policy.KeyStatus) bool { return !hasFindings(&s) })
		skipped = skippedPolicies(n.known.Latest().Within(t.Scope), t, statuses) // keysToReport has just gathered them
	}
	slices.SortFunc(statuses, func(a, b policy.KeyStatus) int {
		return cmp.Or(cmp.Compare(urgency(&b), urgency(&a)), cmp.Compare(a.Policy, b.Policy))
	})
	return policy.KeyReport{
		Policies: statuses, HistorySince: history.Since, Missing: history.Missing, Unread: int(unread.Load()),
		Unsearched: unsearched, Skipped: skipped,
	}, ctx.Err()
}

// keysToReport validates t, and resolves it in the policies to search. It also returns policy.KeyReport.Unsearched.
func (n *Node) keysToReport(ctx context.Context, t policy.Target) ([]policyKey, []policy.MissingMember, error) {
	if t.Network.IsValid() || t.Tier != "" || t.Counts != nil {
		return nil, nil, &policy.InputError{Field: "target", Detail: "cannot have a network, a tier or counts: give a key or attributes"}
	}
	if t.Policy != "" {
		k, err := n.keyInNamedPolicy(ctx, t)
		if err != nil || policy.IsInline(t.Policy) || n.configures(t.Policy) {
			return []policyKey{k}, nil, err
		}
		_, unsearched := n.known.Find(ctx) // they may have another policy of this name
		return []policyKey{k}, unsearched, nil
	}
	// The search skips the policies that reject t. This one rejects only what all would.
	if _, err := n.keyInInline(&policy.Inline{Name: policy.InlinePrefix + policy.InlineName}, t); err != nil {
		return nil, nil, err
	}
	keys, unsearched := n.keyInAllPolicies(ctx, t)
	return keys, unsearched, nil
}

// narrowToFingerprint leaves out the policies to which a fingerprint is known not to belong. A peek
// cannot tell, because it finds the counter through any policy that has a limit of the same name and kind.
func narrowToFingerprint(keys []policyKey, fingerprint limiter.Subject, history *denials.Report) []policyKey {
	keys = slices.DeleteFunc(keys, func(k policyKey) bool { return k.spellings[0].Fingerprint != fingerprint })
	denied := slices.IndexFunc(keys, func(k policyKey) bool { return history.Has(k.spellings[0]) })
	if denied < 0 {
		return keys
	}
	name := keys[denied].spellings[0].Policy
	return slices.DeleteFunc(keys, func(k policyKey) bool { return k.spellings[0].Policy != name })
}

func (n *Node) statusOf(ctx context.Context, k *policyKey, history *denials.Report) policy.KeyStatus {
	s := policy.KeyStatus{Policy: k.target.Policy, Shared: k.shared, Denials: history.Of(k.spellings)}
	for _, r := range n.index.Applicable(s.Policy, k.fingerprints(), k.address) {
		s.Overrides = append(s.Overrides, runtimeOverride(r, nil))
	}
	if !policy.IsInline(s.Policy) {
		if o, found := n.engine.ConfiguredOverride(k.target); found {
			s.Configured = &o
		}
	}
	if !k.unlisted {
		n.judge(ctx, k, &s, history.LastCall(k.spellings))
	}
	s.Fingerprint = n.fingerprintInUse(ctx, k, &s, history)
	return s
}

// doubtUnseenBlock withdraws the verdict of s if a network's block may have caused its latest denial.
// A key does not show its address, so the peek has not applied that block.
func (n *Node) doubtUnseenBlock(k *policyKey, s *policy.KeyStatus) {
	const address = "attributes.ip"
	wasBlocked := len(s.Denials) > 0 && s.Denials[0].Reason == denials.Blocked.String()
	hasOwnOverride := len(s.Overrides) > 0 || s.Configured != nil
	coversAddress := k.address.IsValid() || slices.Contains(s.Counters.DependsOn, address)
	if !wasBlocked || hasOwnOverride || coversAddress {
		return
	}
	if k.set.LimitSummary(s.Policy).BlocksNetwork || n.index.BlocksNetwork(s.Policy) {
		s.Counters.DependsOn = append(s.Counters.DependsOn, address)
	}
}

// judge sets the counters, the denied call and the remedies of s, unless the counters cannot be read.
// s has its denials and overrides.
func (n *Node) judge(ctx context.Context, k *policyKey, s *policy.KeyStatus, recorded *denials.Call) {
	options := *n.index.MatchOptions(true)
	asked, isDescribed := k.describedTrial()
	again := asked.withCostsOf(recorded)
	if !isDescribed {
		asked = again
	}
	s.Counters = n.peekAt(ctx, &asked, options)
	if s.Counters != nil && recorded != nil && slices.Contains(s.Counters.DependsOn, "tier") {
		asked.assumed.Tier = cmp.Or(recorded.Tier, policy.NoTier)
		again.assumed.Tier = asked.assumed.Tier
		s.Counters = n.peekAt(ctx, &asked, options)
		s.TierOfDenial = s.Counters != nil
	}
	if s.Counters == nil {
		return
	}
	n.doubtUnseenBlock(k, s)

	p, _ := k.set.Policy(s.Policy) // keyIn has found it
	e := evidence{policy: p, history: s.Denials, now: time.Now(), costs: asked.costs}
	c := s.Counters
	if i := slices.IndexFunc(s.Overrides, isOwnBlock); i >= 0 && c.Decision.Denied() {
		// A block hides the counters, which may deny the key too.
		options = n.index.MatchOptionsWithout(s.Policy, k.fingerprints(), s.Overrides[i].Override.Layer)
		c = n.peekAt(ctx, &asked, options)
		if c == nil {
			return
		}
		e.blocked = true
	}

	if recorded != nil {
		repeated := c
		if isDescribed || len(c.DependsOn) > 0 {
			again = again.withLimitsOf(recorded, c.DependsOn)
			repeated = n.peekAt(ctx, &again, options)
		}
		if repeated == nil {
			return
		}
		s.DeniedCall = again.deniedCall(recorded, repeated)
		if !isDescribed {
			c = repeated
		}
	}

	if !p.Shadow {
		s.Remedies = remediesFor(p, k.set.LimitSummary(s.Policy).Forms, c, e.obstacles(c))
	}
	if hasOldMember := n.spellings.AsWritten(); hasOldMember {
		for i := range s.Remedies {
			s.Remedies[i].Add = "" // release 0.7 ignores such a raise, and would go on denying the key
		}
	}
}

func isOwnBlock(o policy.RuntimeOverride) bool { return o.Override.Blocked && o.Network == "" }

// peekAt returns what t would meet, or nil unless an owner or a share has read the counters.
func (n *Node) peekAt(ctx context.Context, t *trial, options policy.MatchOptions) *policy.Counters {
	c, err := n.engine.PeekWith(ctx, t.set, &t.key.target, options, t.assumed)
	source := c.Decision.Source
	if errors.Is(err, policy.ErrInput) || source == limiter.SourceFailOpen || source == limiter.SourceFailClosed {
		return nil
	}
	return &c
}

// fingerprintInUse returns that of the spelling with denials, or else with counters, or else the usual one.
func (n *Node) fingerprintInUse(ctx context.Context, k *policyKey, s *policy.KeyStatus, history *denials.Report) limiter.Subject {
	if i := slices.IndexFunc(k.spellings, history.Has); i >= 0 {
		return k.spellings[i].Fingerprint
	}
	all := k.fingerprints()
	if len(all) > 1 && isCounted(s) {
		for _, fingerprint := range all {
			c, err := n.engine.PeekIn(ctx, k.set, &policy.Target{Policy: s.Policy, Key: fingerprint.String()})
			if err == nil && !c.NotFound {
				return fingerprint
			}
		}
	}
	if k.target.Attributes == nil {
		slices.Reverse(all) // the normalized form of a key is the last
	}
	return cmp.Or(all...)
}

// isCounted reports whether the key has usage, a ban or a pause.
func isCounted(s *policy.KeyStatus) bool {
	c := s.Counters
	if c == nil {
		return false
	}
	if c.Decision.Source == limiter.SourceShare { // only an owner sets NotFound
		return slices.ContainsFunc(c.Decision.Limits, func(l policy.LimitResult) bool { return l.ResetAfter > 0 })
	}
	return !c.NotFound
}

func hasFindings(s *policy.KeyStatus) bool {
	refused := s.Counters != nil && s.Counters.Decision.Cause == limiter.CauseOwnerFull
	return isCounted(s) || refused || len(s.Overrides) > 0 || s.Configured != nil || len(s.Denials) > 0
}

// urgency is highest for a policy that denies the key now, and next for one that has denied it.
func urgency(s *policy.KeyStatus) int {
	if s.Counters != nil && !s.Counters.Decision.Allowed {
		return 2
	}
	return min(len(s.Denials), 1)
}
