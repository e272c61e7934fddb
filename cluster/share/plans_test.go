package share

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/internal/testkit/clustertest"
	"github.com/murmurate/murmurate/limiter"
)

var softQuota = limiter.Limit{Algorithm: limiter.Quota, Count: 2, Period: time.Hour, Soft: true, NotifyAt: limiter.Thresholds{100}}

// atOwner applies the share's pending usage to a new table, and decides call there.
func (f *shareFixture) atOwner(t *testing.T, call *limiter.Call) limiter.Result {
	t.Helper()
	owner := limiter.NewNodeTable(limiter.TableOptions{MaxKeys: 64})
	now := f.share.clock.Now()
	results := make([]limiter.Result, 1)
	f.share.Apply(now, call.Subject, owner)
	if err := owner.Do(now, call, results); err != nil {
		t.Fatal(err)
	}
	return results[0]
}

func TestSoftUsageIsAdmittedAndReportedByTheOwner(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newShareFixture(t, "a", "b", "c")
		call, results := clustertest.Take(limiter.Subject{Lo: 1}, softQuota)
		f.share.Learn(call, []limiter.Result{{Allowed: true}}) // nothing remains
		for range 10 {
			if admitted(t, f.share, call, results, 1) != 1 || results[0].Crossed != 0 {
				t.Fatalf("the share answers %+v", results[0])
			}
		}
		if r := f.atOwner(t, call); r.Excess != 9 || r.Crossed != 1 {
			t.Errorf("the owner answers %+v", r)
		}
	})
}

func TestShareHonorsAReplicasPauseOrBan(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newShareFixture(t, "a", "b", "c")
		soft, results := clustertest.Take(limiter.Subject{Lo: 1}, softQuota)
		covered, _ := clustertest.Take(limiter.Subject{Lo: 2}, limiter.Limit{Algorithm: limiter.Quota, Count: 1, Period: time.Hour, Durable: true})
		covered.Charges[0].Cost = 0
		covered.Charges[0].Cooldown = time.Minute
		covered.Charges[0].CooldownOnly = true
		for i, call := range []*limiter.Call{soft, covered} {
			before := admitted(t, f.share, call, results, 3)
			f.share.Learn(call, []limiter.Result{{Cooling: true, Remaining: 9, RetryAfter: time.Second}})
			if admitted(t, f.share, call, results, 1) != 0 || before != 3 || results[0].RetryAfter != time.Second {
				t.Errorf("call %d: admitted %d before, and then %+v", i, before, results[0])
			}
		}
	})
}

func TestPauseOfAShareReachesTheOwner(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newShareFixture(t, "a", "b", "c")
		call, results := clustertest.Take(limiter.Subject{Lo: 1}, limiter.PerHour(2))
		for _, d := range []time.Duration{time.Second, 30 * time.Second, 2 * time.Second} {
			admitted(t, f.share, &limiter.Call{Op: limiter.Pause, Subject: call.Subject, Charges: call.Charges, TTL: d}, results, 1)
		}
		time.Sleep(10 * time.Second)
		admitted(t, f.share, call, results, 1)
		if r := f.atOwner(t, call); r.RetryAfter != 20*time.Second || results[0].RetryAfter != 20*time.Second {
			t.Errorf("the share answers %+v, and the owner %+v", results[0], r)
		}
	})
}
