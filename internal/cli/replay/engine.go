package replay

import (
	"errors"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/route"
	"github.com/murmurate/murmurate/internal/node/identitykey"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

const (
	// maxCounters is the highest limiter.max_keys. Tables grow on demand, so this costs nothing.
	maxCounters = 1_000_000_000
	// The table is swept after every sweepEvery charges, by sweepSlots slots. Looking at four
	// slots for each counter that can be added keeps expired counters a fraction of the table.
	sweepEvery = 4096
	sweepSlots = 4 * sweepEvery
)

// identity is that of a node without a secret. A fixed key makes results repeatable.
var identity = func() cluster.Identity {
	key, _ := identitykey.Resolve("", "") // only a given key can be invalid
	id, _ := cluster.NewIdentity(key.Fingerprints)
	return id
}()

var errFull = errors.New("the log needs more counters than a table can hold: replay a shorter period")

// engine decides requests as one node does. It mirrors decide.Engine and
// route.Router.DoAll, which need a running node; TestMatchesNode compares the two.
type engine struct {
	table   *limiter.Table
	unswept int    // charges since the last sweep
	leases  uint64 // leases made so far

	// These are reused for every request.
	parts            []part
	enforced, shadow []*part
}

// part is one policy's share in deciding a request.
type part struct {
	*match
	decision policy.Decision

	op      limiter.Op // that charges the call
	call    limiter.Call
	results []limiter.Result
	slots   []limiter.Limit // see holdFor
}

// newEngine returns an engine whose table fails when it is full. One that forgets would falsify the report.
func newEngine(counters int) *engine {
	return &engine{table: limiter.NewTable(limiter.TableOptions{MaxKeys: counters})}
}

// prefetch has the processor fetch the counters that m will be charged to.
func (e *engine) prefetch(m *match) {
	if m.Plan == nil {
		return
	}
	var room [4]limiter.Charge
	for _, c := range m.Plan.Charges(room[:0], 0) {
		e.table.Prefetch(m.subject, c.Tag)
	}
}

// decide returns each policy's decision on a request that stays in flight for duration.
// They are valid until the next call. A cooldown that only covers the request has a part if it denies.
func (e *engine) decide(now limiter.Instant, matches []match, duration time.Duration) (parts []part, admitted bool, err error) {
	for len(e.parts) < len(matches) {
		e.parts = append(e.parts, part{})
	}
	parts = e.parts[:0]
	admitted = true
	e.enforced = e.enforced[:0]
	e.shadow = e.shadow[:0]
	for i := range matches {
		parts = parts[:len(parts)+1]
		p := &parts[len(parts)-1]
		p.match = &matches[i]
		if p.Exempt || p.Unlimited || p.Blocked {
			p.decision, _ = p.Uncounted()
			admitted = admitted && p.decision.Allowed
			continue
		}
		e.prepare(p, duration)
		switch {
		case p.CooldownOnly:
			if err := e.ask(now, p, false); err != nil {
				return nil, false, err
			}
			admitted = admitted && p.decision.Allowed
			if !p.decision.Denied() {
				parts = parts[:len(parts)-1]
			}
		case p.Plan.Policy().Shadow:
			e.shadow = append(e.shadow, p)
		default:
			e.enforced = append(e.enforced, p)
		}
	}
	if admitted {
		admitted, err = e.chargeAll(now, e.enforced)
	} else {
		err = e.askEach(now, e.enforced, false)
	}
	if err == nil {
		err = e.askEach(now, e.shadow, admitted)
	}
	if e.unswept >= sweepEvery {
		e.table.Sweep(now, sweepSlots)
		e.unswept = 0
	}
	return parts, admitted, err
}

func (e *engine) prepare(p *part, duration time.Duration) {
	p.op = limiter.Take
	p.call = limiter.Call{Subject: p.subject, Charges: p.Charges(p.call.Charges[:0])}
	n := len(p.call.Charges)
	p.results = slices.Grow(p.results[:0], n)[:n]
	e.unswept += n
	if duration > 0 && p.Plan.Concurrency() && !p.CooldownOnly {
		e.leases++
		p.holdFor(limiter.LeaseID{Lo: e.leases}, duration)
	}
}

// holdFor makes p occupy its concurrency slots for duration. A real holder renews its lease
// until it is done. The same follows from lifting the limit's ttl, which is not part of a
// counter's identity, and letting the lease lapse.
func (p *part) holdFor(lease limiter.LeaseID, duration time.Duration) {
	p.op = limiter.Acquire
	p.call.Lease = lease
	p.call.TTL = min(duration, limiter.MaxTTL)
	p.slots = slices.Grow(p.slots[:0], len(p.call.Charges))[:len(p.call.Charges)]
	for i := range p.call.Charges {
		if c := &p.call.Charges[i]; c.Limit.Algorithm == limiter.Concurrency {
			p.slots[i] = *c.Limit
			p.slots[i].Period = limiter.MaxTTL
			c.Limit = &p.slots[i]
		}
	}
}

// chargeAll charges all parts or none. The order is a node's, because only the first policy
// that denies starts a cooldown. A node holds units where this peeks: here, nothing can
// happen between the peek and the charge.
func (e *engine) chargeAll(now limiter.Instant, parts []*part) (admitted bool, err error) {
	slices.SortFunc(parts, func(a, b *part) int { return route.CompareCalls(&a.call, &b.call) })
	for i, p := range parts {
		last := i == len(parts)-1
		if err := e.ask(now, p, last); err != nil {
			return false, err
		}
		switch {
		case p.decision.Allowed && last:
			return true, e.askEach(now, parts[:i], true)
		case last:
			return false, nil
		case !p.decision.Allowed:
			return false, errors.Join(e.ask(now, p, true), e.askEach(now, parts[i+1:], false))
		}
	}
	return true, nil
}

func (e *engine) askEach(now limiter.Instant, parts []*part, charge bool) error {
	for _, p := range parts {
		if err := e.ask(now, p, charge); err != nil {
			return err
		}
	}
	return nil
}

// ask sets p's decision.
func (e *engine) ask(now limiter.Instant, p *part, charge bool) error {
	p.call.Op = limiter.Peek
	if charge {
		p.call.Op = p.op
	}
	switch err := e.table.Do(now, &p.call, p.results); {
	case errors.Is(err, limiter.ErrFull):
		return errFull
	case err != nil:
		return err
	}
	p.Plan.DecideInto(&p.decision, p.Cost, p.results)
	return nil
}

// instant is t on the limiter's clock, whose range is the years 1823 to 2116.
func instant(t time.Time) limiter.Instant {
	const bound = 1 << 62 / int64(time.Second)
	seconds := min(max(t.Unix(), -bound), bound)
	return limiter.At(seconds*int64(time.Second) + int64(t.Nanosecond()))
}
