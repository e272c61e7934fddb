package ledgersim

import (
	"slices"
	"strconv"
	"time"

	"github.com/murmurate/murmurate/internal/testkit/audit"
	"github.com/murmurate/murmurate/limiter"
)

const (
	keyCount = 4
	// Costs are random up to maxCost, so that a wrong sum is hardly ever a possible one.
	maxCost = 1_000_000
	// thresholdPercent is where a key's daily limit has a threshold.
	thresholdPercent = 10
	// keepUsage outlasts every run.
	keepUsage = 20 * week
)

// callers is what the cluster's users have done and seen.
type callers struct {
	keys      []*key
	purchases []*purchase
	resets    []*operation
	// notified has the keys whose threshold event was delivered.
	notified map[limiter.Subject]bool
	// quietAt is when all late requests have arrived, and all stalls have ended.
	quietAt time.Duration
}

// key is a subject of one policy. It does not change, so a customer gets another with each plan.
type key struct {
	subject  limiter.Subject
	charges  []limiter.Charge
	accounts []audit.Account
	// shares is set if the policy has on_unreachable: share.
	shares bool
	// generation and salt are those of the policy's latest reset. The subject includes the salt.
	generation, salt uint64
}

// purchase is a check with its repeats and settlements.
type purchase struct {
	id               limiter.CallID
	keys             []*key
	wantsReceipt     bool
	estimate, actual int64
	checks           []*check
	// settlements has the operations of each attempt, one for each key.
	settlements [][]*operation
	// givesUp is set if the caller does not repeat its open calls at the end.
	givesUp bool
}

// attempt is a request to a node.
type attempt struct {
	audit.Attempt
	node *node
}

// operation is an attempt at a settlement or a reset of one key.
type operation struct {
	attempt
	exchange
	key *key
}

// addKey adds a key with a daily limit, and an hourly one whose period may end in the run.
func (w *world) addKey() {
	k := &key{subject: limiter.Subject{Hi: uint64(len(w.keys)), Lo: w.rand.Uint64()}, shares: w.oneIn(2)}
	for _, period := range []time.Duration{24 * time.Hour, time.Hour} {
		limit := &limiter.Limit{
			Name: period.String(), Algorithm: limiter.FixedWindow, Period: period, Durable: true,
			Count: maxCost * pick(w, []int64{3, 30, 40, 40, 400}),
		}
		k.charges = append(k.charges, limiter.Charge{Limit: limit, Tag: limit.Tag(), Group: policyGroup})
		policy := "p" + strconv.Itoa(partitionOf(k.subject))
		k.accounts = append(k.accounts, audit.Account{Policy: policy, Limit: limit.Name, Key: k.name(), Period: period})
	}
	k.charges[0].Limit.NotifyAt = limiter.Thresholds{thresholdPercent}
	w.keys = append(w.keys, k)
}

func (k *key) name() string { return "k" + strconv.FormatUint(k.subject.Hi^k.salt, 10) }

func (k *key) call(op limiter.Op, cost int64, stamp limiter.Stamp) limiter.Call {
	stamp.Label = k.name()
	stamp.Scope = scope
	stamp.Scope.Generation = k.generation
	stamp.Listing = limiter.Listing{Key: k.name(), Keep: int64(keepUsage), Salt: k.salt}
	call := limiter.Call{Op: op, Subject: k.subject, Charges: slices.Clone(k.charges), Stamp: &stamp}
	for i := range call.Charges {
		call.Charges[i].Cost = cost
	}
	return call
}

func (n *node) newAttempt() attempt {
	return attempt{audit.Attempt{Start: n.w.wall(), Note: n.Name}, n}
}

func (a *attempt) finish(outcome audit.Outcome) {
	a.Outcome = outcome
	a.End = a.node.w.wall()
}

func (a *attempt) inFlight() bool { return a.End.IsZero() && a.node.alive() }

func (p *purchase) hasID() bool { return p.id != limiter.CallID{} }

func (p *purchase) admissions() []*check {
	return slices.DeleteFunc(slices.Clone(p.checks), func(c *check) bool { return !c.admitted })
}

// atAnyNode runs a request at a random node, if one can take it.
func (w *world) atAnyNode(request func(*node)) {
	if n := pick(w, w.hosts).node; n != nil && !n.stalled && !n.unready {
		n.update(func() { request(n) })
	}
}

// load makes requests until the given time.
func (w *world) load(until time.Duration, request func(*node)) {
	if w.now < until {
		w.atAnyNode(request)
		w.after(w.upTo(w.milliseconds(2, 90)), nil, func() { w.load(until, request) })
	}
}

func (w *world) request(n *node) {
	if w.oneIn(50) {
		n.reset(pick(w, w.keys))
		return
	}
	if len(w.purchases) > 0 && !w.oneIn(3) {
		recent := pick(w, []int{2, 8, 100})
		p := pick(w, w.purchases[max(len(w.purchases)-recent, 0):])
		switch {
		case p.wantsReceipt && len(p.admissions()) > 0 && !w.oneIn(4):
			n.settle(p)
			return
		case p.hasID():
			n.check(p)
			return
		}
	}
	n.check(w.newPurchase())
}

func (w *world) newPurchase() *purchase {
	p := &purchase{keys: []*key{pick(w, w.keys)}, wantsReceipt: !w.oneIn(3), estimate: 1 + w.rand.Int64N(maxCost)}
	w.purchases = append(w.purchases, p)
	if w.oneIn(2) {
		p.id = limiter.CallID{Hi: w.rand.Uint64(), Lo: uint64(len(w.purchases))}
	}
	if !w.oneIn(3) { // the others are refunded in full
		p.actual = w.rand.Int64N(maxCost)
	}
	for w.oneIn(3) {
		if further := pick(w, w.keys); !slices.Contains(p.keys, further) {
			p.keys = append(p.keys, further)
		}
	}
	p.givesUp = len(p.keys) > 1 && w.oneIn(2)
	return p
}

func (n *node) reset(k *key) {
	o := &operation{attempt: n.newAttempt(), key: k}
	o.call = k.call(limiter.Reset, 0, limiter.Stamp{Ticket: n.takeTicket(k.subject), CheckedAt: n.Now().Wall})
	n.w.resets = append(n.w.resets, o)
	n.route(&o.exchange, func() {
		if o.err == nil {
			n.w.count("reset")
			n.returnTicket(&o.call)
		}
		o.finish(o.outcome())
	})
}

func (x *exchange) outcome() audit.Outcome {
	switch {
	case x.err == nil:
		return audit.Acknowledged
	case x.doubtful:
		return audit.Unanswered
	default:
		return audit.Refused
	}
}

// repeatOpenCalls repeats the checks and settlements that have failed, and reports whether none is left.
func (w *world) repeatOpenCalls() (done bool) {
	done = !slices.ContainsFunc(w.resets, (*operation).inFlight)
	for _, p := range w.purchases {
		last := p.checks[len(p.checks)-1]
		switch {
		case slices.ContainsFunc(p.checks, (*check).inFlight), slices.ContainsFunc(slices.Concat(p.settlements...), (*operation).inFlight):
		case p.givesUp:
			continue
		case p.hasID() && last.Outcome == audit.Unanswered && len(p.admissions()) == 0:
			w.atAnyNode(func(n *node) { n.check(p) })
		case len(p.settlements) > 0 && !slices.ContainsFunc(p.settlements, allSucceeded):
			w.atAnyNode(func(n *node) { n.settle(p) })
		default:
			continue
		}
		done = false
	}
	return done
}
