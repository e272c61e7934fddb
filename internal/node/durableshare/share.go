package durableshare

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/murmurate/murmurate/internal/base/token"
	"github.com/murmurate/murmurate/internal/cluster/base"
	"github.com/murmurate/murmurate/internal/cluster/driver"
	"github.com/murmurate/murmurate/internal/cluster/fallback"
	"github.com/murmurate/murmurate/internal/cluster/route"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
	"github.com/murmurate/murmurate/transport"
)

const (
	// maxRecords bounds the counters and the pending entries together. A full Share refuses calls.
	maxRecords = 1 << 18
	// maxRetryAfter caps the RetryAfter of a denial, because the owner may be back soon.
	maxRetryAfter = time.Minute
	// estimateTimeout bounds the wait for another node's copy.
	estimateTimeout = 100 * time.Millisecond
	// diskTimeout bounds the wait for the disk if the caller's context does not.
	diskTimeout = 800 * time.Millisecond
)

var errFull = errors.New("the share of durable limits is full")

// Options configures a Share. Every field is required.
type Options struct {
	Store Store
	Clock *base.Clock
	View  func() *base.View
	// Owner has this node's copies, and Router reaches those of other nodes.
	Owner  *driver.Owner
	Router *route.Router
	// Rest decides a call's non-durable limits.
	Rest *fallback.Share
}

// Share is a node's part of the durable limits. It is safe for concurrent use.
type Share struct {
	o Options
	// wake signals that there is something to reconcile or expire. Its capacity is 1.
	wake chan struct{}

	mu sync.Mutex
	// spent is what the share has admitted, reconciled or not.
	spent   map[limiter.CounterID]limiter.Window
	pending map[entryID]*entry
	// open holds, for each key, the unsent entry into which later charges without a receipt or call ID
	// are merged.
	open map[limiter.Subject]*entry
	// unanswered counts the numbered entries of each partition.
	unanswered [ring.Partitions]int
	// sender is random for each process, and batch is the number of its latest batch.
	sender, batch uint64
	disk          disk
}

// Open returns the Share that o.Store holds.
func Open(o Options) (*Share, error) {
	s := &Share{
		o: o, wake: make(chan struct{}, 1), sender: token.RandomID[limiter.HoldID]().Hi,
		spent: make(map[limiter.CounterID]limiter.Window), pending: make(map[entryID]*entry), open: make(map[limiter.Subject]*entry),
	}
	s.disk.dirty = make(map[string][]byte)
	return s, s.load()
}

// Do decides a call that has a durable limit, and fills results. It charges nothing if it
// returns an error. A hold that it admits must be confirmed or cancelled.
func (s *Share) Do(ctx context.Context, call *limiter.Call, results []limiter.Result) error {
	if call.Op == limiter.Pause || !base.Durable(call) { // neither pauses nor cooldowns are stored
		return s.o.Rest.Do(call, results, false)
	}
	durable, rest := split(call)
	defer join(call, results, durable, rest)
	id := idOf(&durable.call)
	rest.call.ID = limiter.CallID{} // the owner must not record it for only some of the limits
	switch call.Op {
	case limiter.Confirm, limiter.Occupy, limiter.Cancel:
		s.finish(id, call.Op != limiter.Cancel)
		s.fillAdmitted(durable, s.peekLocal(durable))
		return s.doRest(rest, call.Op)
	case limiter.Take, limiter.Acquire, limiter.Hold, limiter.Peek:
	default:
		return fmt.Errorf("only the owner can do operation %d on a durable limit", call.Op)
	}
	left := s.peekLowest(ctx, durable)
	if err := s.doRest(rest, limiter.Peek); err != nil { // so that their denial costs no write
		return err
	}
	charged, err := s.decide(id, durable, left, call.Op != limiter.Peek && rest.admitted())
	repeated := durable.results[0].Repeated
	if err == nil && (charged || repeated) {
		err = s.sync(ctx)
	}
	if repeated && call.Op == limiter.Take {
		rest.repeat(true)
		return err
	}
	if err == nil && durable.admitted() {
		err = s.doRest(rest, call.Op)
	}
	if admitted := err == nil && rest.admitted(); charged && (!admitted || call.Op != limiter.Hold) {
		s.finish(id, admitted)
	}
	return err
}

func (s *Share) doRest(rest *part, op limiter.Op) error {
	if len(rest.results) == 0 {
		return nil
	}
	rest.call.Op = op
	return s.o.Rest.Do(&rest.call, rest.results, false)
}

// peekLocal peeks at p's limits in this node's copy of the counters. It returns nil if that fails.
func (s *Share) peekLocal(p *part) []limiter.Result {
	left := make([]limiter.Result, len(p.results))
	if _, err := s.o.Owner.Do(p.estimate(), left); err != nil {
		return nil
	}
	return left
}

// peekLowest peeks at this node's copy and at the owner's or standby's, and returns for each limit
// the result with fewer units remaining, and any cooldown or pause. It returns nil
// if neither answers.
func (s *Share) peekLowest(ctx context.Context, p *part) []limiter.Result {
	ctx, cancel := context.WithTimeout(ctx, estimateTimeout)
	defer cancel()
	own, other := s.peekLocal(p), make([]limiter.Result, len(p.results))
	if s.o.Router.Do(ctx, p.estimate(), other) != nil {
		return own
	}
	for i := range own {
		if own[i].Remaining < other[i].Remaining {
			own[i], other[i] = other[i], own[i]
		}
		if own[i].Cooling {
			other[i].Cooling, other[i].RetryAfter = true, own[i].RetryAfter
		}
	}
	return other
}

// decide fills p's results. If charge is set and all limits admit the call, it charges the
// share and adds a held entry. A repeat of a pending call is admitted without a charge,
// or denied if it has another cost.
func (s *Share) decide(id entryID, p *part, left []limiter.Result, charge bool) (charged bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	charges := s.evaluate(p, left)
	if e := s.pending[id]; e != nil && p.call.Op != limiter.Peek {
		p.repeat(slices.EqualFunc(e.charges, charges, sameCost))
		return false, nil
	}
	if !charge || !p.admitted() {
		return false, nil
	}
	if len(s.spent)+len(s.pending)+len(charges) >= maxRecords {
		return false, errFull
	}
	for i := range charges {
		if _, err := transport.AppendLimit(nil, &charges[i].limit); err != nil {
			return false, err // it can be neither stored nor sent
		}
	}
	e := &entry{id: id, receipt: p.call.Receipt != limiter.ReceiptID{}, sendCallID: p.sendCallID, held: true, charges: charges}
	e.separate = e.receipt || p.call.ID != limiter.CallID{}
	for i := range charges {
		s.spend(id.subject, &charges[i], charges[i].cost)
		p.results[i].Remaining = max(p.results[i].Remaining-charges[i].cost, 0)
	}
	s.save(e)
	return true, nil
}

// fillAdmitted fills p's results for a call that cannot be denied.
func (s *Share) fillAdmitted(p *part, left []limiter.Result) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.evaluate(p, left)
	p.admit()
}

func sameCost(a, b charge) bool { return a.cost == b.cost }

// evaluate fills p's results without charging, and returns what the call would charge.
// The caller holds mu.
func (s *Share) evaluate(p *part, left []limiter.Result) []charge {
	now, nodes, paused := s.o.Clock.Now(), s.nodes(), s.o.Rest.Paused(p.call.Subject)
	charges := make([]charge, len(p.results))
	for i, c := range p.call.Charges {
		known := limiter.Result{Remaining: c.Limit.Count}
		if left != nil {
			known = left[i]
		}
		if paused > 0 {
			known.Cooling, known.RetryAfter = true, max(known.RetryAfter, paused)
		}
		w := s.spent[c.ID(p.call.Subject)]
		if w.End <= now.Wall {
			w = limiter.Window{End: now.Wall + int64(c.Limit.WindowEnd(now))}
			if c.Limit.Align == limiter.AlignFirst && known.ResetAfter > 0 {
				w.End = min(w.End, now.Wall+int64(known.ResetAfter))
			}
		}
		// The copy may be too old to show any of what the share has spent.
		room, share, need := known.Remaining-w.Used, c.Limit.Count/nodes-w.Used, max(c.Cost, 1)
		fits := need <= room && (need <= share || w.Used == 0) // a first call may exceed the share
		if c.Limit.Soft {
			fits, share = true, room
		}
		rest := time.Duration(w.End - now.Wall)
		r := limiter.Result{
			Allowed: fits && !known.Cooling, Cooling: known.Cooling, Source: limiter.SourceShare,
			Limit: c.Limit.Count, Remaining: max(min(room, share), 0), NextUnit: rest, ResetAfter: rest,
			Excess: max(known.Excess, w.Used-c.Limit.Count),
		}
		if fits && known.RetryAfter > 0 && known.Cooling {
			r.RetryAfter = min(known.RetryAfter, maxRetryAfter)
		} else if !r.Allowed {
			r.RetryAfter = min(max(rest, known.RetryAfter), maxRetryAfter)
		}
		p.results[i], charges[i] = r, charge{limit: *c.Limit, tag: c.Tag, cost: c.Cost, end: w.End}
	}
	return charges
}

// nodes returns how many nodes share a limit. It is at least 2, so an isolated node gets at most
// half.
func (s *Share) nodes() int64 {
	v := s.o.View()
	n := len(v.Ring.Members())
	if v.Role == base.RoleClient {
		n += v.Clients
	}
	return int64(max(n, 2))
}

// spend adds units, which may be negative, to the share's counter of c. The caller holds mu.
func (s *Share) spend(subject limiter.Subject, c *charge, units int64) {
	id := limiter.CounterID{Subject: subject, Tag: c.tag, Algorithm: c.limit.Algorithm}
	w := s.spent[id]
	if w.End > c.end {
		return // a later window has begun
	}
	if w.End < c.end {
		w = limiter.Window{End: c.end}
	}
	w.Used = min(max(w.Used+units, 0), limiter.MaxCount)
	s.saveCounter(id, w)
}

// finish ends the hold on an entry. Unless keep is set, it undoes the charge.
func (s *Share) finish(id entryID, keep bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	e, open := s.pending[id], s.open[id.subject]
	if e == nil || !e.held {
		return
	}
	e.held = false
	switch {
	case !keep:
		for i := range e.charges {
			s.spend(id.subject, &e.charges[i], -e.charges[i].cost)
		}
		s.remove(e)
		s.startWrite()
	case e.separate:
	case open != nil && open.add(e):
		s.save(open)
		s.remove(e)
	default:
		s.open[id.subject] = e
	}
}

// Settle settles a charge that some node has made by Do. If it is pending here, the settlement
// is stored with it. Otherwise the owner must answer. The limits that are not durable are
// settled only if mine is set, which says that this node made the charge.
//
// s may be nil, on a node that has no share.
func (s *Share) Settle(ctx context.Context, router *route.Router, call *limiter.Call, results []limiter.Result, mine bool) (err error) {
	durable, rest := split(call)
	defer join(call, results, durable, rest)
	if pending, repeated := s.settlePending(&durable.call); pending {
		if s.fillAdmitted(durable, s.peekLocal(durable)); repeated {
			durable.repeat(true)
		}
		err = s.sync(ctx)
	} else {
		err = router.Do(ctx, &durable.call, durable.results)
	}
	if err == nil && mine && s != nil {
		return s.doRest(rest, limiter.Settle)
	}
	for i, c := range rest.call.Charges {
		rest.results[i] = limiter.Result{Allowed: true, Source: limiter.SourceFailOpen, Limit: c.Limit.Count}
	}
	return err
}

// settlePending records a settlement, once, and reports whether its charge is pending. s may be nil.
func (s *Share) settlePending(call *limiter.Call) (pending, repeated bool) {
	if s == nil {
		return false, false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.pending[idOf(call)]
	if e == nil || e.settled {
		return e != nil, e != nil
	}
	for i := range min(len(e.charges), len(call.Charges)) {
		c := &e.charges[i]
		c.extra = call.Charges[i].Cost - call.Charged
		s.spend(call.Subject, c, c.extra)
	}
	e.settled = true
	s.save(e)
	return true, false
}

// idOf returns the ID of the entry that a call makes or refers to.
func idOf(call *limiter.Call) entryID {
	switch {
	case call.Receipt != limiter.ReceiptID{}:
		return entryID{call.Subject, call.Receipt}
	case call.ID != limiter.CallID{}:
		return entryID{call.Subject, limiter.ReceiptID(call.ID)}
	case call.Op.OfHold():
		return entryID{call.Subject, limiter.ReceiptID(call.Hold)}
	}
	return entryID{call.Subject, token.RandomID[limiter.ReceiptID]()}
}

// part is a call for some of another call's limits.
type part struct {
	call    limiter.Call
	results []limiter.Result
	// sendCallID is set if this part's Confirm carries the call's ID. That requires that the owner can
	// recognize a repeat of the whole call from this part alone.
	sendCallID bool
}

// split separates the durable limits of call from the rest. The durable part gets a receipt
// ID of its own, because an owner settles an ID only once.
func split(call *limiter.Call) (durable, rest *part) {
	durable, rest = &part{call: *call}, &part{call: *call}
	durable.call.Charges, rest.call.Charges = nil, nil
	if call.Receipt != (limiter.ReceiptID{}) {
		durable.call.Receipt.Lo ^= 1
	}
	for _, c := range call.Charges {
		p := rest
		if c.Limit.Durable {
			p = durable
		}
		p.call.Charges, p.results = append(p.call.Charges, c), append(p.results, limiter.Result{})
	}
	oneCost := !slices.ContainsFunc(call.Charges, func(c limiter.Charge) bool { return c.Cost != call.Charges[0].Cost })
	durable.sendCallID = call.ID != limiter.CallID{} && call.Receipt == limiter.ReceiptID{} && call.Lease == limiter.LeaseID{} &&
		(oneCost || len(rest.results) == 0)
	return durable, rest
}

// join fills the results of call from those of its parts.
func join(call *limiter.Call, results []limiter.Result, durable, rest *part) {
	d, r := durable.results, rest.results
	for i, c := range call.Charges {
		if c.Limit.Durable {
			results[i], d = d[0], d[1:]
		} else {
			results[i], r = r[0], r[1:]
		}
	}
}

func (p *part) admitted() bool {
	return !slices.ContainsFunc(p.results, func(r limiter.Result) bool { return !r.Allowed })
}

func (p *part) admit() {
	for i := range p.results {
		r := &p.results[i]
		r.Allowed, r.Cooling, r.RetryAfter = true, false, 0
	}
}

// repeat answers a call whose ID is pending, as a table does; see [limiter.CallID].
func (p *part) repeat(matches bool) {
	p.admit()
	for i := range p.results {
		r := &p.results[i]
		if r.Repeated = true; !matches {
			r.Allowed, r.RetryAfter = false, limiter.Never
		}
	}
}

// estimate returns a peek that any copy may answer.
func (p *part) estimate() *limiter.Call {
	return &limiter.Call{Op: limiter.Peek, Purpose: limiter.ForEstimate, Subject: p.call.Subject, Charges: p.call.Charges}
}
