package limiter_test

import (
	"errors"
	"testing"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

func pauseFor(d time.Duration) *limiter.Call {
	call := callOf(limiter.Pause, testSubject, perHour(1), 1)
	call.TTL = d
	return call
}

func TestPause(t *testing.T) {
	t.Parallel()
	for _, a := range limiter.Algorithms() {
		withMoves(t, a.String(), func(m *movingTable) {
			m.wantWait(pauseFor(time.Second), time.Second)
			m.wantWait(pauseFor(time.Minute), time.Minute)
			m.after += 10 * time.Second
			m.wantWait(pauseFor(time.Second), 50*time.Second)
			for _, op := range []limiter.Op{limiter.Take, limiter.Peek, limiter.Hold, limiter.Acquire} {
				call := callOf(op, testSubject, limitOf10(a), 1)
				call.Hold = limiter.HoldID{Lo: 1}
				call.Lapse = time.Second
				call.Lease = limiter.LeaseID{Lo: 1}
				call.TTL = time.Second
				m.wantWait(call, 50*time.Second)
			}
			m.wantWait(callOf(limiter.Take, limiter.Subject{Hi: 9, Lo: testSubject.Lo}, limitOf10(a), 1), 0)
			m.after = time.Minute
			m.wantWait(callOf(limiter.Take, testSubject, limitOf10(a), 10), 0)
		})
	}
	withMoves(t, "is no offense", func(m *movingTable) {
		m.do(pauseFor(time.Second))
		m.wantWait(banning(limiter.Take), time.Second)
		m.offend(time.Second, time.Minute)
	})
	withMoves(t, "settlement and reset", func(m *movingTable) {
		l := limitOf10(limiter.Quota)
		estimate := withReceipt(l, 1, 5)
		m.do(estimate)
		m.do(pauseFor(time.Minute))
		m.wantWait(settlementOf(estimate, 2), 0)
		if r := m.do(callOf(limiter.Peek, testSubject, l, 1)); r.Allowed || r.Remaining != 8 {
			m.Errorf("during the pause: %+v", r)
		}
		m.do(callOf(limiter.Reset, testSubject, l, 1))
		m.wantWait(callOf(limiter.Take, testSubject, l, 1), 0)
	})
}

func TestInvalidPausesAndBans(t *testing.T) {
	t.Parallel()
	costly := banning(limiter.Take)
	endless := banning(limiter.Take)
	costly.Charges[0].CooldownOnly = true
	endless.Charges[0].Escalation.Then[0] = limiter.MaxCooldown + 1
	for i, call := range []*limiter.Call{pauseFor(0), pauseFor(limiter.MaxPause + 1), costly, endless} {
		err := newTable().Do(limiter.At(epoch), call, make([]limiter.Result, 1))
		if _, invalid := errors.AsType[*limiter.CallError](err); !invalid {
			t.Errorf("call %d: %v", i, err)
		}
	}
}
