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
		table := limiter.NewTable(limiter.TableOptions{MaxKeys: 100, MaxDebt: c.maxDebt})
		for i, cost := range c.costs {
			callAt(t, table, 0, limiter.Call{Op: limiter.Settle, Receipt: limiter.ReceiptID{Lo: uint64(i + 1)}}, &c.limit, cost)
		}
		if r := callAt(t, table, 0, limiter.Call{}, &c.limit, 1); r.RetryAfter != c.want {
			t.Errorf("%s: retry after %v, want %v", name, r.RetryAfter, c.want)
		}
		if r := callAt(t, table, c.want, limiter.Call{}, &c.limit, 1); !r.Allowed {
			t.Errorf("%s: denied after the wait", name)
		}
	}
}

func TestSettleChargesQuotasInFull(t *testing.T) {
	quota := limiter.Limit{Algorithm: limiter.Quota, Count: 3, Period: time.Hour}
	table := limiter.NewTable(limiter.TableOptions{MaxKeys: 100})
	callAt(t, table, 0, limiter.Call{Op: limiter.Settle, Receipt: limiter.ReceiptID{Lo: 1}}, &quota, 1_000_000_000)
	if w := table.Window(limiter.CounterID{Tag: quota.Tag(), Algorithm: limiter.Quota}); w.Used != 1_000_000_000 {
		t.Errorf("used %d, want the full cost", w.Used)
	}
}

func callAt(t *testing.T, table *limiter.Table, at time.Duration, call limiter.Call, l *limiter.Limit, cost int64) limiter.Result {
	t.Helper()
	call.Charges = []limiter.Charge{{Limit: l, Tag: l.Tag(), Cost: cost}}
	results := make([]limiter.Result, 1)
	if err := table.Do(limiter.At(int64(at)), &call, results); err != nil {
		t.Fatal(err)
	}
	return results[0]
}
