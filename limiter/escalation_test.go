package limiter_test

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// banning returns a call on a limit of 1 per second, with bans of a minute, ten minutes and an hour.
func banning(op limiter.Op) *limiter.Call {
	call := callOf(op, testSubject, new(limiter.PerSecond(1)), 1)
	call.Charges[0].Cooldown = time.Minute
	call.Charges[0].Escalation = &limiter.Escalation{Then: []time.Duration{10 * time.Minute, time.Hour}, ForgetAfter: 2 * time.Hour}
	return call
}

// wantWait decides call, and checks that it is admitted or, if want is not 0, cooling for that long.
func (m *movingTable) wantWait(call *limiter.Call, want time.Duration) {
	m.Helper()
	if r := m.do(call); r.RetryAfter != want || r.Allowed != (want == 0) || r.Cooling == r.Allowed {
		m.Errorf("op %d after %v: %+v, want a wait of %v", call.Op, m.after, r, want)
	}
}

// offend waits, exceeds the limit of banning, and checks the ban.
func (m *movingTable) offend(wait, want time.Duration) {
	m.Helper()
	m.after += wait
	m.wantWait(banning(limiter.Take), 0)
	m.wantWait(banning(limiter.Take), want)
}

func TestEscalation(t *testing.T) {
	t.Parallel()
	withMoves(t, "grows and is forgotten", func(m *movingTable) {
		m.offend(0, time.Minute)
		m.offend(time.Minute, 10*time.Minute)
		for range 10 {
			m.offend(time.Hour, time.Hour)
		}
		m.offend(3*time.Hour-1, time.Hour)
		m.offend(3*time.Hour, time.Minute)
		m.do(banning(limiter.Reset))
		m.offend(0, time.Minute)
	})
	withMoves(t, "attempts are no offenses", func(m *movingTable) {
		m.offend(0, time.Minute)
		m.after += 20 * time.Second
		attempt := banning(limiter.Take)
		m.wantWait(attempt, 40*time.Second)
		attempt.Charges[0].Extend = true
		m.wantWait(attempt, time.Minute)
		m.offend(time.Minute, 10*time.Minute)
	})
	withMoves(t, "a refund undoes only its own offense", func(m *movingTable) {
		m.offend(0, time.Minute)
		m.after += time.Minute
		m.do(banning(limiter.Refund))
		m.offend(0, 10*time.Minute)
		m.do(banning(limiter.Refund))
		m.offend(0, 10*time.Minute)
	})
}

func TestCooldownOnly(t *testing.T) {
	t.Parallel()
	withMoves(t, "covered", func(m *movingTable) {
		covered := banning(limiter.Take)
		covered.Charges[0].Cost = 0
		covered.Charges[0].CooldownOnly = true
		covered.Charges[0].Extend = true
		covered.ID = limiter.CallID{Lo: 1}
		m.wantWait(covered, 0)
		if m.table.Len() != 0 {
			m.Errorf("it took %d entries", m.table.Len())
		}
		m.do(banning(limiter.Take))
		m.wantWait(covered, 0) // used up, but not banned
		m.offend(time.Second, time.Minute)
		m.offend(time.Minute, 10*time.Minute)
		m.after += 4 * time.Minute
		m.wantWait(covered, 6*time.Minute)
		m.after += 6 * time.Minute
		m.wantWait(covered, 0)
	})
}
