package limiter_test

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

func TestSettleCapsBucketDebt(t *testing.T) {
	const day, huge = 24 * time.Hour, 1_000_000_000
	hourly := limiter.Limit{Algorithm: limiter.TokenBucket, Count: 3, Period: time.Hour}
	for name, c := range map[string]struct {
		limit   limiter.Limit
		maxDebt time.Duration
		costs   []int64
		want    time.Duration
	}{
		"30 days":             {hourly, 0, []int64{huge}, 30 * day},
		"ten periods":         {limiter.Limit{Algorithm: limiter.TokenBucket, Count: 3, Period: 7 * day}, 0, []int64{huge}, 70 * day},
		"leaky bucket":        {limiter.Limit{Algorithm: limiter.LeakyBucket, Count: 3, Period: time.Hour, Burst: 5}, 0, []int64{huge}, 30 * day},
		"burst above the cap": {limiter.Limit{Algorithm: limiter.TokenBucket, Count: 1, Period: day, Burst: 100}, 0, []int64{huge}, 30 * day},
		"many settlements":    {hourly, 0, []int64{2000, 2000, limiter.MaxCount}, 30 * day},
		"below the cap":       {hourly, 0, []int64{32}, 10 * time.Hour},
		"configured":          {hourly, 2 * time.Hour, []int64{huge}, 2 * time.Hour},
		"less than one unit":  {hourly, time.Second, []int64{huge}, 20 * time.Minute},
	} {
		table := limiter.NewTestTable(limiter.TableOptions{MaxKeys: 100, MaxDebt: c.maxDebt})
		for i, cost := range c.costs {
			do(t, table, 0, settlementOf(withReceipt(&c.limit, i+1, 0), cost))
		}
		if r := do(t, table, 0, callOf(limiter.Take, testSubject, &c.limit, 1)); r.RetryAfter != c.want {
			t.Errorf("%s: retry after %v, want %v", name, r.RetryAfter, c.want)
		}
		if r := do(t, table, int64(c.want), callOf(limiter.Take, testSubject, &c.limit, 1)); !r.Allowed {
			t.Errorf("%s: denied after the wait", name)
		}
	}
}

func TestSettleChargesQuotasInFull(t *testing.T) {
	quota := limiter.Limit{Algorithm: limiter.Quota, Count: 3, Period: time.Hour}
	table := limiter.NewTestTable(limiter.TableOptions{MaxKeys: 100})
	do(t, table, 0, settlementOf(withReceipt(&quota, 1, 0), 1_000_000_000))
	if w := table.Window(limiter.CounterID{Subject: testSubject, Tag: quota.Tag(), Algorithm: limiter.Quota}); w.Used != 1_000_000_000 {
		t.Errorf("used %d, want the full cost", w.Used)
	}
}
