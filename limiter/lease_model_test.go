package limiter_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/murmurate/murmurate/limiter"
)

// leaseModel is a naive model of two concurrency limits and a rate limit that are charged together.
type leaseModel struct {
	limits [3]*limiter.Limit // two concurrency limits and a sliding log
	slots  []modelSlot
	held   []modelHold
	ended  map[uint64]int64 // when holds ended
	spent  []int64          // times of the log's entries
}

// modelSlot is a lease's slot in one limit.
type modelSlot struct {
	limit   int
	lease   uint64
	expires int64
}

// modelHold reserves one slot or unit in each of its limits.
type modelHold struct {
	id      uint64
	limits  []int
	expires int64
}

func (m *leaseModel) dropExpired(now int64) {
	m.slots = slices.DeleteFunc(m.slots, func(s modelSlot) bool { return s.expires <= now })
	m.held = slices.DeleteFunc(m.held, func(h modelHold) bool { return h.expires <= now })
	m.spent = slices.DeleteFunc(m.spent, func(at int64) bool { return at <= now-int64(m.limits[2].Period) })
}

func (m *leaseModel) hasEnded(hold uint64) bool {
	_, ended := m.ended[hold]
	return ended
}

// used returns the usage of limit i, including holds.
func (m *leaseModel) used(i int) int64 {
	n := len(m.spent)
	if i < 2 {
		n = 0
		for _, s := range m.slots {
			if s.limit == i {
				n++
			}
		}
	}
	for _, h := range m.held {
		if slices.Contains(h.limits, i) {
			n++
		}
	}
	return int64(n)
}

func (m *leaseModel) free(i int) int64 { return max(m.limits[i].Count-m.used(i), 0) }

// slotIndex returns the index in m.slots of the lease's slot in limit i, or -1.
func (m *leaseModel) slotIndex(i int, lease uint64) int {
	return slices.IndexFunc(m.slots, func(s modelSlot) bool { return s.limit == i && s.lease == lease })
}

func (m *leaseModel) occupy(now int64, i int, call *limiter.Call) {
	m.slots = append(m.slots, modelSlot{i, call.Lease.Lo, now + int64(min(call.TTL, m.limits[i].Period))})
}

// do applies the call to the given limits and reports which of them admit it.
func (m *leaseModel) do(now int64, call *limiter.Call, on []int) []bool {
	m.dropExpired(now)
	admits := make([]bool, len(on))
	for j, i := range on {
		admits[j] = m.free(i) > 0
	}
	all := !slices.Contains(admits, false)
	yes := slices.Repeat([]bool{true}, len(on))
	occupied := func() (n int) {
		for _, i := range on {
			if i < 2 && m.slotIndex(i, call.Lease.Lo) >= 0 {
				n++
			}
		}
		return n
	}
	switch call.Op {
	case limiter.Acquire:
		if occupied() > 0 {
			return yes
		}
		fallthrough
	case limiter.Take:
		for _, i := range on {
			switch {
			case !all:
			case i == 2:
				m.spent = append(m.spent, now)
			case call.Op == limiter.Acquire:
				m.occupy(now, i, call)
			}
		}
	case limiter.Hold:
		if all {
			m.held = append(m.held, modelHold{call.Hold.Lo, on, now + int64(call.Lapse)})
		}
	case limiter.Cancel, limiter.Confirm, limiter.Occupy:
		return m.end(now, call, on)
	case limiter.Renew:
		whole := occupied() == len(on)
		for j, i := range on {
			admits[j] = m.slotIndex(i, call.Lease.Lo) >= 0
			if whole {
				m.slots = slices.Delete(m.slots, m.slotIndex(i, call.Lease.Lo), m.slotIndex(i, call.Lease.Lo)+1)
				m.occupy(now, i, call)
			}
		}
	case limiter.Release:
		for j, i := range on {
			if at := m.slotIndex(i, call.Lease.Lo); at >= 0 {
				m.slots = slices.Delete(m.slots, at, at+1)
			}
			admits[j] = m.free(i) > 0
		}
	case limiter.Peek, limiter.Settle, limiter.Update, limiter.Execute, limiter.Adjust: // these do not change slots
	case limiter.Refund, limiter.Pause: // the test generates none
	case limiter.Reset:
		m.slots = slices.DeleteFunc(m.slots, func(s modelSlot) bool { return slices.Contains(on, s.limit) })
		for j, i := range on {
			if i == 2 {
				m.spent = nil
			}
			admits[j] = m.free(i) > 0
		}
	}
	return admits
}

// end applies a Confirm, Occupy or Cancel.
func (m *leaseModel) end(now int64, call *limiter.Call, on []int) []bool {
	admits := make([]bool, len(on))
	again := m.hasEnded(call.Hold.Lo)
	if !again {
		m.ended[call.Hold.Lo] = now
	}
	open := len(m.held)
	m.held = slices.DeleteFunc(m.held, func(h modelHold) bool { return h.id == call.Hold.Lo })
	held := len(m.held) < open
	for j, i := range on {
		switch {
		case again || call.Op == limiter.Cancel:
			admits[j] = m.free(i) > 0
			continue
		case i == 2:
			m.spent = append(m.spent, now)
		case call.Op == limiter.Occupy && (held || m.free(i) > 0):
			m.occupy(now, i, call)
		case call.Op == limiter.Occupy:
			continue
		}
		admits[j] = true
	}
	return admits
}

// In a random history, a table and the model agree on every admission and remaining count.
func TestLeasesAgainstModel(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		c := rapidChooser{t}
		m := leaseModel{ended: make(map[uint64]int64), limits: [3]*limiter.Limit{
			{Name: "wide", Algorithm: limiter.Concurrency, Count: 1 + c.choose(4), Period: sec},
			{Name: "narrow", Algorithm: limiter.Concurrency, Count: c.choose(3), Period: 300 * ms},
			{Name: "log", Algorithm: limiter.SlidingLog, Count: 1 + c.choose(6), Period: 2 * sec},
		}}
		table := limiter.NewTestTable(limiter.TableOptions{MaxKeys: 64})
		now := epoch
		var history strings.Builder
		holds := uint64(0)
		unknown := uint64(1000)
		holdLimits := map[uint64][]int{} // by hold ID
		for range 60 {
			now += int64(pick(c, 0, 0, ms, 100*ms, 300*ms, 300*ms-1, sec, sec-1, 2*sec))
			if c.choose(10) == 0 {
				table.Sweep(limiter.At(now), 1<<20)
			}
			call := limiter.Call{
				Op: pick(c, limiter.Acquire, limiter.Acquire, limiter.Acquire, limiter.Renew, limiter.Renew, limiter.Release, limiter.Release,
					limiter.Hold, limiter.Hold, limiter.Occupy, limiter.Occupy, limiter.Confirm, limiter.Cancel, limiter.Take, limiter.Peek, limiter.Reset),
				Subject: testSubject, Lease: limiter.LeaseID{Lo: uint64(1 + c.choose(5))}, TTL: pick(c, sec, 300*ms, 50*ms, time.Hour),
			}
			on := pick(c, []int{0}, []int{1}, []int{0, 1}, []int{0, 2}, []int{1, 0, 2})
			if call.Op == limiter.Renew || call.Op == limiter.Release {
				on = slices.DeleteFunc(slices.Clone(on), func(i int) bool { return i == 2 })
			}
			if call.Op == limiter.Hold {
				holds++
				call.Hold.Lo = holds
				call.Lapse = pick(c, sec, 100*ms)
				holdLimits[holds] = on
			} else if call.Op.OfHold() {
				call.Hold.Lo = uint64(c.choose(int64(holds + 1)))
				if call.Hold.Lo == 0 { // use an unknown hold
					unknown++
					call.Hold.Lo = unknown
					holdLimits[unknown] = []int{0, 2}
				}
				on = holdLimits[call.Hold.Lo]
				if m.hasEnded(call.Hold.Lo) && now-m.ended[call.Hold.Lo] > int64(2*sec) {
					continue // the table may have forgotten the hold
				}
				call.Lease.Lo = 100 + call.Hold.Lo // each hold becomes a separate lease
			}
			for _, i := range on {
				call.Charges = append(call.Charges, limiter.Charge{Limit: m.limits[i], Tag: m.limits[i].Tag(), Cost: 1})
			}
			fmt.Fprintf(&history, "+%v op %d lease %d hold %d ttl %v on %v\n", time.Duration(now-epoch), call.Op, call.Lease.Lo, call.Hold.Lo, call.TTL, on)
			results := make([]limiter.Result, len(on))
			if err := table.Do(limiter.At(now), &call, results); err != nil {
				t.Fatalf("%s%v", &history, err)
			}
			admits := m.do(now, &call, on)
			for j, i := range on {
				if results[j].Allowed != admits[j] || results[j].Remaining != m.free(i) {
					t.Fatalf("%slimit %d: got %+v, want allowed %v, %d free", &history, i, results[j], admits[j], m.free(i))
				}
			}
		}
		table.Sweep(limiter.At(now+int64(time.Hour)), 1<<20)
		if table.Len() != 0 {
			t.Fatalf("%s%d counters are left", &history, table.Len())
		}
	})
}
