package main

import (
	"container/heap"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster/hotkey"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

const (
	// oneWay is how long a message takes.
	oneWay = 250 * time.Microsecond
	// warmUp is the time that is not counted, in which demand is first measured.
	warmUp = 200 * time.Millisecond
)

var limit = limiter.PerSecond(1000).WithBurst(400)

// setting is one cluster under one load: checks come at random instants to random nodes,
// and their keys follow Zipf's law with an exponent of 1.1.
type setting struct {
	nodes, keys int
	perNode     float64 // checks a second
	lasts       time.Duration
	hot         hotkey.Options
}

// outcome counts what happened after the warm-up.
type outcome struct {
	checks, hops, returns int
	received              []int // by node
	admitted              int
	// due is what one limiter that sees every check at once admits. excess is the admissions
	// for which a bucket that is charged with them alone had no token, the warm-up included.
	due, excess int
}

func (o *outcome) busiest() int { return slices.Max(o.received) }

// simulation joins the product's ring, table and hot keys by a network that loses nothing,
// as its router does.
type simulation struct {
	setting
	outcome
	now    int64
	events events
	ring   *ring.Ring
	caches []*hotkey.Cache
	// owners stands for the tables of all nodes, which have no key in common.
	owners, central, meter *limiter.Table
	err                    error
}

func simulate(of setting) (outcome, error) {
	table := func() *limiter.Table { return limiter.NewNodeTable(limiter.TableOptions{}) }
	s := &simulation{setting: of, now: int64(time.Hour), owners: table(), central: table(), meter: table()}
	var ids []string
	for i := range of.nodes {
		ids = append(ids, fmt.Sprint("n", i))
		s.caches = append(s.caches, hotkey.New(of.hot))
	}
	s.ring, s.err = ring.Build(ids)
	if s.err != nil {
		return outcome{}, s.err
	}
	random := rand.New(rand.NewPCG(1, 2)) //nolint:gosec // to be repeated, not to be secret
	keys := rand.NewZipf(random, 1.1, 1, uint64(of.keys-1))
	charges := []limiter.Charge{{Limit: &limit, Tag: limit.Tag(), Cost: 1, Group: limiter.Group(limit.Name)}}
	for _, lasts := range []time.Duration{warmUp, of.lasts} {
		s.outcome = outcome{received: make([]int, of.nodes), excess: s.excess}
		for end := s.now + int64(lasts); s.now < end; {
			s.advance(s.now + int64(random.ExpFloat64()*1e9/(of.perNode*float64(of.nodes))))
			fingerprint := rand.NewPCG(keys.Uint64(), 0)
			s.check(random.IntN(of.nodes), &limiter.Call{Subject: limiter.Subject{Hi: fingerprint.Uint64(), Lo: fingerprint.Uint64()}, Charges: charges})
		}
	}
	return s.outcome, s.err
}

func (s *simulation) check(node int, call *limiter.Call) {
	s.checks++
	if s.do(s.central, call).Allowed {
		s.due++
	}
	owner := s.ring.Owner(ring.Partition(call.Subject.Point()))
	cache := s.caches[node]
	q := &hotkey.Question{Call: call, Results: make([]limiter.Result, 1), At: s.now, Members: s.nodes, Own: node == owner}
	way := time.Duration(0)
	switch {
	case q.Own && s.now >= cache.Contested(call.Subject):
		s.decide(owner, q)
		return
	case cache.Answer(q):
		s.count(call, q.Results[0])
		return
	case !q.Own:
		way = oneWay
		s.hops++
		s.received[owner]++
	}
	s.after(way, func() {
		s.decide(owner, q)
		s.after(way, func() {
			if loan, granted := cache.Learn(q, s.now, true); granted {
				s.after(time.Duration(loan.Ends-s.now), func() { s.giveBack(loan, owner, way) })
			}
		})
	})
}

func (s *simulation) decide(owner int, q *hotkey.Question) {
	if err := s.caches[owner].Decide(s.owners, limiter.At(s.now), q.Call, q.Results); err != nil {
		s.err = err
	}
	s.count(q.Call, q.Results[0])
}

func (s *simulation) giveBack(loan hotkey.Loan, owner int, way time.Duration) {
	call := loan.End()
	if call == nil {
		return
	}
	if way > 0 {
		s.returns++
		s.received[owner]++
	}
	s.after(way, func() { s.do(s.owners, call) })
}

// count takes in a decision at the instant at which it is made.
func (s *simulation) count(call *limiter.Call, r limiter.Result) {
	if !r.Allowed {
		return
	}
	s.admitted++
	if !s.do(s.meter, &limiter.Call{Subject: call.Subject, Charges: call.Charges}).Allowed {
		s.excess++
	}
}

func (s *simulation) do(table *limiter.Table, call *limiter.Call) limiter.Result {
	var results [1]limiter.Result
	if err := table.Do(limiter.At(s.now), call, results[:]); err != nil {
		s.err = err
	}
	return results[0]
}

func (s *simulation) after(d time.Duration, do func()) {
	heap.Push(&s.events, event{s.now + int64(d), do})
}

// advance has all happen that is due until then.
func (s *simulation) advance(until int64) {
	for len(s.events) > 0 && s.events[0].at <= until {
		e := heap.Pop(&s.events).(event)
		s.now = e.at
		e.do()
	}
	s.now = until
}

type event struct {
	at int64
	do func()
}

// events is a heap, the earliest first.
type events []event

func (e events) Len() int           { return len(e) }
func (e events) Less(i, j int) bool { return e[i].at < e[j].at }
func (e events) Swap(i, j int)      { e[i], e[j] = e[j], e[i] }
func (e *events) Push(x any)        { *e = append(*e, x.(event)) }

func (e *events) Pop() any {
	last := (*e)[len(*e)-1]
	*e = (*e)[:len(*e)-1]
	return last
}
