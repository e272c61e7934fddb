package ledger

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
)

// spillModel is an hourly allowance that spills to credits, counted without the product's arithmetic.
type spillModel struct {
	*desk
	random             *rand.Rand
	allowance, credits limiter.Limit
	// events has the checks at their latest cost, and the adjustments.
	events []*modelEvent
	// returned is what subtractions have given back of the credits of earlier hours.
	returned int64
	// usedIn and spilledIn are by hour. They and creditsUsed follow from the above.
	usedIn, spilledIn map[int64]int64
	creditsUsed       int64
	// open has the charged checks, and unsent those that a share has admitted.
	open   []*modelEvent
	unsent []*limiter.Call
}

type modelEvent struct {
	call  *limiter.Call
	units int64
}

func hourOfCall(c *limiter.Call) int64 { return c.Stamp.CheckedAt / int64(time.Hour) }

// both lists the credits first, because the order of a policy's limits must not matter.
func (m *spillModel) both(c *limiter.Call) *limiter.Call {
	if c.Stamp.Estimates != nil {
		c.Stamp.Estimates = []int64{c.Charged, c.Charged}
	}
	return chargingAll(c, new(m.credits), new(m.allowance))
}

func (m *spillModel) newCheck() *limiter.Call {
	c := m.both(m.call(limiter.Take, m.random.Int64N(40)))
	c.Receipt = limiter.ReceiptID{Hi: m.random.Uint64(), Lo: 1}
	return c
}

func (m *spillModel) spend(c *limiter.Call, units int64) *modelEvent {
	e := &modelEvent{c, units}
	m.events = append(m.events, e)
	m.recount()
	return e
}

// recount goes by the times of the events, and so knows nothing of the order in which they were delivered.
func (m *spillModel) recount() {
	slices.SortFunc(m.events, func(a, b *modelEvent) int { return cmp.Compare(a.call.Stamp.CheckedAt, b.call.Stamp.CheckedAt) })
	totals := make(map[int64]int64)
	for _, e := range m.events {
		totals[hourOfCall(e.call)] = max(totals[hourOfCall(e.call)]+e.units, 0)
	}
	m.creditsUsed = -m.returned
	for hour, total := range totals {
		m.usedIn[hour] = min(total, m.allowance.Count)
		m.spilledIn[hour] = total - m.usedIn[hour]
		m.creditsUsed += m.spilledIn[hour]
	}
}

// decide checks the verdict on c while other calls hold some units.
func (m *spillModel) decide(c *limiter.Call, held int64) bool {
	cost := max(c.Charges[0].Cost, 1)
	credits := max(m.credits.Count-m.creditsUsed, 0)
	fits := cost+held <= m.allowance.Count-m.usedIn[hourOfCall(c)]+credits
	wait := time.Hour - time.Duration(m.now.Wall)%time.Hour
	if fits {
		wait = 0
	} else if cost > m.allowance.Count+credits {
		wait = limiter.Never
	}
	for _, r := range m.answer(c) {
		if r.Allowed != fits || (held == 0 && r.RetryAfter != wait) {
			m.t.Fatalf("operation %d of cost %d: got %+v, want allowed %t after %v", c.Op, cost, r, fits, wait)
		}
	}
	return fits
}

func (m *spillModel) check(held int64) {
	if c := m.newCheck(); m.decide(c, held) {
		m.open = append(m.open, m.spend(c, c.Charges[0].Cost))
		m.answer(c) // the node's retry
	}
}

func (m *spillModel) hold() {
	c := m.newCheck()
	c.Op = limiter.Hold
	c.Hold = limiter.HoldID(c.Receipt)
	c.Lapse = time.Second
	if !m.decide(c, 0) {
		return
	}
	m.check(c.Charges[0].Cost)
	c.Op = limiter.Cancel
	if m.random.IntN(2) == 0 {
		c.Op = limiter.Confirm
		m.open = append(m.open, m.spend(c, c.Charges[0].Cost))
	}
	m.answer(c)
}

// finish settles or voids an open check.
func (m *spillModel) finish() {
	if len(m.open) == 0 {
		return
	}
	i := m.random.IntN(len(m.open))
	check := m.open[i]
	m.open = slices.Delete(m.open, i, i+1)
	actual := m.random.Int64N(50)
	call := m.both(m.settlement(check.call, actual))
	if check.call.Purpose == limiter.ForCheck && m.random.IntN(3) == 0 {
		actual = 0
		call = m.void(check.call)
	}
	m.answer(call)
	m.answer(call)
	check.units = actual
	m.recount()
}

func (m *spillModel) reconcile() {
	for _, c := range m.unsent {
		if actual := m.random.Int64N(100); actual < 50 { // the settlement overtakes its check
			m.answer(m.both(m.settlement(c, actual)))
			m.spend(c, actual)
		} else {
			m.open = append(m.open, m.spend(c, c.Charges[0].Cost))
		}
		m.answer(c)
	}
	m.unsent = nil
}

func (m *spillModel) adjust() {
	units := m.random.Int64N(80) - 50
	hour := m.now.Wall / int64(time.Hour)
	if units < 0 && len(m.unsent) > 0 && hourOfCall(m.unsent[0]) < hour {
		m.reconcile()
	}
	for units < 0 && slices.ContainsFunc(m.open, func(e *modelEvent) bool { return hourOfCall(e.call) < hour }) {
		m.finish() // TestRefundOfCreditsThatWereReturned has the other order
	}

	c := m.both(m.adjustment(units, 0))
	c.Stamp.Adjustment.Units = []int64{units, units}
	m.answer(c)
	returned := min(max(-units, 0), m.creditsUsed-m.spilledIn[hour])
	m.returned += returned
	m.spend(c, units+returned)
}

func (m *spillModel) failWrite() {
	testkit.Value(m.Decide(m.now, m.newCheck(), make([]limiter.Result, 2)))
	m.write(errDeskFull)
	m.write(nil)
}

// compare checks the table, which backups read, and every period in the book.
func (m *spillModel) compare(after string) {
	peek := m.both(m.call(limiter.Peek, m.random.Int64N(60)))
	if got := m.options.Table.Window(peek.Charges[0].ID(peek.Subject)).Used; got != m.creditsUsed {
		m.t.Fatalf("after %s, %d credits are used, want %d", after, got, m.creditsUsed)
	}
	m.decide(peek, 0)
	listed := make(map[int64]int64)
	for _, p := range m.draft.periods(&peek.Charges[1]) {
		listed[p.Start/int64(time.Hour)] = p.Used
	}
	for hour, want := range m.usedIn {
		if listed[hour] != want {
			m.t.Fatalf("after %s, hour %d has used %d, want %d", after, hour-hourOfCall(peek), listed[hour], want)
		}
	}
}

func TestSpillingFollowsItsModel(t *testing.T) {
	for seed := range uint64(testkit.Pick(t, 30, 200)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			m := &spillModel{desk: newDesk(t), random: rand.New(rand.NewPCG(seed, 0)), usedIn: make(map[int64]int64)}
			m.spilledIn = make(map[int64]int64)
			m.allowance = deskQuota
			m.allowance.Count = int64(seed%5) * 25
			m.allowance.SpillTo = "credits"
			m.credits = limiter.Limit{
				Name: "credits", Algorithm: limiter.Quota, Period: limiter.MaxPeriod, Durable: true,
				Align: limiter.AlignCalendar, Calendar: limiter.Lifetime,
			}
			steps := []struct {
				name string
				run  func()
			}{
				{"a check", func() { m.check(0) }},
				{"a hold", m.hold},
				{"a settlement or void", m.finish},
				{"a share's check", func() { m.unsent = append(m.unsent, m.shared(m.newCheck())) }},
				{"reconciling", m.reconcile},
				{"an adjustment", m.adjust},
				{"a failed write", m.failWrite},
				{"a top-up", func() { m.credits.Count += m.random.Int64N(60) }},
				{"a wait", func() { m.pass(25 * time.Minute) }},
				{"a restart", m.restart},
			}
			for range 120 {
				step := steps[m.random.IntN(len(steps))]
				step.run()
				m.compare(step.name)
			}
		})
	}
}
