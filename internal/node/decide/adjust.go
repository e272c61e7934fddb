package decide

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// adjustmentNamespace separates the IDs of adjustments from those of checks. No policy can have this name.
const adjustmentNamespace = "\x00adjustment"

var errAdjustmentIDReused = &policy.InputError{
	Field:  "id",
	Detail: "was used in the last day for an adjustment of this key with another cost: repeat that adjustment unchanged, or use a new id",
}

// Adjust implements murmurate.Node.Adjust.
func (e *Engine) Adjust(ctx context.Context, a *policy.Adjustment) (policy.Decision, error) {
	lookups, err := e.lookups(e.policies(), &a.Target)
	if err != nil {
		return policy.Decision{}, err
	}

	// Invalid costs are refused before any owner is asked.
	if _, err := e.policies().AdjustmentCosts(a, nil); err != nil {
		return policy.Decision{}, err
	}
	if len(lookups) == 0 { // the request is exempt
		return emptyCounters(e.policies(), &a.Target, false).Decision, nil
	}

	target, err := e.findAdjusted(ctx, a, lookups)
	if err != nil {
		return policy.Decision{}, explainAdjustment(a, err)
	}

	// Nothing is added for an unlimited key. But it may have usage to subtract from the time when it was
	// limited, or this may repeat an adjustment from that time.
	if target.applied.Unlimited && !a.Subtracts() && !target.repeated {
		return emptyCounters(e.policies(), &a.Target, false).Decision, nil
	}

	change, err := e.changeOf(a, target)
	if err != nil {
		return policy.Decision{}, err
	}

	p := e.adjustmentPart(a, &target.lookup, target.limits, change)
	err = e.send(ctx, time.Time{}, p)
	e.publish(&p.call, p.applied.Plan.Policy(), e.eventClient(p), p.results, err)
	if err != nil {
		return policy.Decision{}, explainAdjustment(a, err)
	}

	if !p.results[0].Allowed {
		// Limits never deny an adjustment, so a denial means that its ID belongs to another one.
		return policy.Decision{}, errAdjustmentIDReused
	}
	e.tellShare(p)
	d := p.applied.Plan.Decide(0, p.results)
	d.Cost = target.appliedUnits(p, d.Closest())
	setAmounts(&d, p.results, func(i int) int64 { return target.appliedUnits(p, i) })
	return d, nil
}

// appliedUnits returns what the adjustment p has added to its limit i, or to that limit's cascade. A
// subtraction that leaves no usage has taken only as much as the survey found.
func (form *adjusted) appliedUnits(p *part, i int) int64 {
	units := p.stamp.Adjustment.Units[i]
	if units >= 0 || p.results[i].Repeated || !p.call.Charges[i].Limit.Algorithm.Windowed() {
		return units
	}

	limits := limiter.SpillCascade{i}
	for _, cascade := range p.call.SpillCascades() {
		if slices.Contains(cascade, i) {
			limits = cascade
		}
	}
	var before int64
	for _, j := range limits {
		if usedOf(p.call.Charges[j].Limit, &p.results[j]) > 0 {
			return units
		}
		before += form.used[p.call.Charges[j].Tag]
	}
	return max(units, -before)
}

// usedOf returns the usage that a result of a quota or a fixed window shows.
func usedOf(l *limiter.Limit, r *limiter.Result) int64 { return l.Count - r.Remaining + r.Excess }

// changeOf returns what a adds to each limit of target. If a gives separate costs for a limit and the one
// that it spills to, changeOf removes that link from target.limits. The error is a policy.ErrInput.
func (e *Engine) changeOf(a *policy.Adjustment, target *adjusted) (*limiter.Adjustment, error) {
	costs, err := e.policies().AdjustmentCosts(a, target.limits)
	if err != nil {
		return nil, err
	}
	change := &limiter.Adjustment{Digest: digestOf(a), Guessed: target.guessed}
	for i, cost := range costs {
		if target.applied.Unlimited {
			cost.Units = min(cost.Units, 0) // such a key is not counted, but may have earlier usage
		}
		change.Units = append(change.Units, cost.Units)

		l := &target.limits[i]
		to := slices.IndexFunc(target.limits, func(other limiter.Limit) bool { return other.Name == l.SpillTo })
		countIsGuessed := target.guessed&(1<<i) != 0
		switch {
		case to < 0:
			// The limit does not spill.
		case costs[to].Name != "" && costs[to].Name != cost.Name:
			l.SpillTo = ""
		case cost.Units > 0 && countIsGuessed && !target.repeated:
			// The count determines how much spills over, so a wrong guess would charge the wrong limit.
			return nil, &policy.InputError{Field: "tier", Detail: fmt.Sprintf(
				"is required: limit %q spills to %q, and no check has shown this key's allowance yet; give its tier (%q for none), or the attributes of its requests",
				l.Name, l.SpillTo, policy.NoTier)}
		}
	}
	return change, nil
}

// adjustmentPart returns the call that applies change to the given limits of l's key.
func (e *Engine) adjustmentPart(a *policy.Adjustment, l *lookup, limits []limiter.Limit, change *limiter.Adjustment) *part {
	inForce := *l.applied.Plan.Policy()
	inForce.Limits = limits
	inForce.Cooldown = policy.Cooldown{} // it would hide the usage in the results
	applied := &policy.Applied{Plan: policy.NewPlan(&inForce), Key: l.applied.Key}

	p := newPart(limiter.Adjust, applied, e.counterSubject(&l.request, applied, true))
	p.fingerprint = e.fingerprint(applied, true)
	if _, isFingerprint := limiter.ParseSubject(applied.Key); isFingerprint {
		applied.Key = "" // it must not be stored or reported as the key's text
	}

	for i := range p.call.Charges {
		p.call.Charges[i].Cost = 0 // the units travel in the stamp, because they can be negative
	}
	if a.ID != "" {
		p.call.ID = limiter.CallID(e.options.Identity.Subject(adjustmentNamespace, a.ID))
	}

	e.stampCheck(p, &l.request, nil)
	p.stamp.Adjustment = change
	return p
}

// digestOf returns a hash of a's costs that is the same on all nodes and in all releases.
func digestOf(a *policy.Adjustment) uint64 {
	b := binary.AppendVarint(nil, a.Cost)
	for _, name := range slices.Sorted(maps.Keys(a.Costs)) {
		b = binary.AppendUvarint(b, uint64(len(name)))
		b = append(b, name...)
		b = binary.AppendVarint(b, a.Costs[name])
	}
	return xxhash.Sum64(b)
}

// explainAdjustment adds to the error of an adjustment what the caller can do.
func explainAdjustment(a *policy.Adjustment, err error) error {
	switch {
	case errors.Is(err, policy.ErrInput):
		return err
	case !errors.Is(err, limiter.ErrMaybeApplied):
		return fmt.Errorf("%w; this attempt changed no count", err)
	case a.ID != "":
		return fmt.Errorf("%w; repeat the adjustment with the same id, and it counts once", err)
	default:
		return fmt.Errorf("%w; look at the usage before you repeat the adjustment, or give adjustments an id", err)
	}
}
