package offline

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster/share"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// backlogKeys is the number of keys with pending usage after a short outage.
const backlogKeys = 6000

// withBacklog returns a share that has a check to deliver for each key.
func withBacklog(t *testing.T, owner func(*limiter.Call) string) *trial {
	s := newTrial(t)
	var err error
	s.Machine, err = Open(s.now, Options{Partitions: ring.Partitions, Sender: 1 << 32, Owner: owner}, nil)
	s.must(err)
	s.addBacklog()
	return s
}

// addBacklog admits checks of new keys.
func (s *trial) addBacklog() {
	for i := range uint64(backlogKeys) {
		call := take(1)
		call.Subject = limiter.Subject{Hi: uint64(s.now.Wall), Lo: i * 0x9e3779b97f4a7c15}
		s.check(call)
	}
}

// deliverFor sends batches for the given time. answer fails some calls, and returns how long the batch takes.
func (s *trial) deliverFor(d time.Duration, answer func([]limiter.Job) time.Duration) {
	end := s.now.Wall + int64(d)
	for s.now.Wall < end && s.Pending() > 0 {
		b := s.Next(s.now)
		s.write()
		if len(b.Jobs) > 0 {
			s.wait(answer(b.Jobs))
			if s.Answered(s.now, b) > 0 {
				continue
			}
		}
		s.wait(share.DeliveryInterval)
	}
}

// The owner stores 200 calls a second, and also spends that time on calls whose sender has given up.
func TestSlowOwnerWorksOffTheBacklog(t *testing.T) {
	const perCall = 5 * time.Millisecond
	s := withBacklog(t, nil)
	var busyUntil int64
	sent := 0
	s.deliverFor(backlogKeys*perCall*5/4, func(jobs []limiter.Job) time.Duration {
		sent += len(jobs)
		busyUntil = max(busyUntil, s.now.Wall)
		for i := range jobs {
			busyUntil += int64(perCall)
			if busyUntil > s.now.Wall+int64(share.SendTimeout) {
				jobs[i].Err = errLost
			}
		}
		return min(time.Duration(busyUntil-s.now.Wall), share.SendTimeout)
	})
	if s.Pending() > 0 || sent > backlogKeys*11/10 {
		t.Errorf("%d of %d calls are pending after %d were sent", s.Pending(), backlogKeys, sent)
	}
}

func TestQuickOwnerSoonGetsFullBatches(t *testing.T) {
	s := withBacklog(t, nil)
	batches := 0
	s.deliverFor(time.Second, func(jobs []limiter.Job) time.Duration {
		batches++
		if batches < 8 {
			jobs[0].Err = limiter.ErrFull // a refusal is an answer
		}
		return 50 * time.Millisecond
	})
	if s.Pending() > 0 || batches > 12 {
		t.Errorf("%d calls are pending after %d batches, want none after at most 12", s.Pending(), batches)
	}

	s.addBacklog()
	s.Next(s.now) // numbers the checks
	s.write()
	if calls := len(s.Next(s.now).Jobs); calls < minWindow || calls >= 2*minWindow {
		t.Errorf("the next backlog starts with %d calls, want about %d", calls, minWindow)
	}
}

func TestFailingCallsDoNotStarveTheOthers(t *testing.T) {
	fails := func(call *limiter.Call) bool { return ring.Partition(call.Subject.Point())%3 == 0 }
	twoOwners := func(call *limiter.Call) string {
		if fails(call) {
			return "silent"
		}
		return "healthy"
	}
	for name, row := range map[string]struct {
		owner        func(*limiter.Call) string
		batch, total time.Duration
	}{
		"another owner is silent":  {twoOwners, share.SendTimeout, 25 * time.Second},
		"their owner refuses them": {nil, share.DeliveryInterval, time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			s := withBacklog(t, row.owner)
			failing := 0
			for counter := range s.spent {
				if fails(&limiter.Call{Subject: counter.Subject}) {
					failing++
				}
			}
			s.deliverFor(row.total, func(jobs []limiter.Job) time.Duration {
				for i := range jobs {
					if fails(jobs[i].Call) {
						jobs[i].Err = errLost
					}
				}
				return row.batch
			})
			if s.Pending() != failing {
				t.Errorf("%d calls are pending, want only the %d that fail", s.Pending(), failing)
			}
		})
	}
}
