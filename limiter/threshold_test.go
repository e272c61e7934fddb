package limiter_test

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// The bits of the thresholds of notifying.
const at50, at80, at100 = 1, 2, 4

func notifying(count int64) *limiter.Limit {
	return &limiter.Limit{Algorithm: limiter.Quota, Count: count, Period: 24 * time.Hour, NotifyAt: limiter.Thresholds{50, 80, 100}}
}

// movingTable decides calls at epoch + after. Between calls its state may move to a new table.
type movingTable struct {
	*testing.T
	table, replica *limiter.Table
	after          time.Duration
	move           func(*movingTable)
}

func onePartition(closed bool) *limiter.Table {
	return limiter.NewTestTable(limiter.TableOptions{MaxKeys: 64, Partitions: 1, Closed: closed, Track: true})
}

func (m *movingTable) now() limiter.Instant { return limiter.At(epoch + int64(m.after)) }

func (m *movingTable) must(err error) {
	m.Helper()
	if err != nil {
		m.Fatal(err)
	}
}

func (m *movingTable) do(call *limiter.Call) limiter.Result {
	m.Helper()
	m.table.Sweep(m.now(), 1000)
	defer m.move(m)
	return do(m, m.table, m.now().Wall, call)
}

// withMoves runs test in one table, with a handoff after each call, and with a failover after each.
func withMoves(t *testing.T, name string, test func(*movingTable)) {
	for how, move := range map[string]func(*movingTable){
		"in place": func(*movingTable) {},
		"handoff": func(m *movingTable) {
			state := m.table.Withdraw(m.now(), 0)
			m.table = onePartition(true)
			m.must(m.table.Deposit(m.now(), 0, state))
		},
		"failover": func(m *movingTable) {
			flushAndClose(m.table, m.now(), 0, func(p int, state []byte) { m.must(m.replica.Update(m.now(), p, state)) })
			m.table = m.replica
			m.replica = onePartition(true)
			m.must(m.replica.Update(m.now(), 0, m.table.Copy(m.now(), 0)))
			m.table.Open(0)
		},
	} {
		t.Run(name+"/"+how, func(t *testing.T) {
			test(&movingTable{T: t, table: onePartition(false), replica: onePartition(true), move: move})
		})
	}
}

func TestThresholds(t *testing.T) {
	t.Parallel()
	type step struct {
		call *limiter.Call // nil waits for the next window
		want uint8
	}
	op := func(op limiter.Op, count, cost int64) *limiter.Call {
		call := callOf(op, testSubject, notifying(count), cost)
		call.Hold = limiter.HoldID{Lo: 1}
		call.Lapse = time.Second
		return call
	}
	takes := func(count, cost int64) *limiter.Call { return op(limiter.Take, count, cost) }
	estimate := withReceipt(notifying(100), 1, 60)
	reconciled := op(limiter.Confirm, 100, 120)
	withID := takes(100, 50)
	soft := takes(100, 75)
	reconciled.Purpose = limiter.ForReconcile
	reconciled.Number = limiter.BatchNumber{Place: 1}
	withID.ID = limiter.CallID{Lo: 1}
	soft.Charges[0].Limit.Soft = true
	soft.Charges[0].Limit.NotifyAt[3] = 200
	for name, steps := range map[string][]step{
		"once per window":  {{takes(100, 49), 0}, {takes(100, 1), at50}, {takes(100, 1), 0}, {takes(100, 49), at80 | at100}, {takes(100, 1), 0}, {}, {takes(100, 50), at50}},
		"rounding":         {{takes(3, 1), 0}, {takes(3, 1), at50}, {takes(3, 1), at80 | at100}},
		"largest count":    {{takes(1e15, 5e14-1), 0}, {takes(1e15, 1), at50}},
		"settlement":       {{estimate, at50}, {settlementOf(estimate, 80), at80}, {settlementOf(estimate, 80), 0}},
		"refund to zero":   {{estimate, at50}, {settlementOf(estimate, 0), 0}, {takes(100, 80), at80}},
		"reset":            {{takes(100, 50), at50}, {op(limiter.Reset, 100, 1), 0}, {takes(100, 50), at50}},
		"top-up":           {{takes(100, 100), at50 | at80 | at100}, {takes(200, 1), 0}, {takes(200, 59), at80}},
		"outdated receipt": {{estimate, at50}, {takes(1000, 1), 0}, {settlementOf(estimate, 100), 0}},
		"lowered":          {{takes(1000, 1), 0}, {estimate, at50}, {settlementOf(estimate, 79), at80}},
		"two tiers":        {{takes(100, 80), at50 | at80}, {takes(200, 1), 0}, {takes(100, 1), 0}, {takes(200, 18), at50}, {takes(100, 1), at100}, {takes(200, 60), at80}, {takes(100, 1), 0}},
		"small denial":     {{takes(100, 95), at50 | at80}, {takes(100, 11), 0}, {takes(100, 10), at100}, {takes(100, 5), 0}},
		"hold":             {{op(limiter.Hold, 100, 95), 0}, {takes(100, 6), 0}, {op(limiter.Confirm, 100, 95), at50 | at80}},
		"reconciled":       {{reconciled, 0}, {op(limiter.Peek, 100, 1), 0}, {takes(100, 30), at50 | at80 | at100}},
		"repeat":           {{withID, at50}, {withID, 0}},
		"soft":             {{soft, at50}, {soft, at80 | at100}, {soft, 8}, {soft, 0}},
	} {
		withMoves(t, name, func(m *movingTable) {
			for i, s := range steps {
				if s.call == nil {
					m.after += 24 * time.Hour
				} else if got := m.do(s.call).Crossed; got != s.want {
					m.Errorf("step %d crossed %04b, want %04b", i, got, s.want)
				}
			}
		})
	}
}

// A restart restores a durable count. Only an orderly one has a snapshot too.
func TestThresholdsAfterRestart(t *testing.T) {
	t.Parallel()
	l := notifying(100)
	now := limiter.At(epoch)
	before := onePartition(false)
	take(t, before, l, 0, 95)
	take(t, before, l, 0, 10) // reports 100%
	id := limiter.CounterID{Subject: testSubject, Tag: l.Tag(), Algorithm: l.Algorithm}
	for orderly, want := range map[bool]uint8{true: 0, false: at100} {
		m := movingTable{T: t, table: onePartition(false)}
		_, err := m.table.Raise(now, id, before.Window(id))
		m.must(err)
		if orderly {
			state, err := limiter.EditCounters(nil, before.Copy(now, 0), func(limiter.CounterID, *time.Duration, *int64) bool { return false })
			m.must(err)
			m.must(m.table.Deposit(now, 0, state))
		}
		if got := take(t, m.table, l, 0, 5).Crossed; got != want {
			t.Errorf("orderly %t: crossed %03b, want %03b", orderly, got, want)
		}
	}
}
