package limiter_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/limiter/limitertest"
)

// idealBucket is a queue of charges that drains in order, under a limit that never changes.
type idealBucket struct {
	limit *limiter.Limit
	at    time.Duration
	queue []queued
}

type queued struct {
	receipt limiter.ReceiptID
	owed    int64 // in units of 1/period
}

// remaining drains the bucket until at, and returns the units that fit.
func (b *idealBucket) remaining(at time.Duration) int64 {
	period := int64(b.limit.Period)
	drained := int64(at-b.at) * b.limit.Count
	room := b.limit.Capacity() * period
	for i := range b.queue {
		q := &b.queue[i]
		gone := min(drained, q.owed)
		q.owed -= gone
		drained -= gone
		room -= q.owed
	}
	b.at = at
	return max(room, 0) / period
}

// apply charges or settles call, whatever the limit says.
func (b *idealBucket) apply(at time.Duration, call *limiter.Call) {
	b.remaining(at)
	owed := (call.Charges[0].Cost - call.Charged) * int64(b.limit.Period)
	if owed > 0 {
		b.queue = append(b.queue, queued{call.Receipt, owed})
	} else if i := slices.IndexFunc(b.queue, func(q queued) bool { return q.receipt == call.Receipt }); i >= 0 {
		b.queue[i].owed = max(b.queue[i].owed+owed, 0)
	}
}

// changeModel is a random history of checks, settlements and changes between two limits. A
// bucket must stay between two ideal ones, and a window must answer as the oracle does.
type changeModel struct {
	*testing.T
	rand  *rand.Rand
	table *changingTable
	at    time.Duration
	log   strings.Builder

	high, low, inForce *limiter.Limit
	// always has all usage, under the high limit.
	always idealBucket
	// since has the usage since the latest change, under the limit in force.
	since   idealBucket
	oracle  *limitertest.Oracle
	changes int
	open    []openReceipt
	// settles allows receipts, and extras lets them cost more than their estimates.
	settles, extras bool
	// slack is what the high limit may miss after a debt under the low one; see design/limiter.md.
	slack int64
	// refunded is the units from before the latest change that were refunded out of such a debt.
	refunded int64
}

type openReceipt struct {
	take    *limiter.Call
	at      time.Duration
	changes int
}

func (m *changeModel) choose(n int64) int64 { return m.rand.Int64N(n) }

func newChangeModel(t *testing.T, seed uint64) *changeModel {
	m := &changeModel{T: t, rand: rand.New(rand.NewPCG(seed, 0)), oracle: limitertest.NewOracle()}
	m.table = newChangingTable(m.choose(4) == 0)
	m.settles = m.choose(4) > 0
	m.extras = m.settles && m.choose(2) == 0
	a := pick(m, limiter.TokenBucket, limiter.LeakyBucket)
	if seed%20 == 0 { // the oracle is slow
		a = pick(m, rateAlgorithms...)
	}
	low := limiter.Limit{Algorithm: a, Count: pick(m, int64(1), 5, 7, 100), Period: pick(m, sec, time.Minute, 10*time.Minute)}
	high := low
	high.Count *= pick(m, int64(1), 2, 13, 100)
	if a == limiter.TokenBucket || a == limiter.LeakyBucket {
		low.Burst = low.Count * pick(m, int64(1), 1, 3)
		high.Burst = max(high.Count*pick(m, int64(1), 1, 10), low.Burst)
	}
	m.high = &high
	m.low = &low
	m.inForce = &high
	m.always.limit = m.high
	m.since.limit = m.high
	fmt.Fprintf(&m.log, "seed %d, handoffs %t\nhigh %+v\nlow %+v\n", seed, m.table.moves, high, low)
	return m
}

func (m *changeModel) require(ok bool, format string, args ...any) {
	m.Helper()
	if !ok {
		m.Fatalf("%s%s", m.log.String(), fmt.Sprintf(format, args...))
	}
}

// do has the table decide call, and tells the models what was charged.
func (m *changeModel) do(call *limiter.Call, sinceChange bool) limiter.Result {
	got := m.table.do(m, m.at, call)
	if !m.isBucket() {
		want := make([]limiter.Result, 1)
		m.oracle.Do(limiter.At(epoch+int64(m.at)), call, want)
		m.require(got == want[0], "got %+v, want %+v", got, want[0])
	} else if got.Allowed && call.Op != limiter.Peek {
		m.always.apply(m.at, call)
		if sinceChange {
			m.since.apply(m.at, call)
		}
	}
	return got
}

func (m *changeModel) isBucket() bool {
	return m.low.Algorithm == limiter.TokenBucket || m.low.Algorithm == limiter.LeakyBucket
}

// verify compares the counter with the oracles, and returns how much of it remains.
func (m *changeModel) verify() int64 {
	got := m.do(callOf(limiter.Peek, testSubject, m.inForce, 1), false)
	fmt.Fprintf(&m.log, "  %d left\n", got.Remaining)
	if !m.isBucket() {
		return got.Remaining
	}
	most := m.since.remaining(m.at) + m.refunded
	m.require(got.Remaining <= most, "%d left, but the usage since the change leaves only %d", got.Remaining, most)
	if m.inForce == m.high {
		most = m.always.remaining(m.at)
		m.require(got.Remaining <= most+m.slack, "%d left, but all usage leaves only %d", got.Remaining, most)
		least := most - m.low.Capacity() - m.high.Capacity()/100 - 1
		m.require(m.settles || got.Remaining >= least, "%d left, but all usage leaves %d", got.Remaining, most)
	}
	m.require(m.extras || got.RetryAfter <= m.inForce.RefillTime(1), "retry after %v without a debt", got.RetryAfter)
	return got.Remaining
}

func (m *changeModel) check(id int) {
	call := callOf(limiter.Take, testSubject, m.inForce, pick(m, 1, 1, 2, m.inForce.Capacity()/2, m.inForce.Capacity()))
	if m.settles && m.choose(2) == 0 {
		call = withReceipt(m.inForce, id, pick(m, call.Charges[0].Cost, call.Charges[0].Cost, 0))
	}
	r := m.do(call, true)
	if r.RetryAfter > 0 && r.RetryAfter < day && m.choose(2) == 0 {
		m.at += r.RetryAfter
		r = m.do(call, true)
		m.require(r.Allowed, "denied at %v, after its wait: %+v", m.at, r)
	}
	fmt.Fprintf(&m.log, "%v: take %d, receipt %d: %t", m.at, call.Charges[0].Cost, call.Receipt.Lo, r.Allowed)
	if r.Allowed && call.Receipt != (limiter.ReceiptID{}) {
		m.open = append(m.open, openReceipt{call, m.at, m.changes})
	}
}

func (m *changeModel) settle(left int64) {
	i := m.choose(int64(len(m.open)))
	o := m.open[i]
	m.open = append(m.open[:i], m.open[i+1:]...)
	if m.at-o.at > limiter.ReceiptLife {
		return
	}
	estimate := o.take.Charges[0].Cost
	actual := pick(m, 0, estimate/2, estimate)
	if m.extras && m.choose(2) == 0 {
		actual = estimate + pick(m, 1, 3, o.take.Charges[0].Limit.Capacity())
		if m.inForce == m.low || o.take.Charges[0].Limit == m.low {
			m.slack = m.low.Capacity()
		}
	}
	if m.slack > 0 && o.changes != m.changes {
		m.refunded += max(estimate-actual, 0)
	}
	call := settlementOf(o.take, actual)
	m.do(call, o.changes == m.changes)
	fmt.Fprintf(&m.log, "%v: settle receipt %d at %d", m.at, call.Receipt.Lo, actual)
	after := m.verify()
	m.require(after <= left+max(estimate-actual, 0), "the settlement left %d instead of %d", after, left)
}

func (m *changeModel) step(id int) {
	period := m.low.Period
	m.at += pick(m, 0, 0, 0, 1, ms, period/1000, period/100, period/7, pick(m, 0, period))
	switch n := m.choose(8); {
	case n == 0:
		if m.inForce == m.high {
			m.inForce = m.low
		} else {
			m.inForce = m.high
		}
		m.since = idealBucket{limit: m.inForce, at: m.at}
		m.refunded = 0
		m.changes++
		fmt.Fprintf(&m.log, "%v: count %d, burst %d", m.at, m.inForce.Count, m.inForce.Burst)
	case n < 3 && len(m.open) > 0:
		m.settle(m.verify())
		return
	default:
		m.check(id)
	}
	if m.choose(2) == 0 {
		m.verify()
	} else {
		m.log.WriteString("\n")
	}
}

func TestLimitChangesAgainstModel(t *testing.T) {
	t.Parallel()
	for seed := range testkit.Pick(t, uint64(100), 3000) {
		m := newChangeModel(t, seed)
		for i := range 40 {
			m.step(i + 1)
		}
	}
}
