package limiter

import (
	"testing"
	"time"
)

func TestLimitConstructors(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct{ got, want Limit }{
		"second": {PerSecond(3), Limit{Algorithm: TokenBucket, Count: 3, Period: time.Second}},
		"minute": {PerMinute(3), Limit{Algorithm: TokenBucket, Count: 3, Period: time.Minute}},
		"hour":   {PerHour(3), Limit{Algorithm: TokenBucket, Count: 3, Period: time.Hour}},
		"day":    {PerDay(3), Limit{Algorithm: TokenBucket, Count: 3, Period: 24 * time.Hour}},
		"with all": {
			Per(3, 250*time.Millisecond).WithBurst(7).WithAlgorithm(LeakyBucket).WithName("slow"),
			Limit{Name: "slow", Algorithm: LeakyBucket, Count: 3, Period: 250 * time.Millisecond, Burst: 7},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if row.got != row.want {
				t.Errorf("got %+v, want %+v", row.got, row.want)
			}
			if err := row.got.Validate(); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestWithMethodsDoNotModifyTheLimit(t *testing.T) {
	t.Parallel()
	base := PerMinute(100)
	_ = base.WithBurst(20).WithName("other").WithAlgorithm(SlidingLog)
	if base != PerMinute(100) {
		t.Errorf("the base became %+v", base)
	}
}

// These are the figures in the comments of Per and PerMinute.
func TestPerMinuteAdmitsNineInItsFirstMinute(t *testing.T) {
	t.Parallel()
	for want, limit := range map[int]Limit{9: PerMinute(5), 5: PerMinute(5).WithAlgorithm(SlidingLog)} {
		table := NewTestTable(TableOptions{})
		results := make([]Result, 1)
		admitted := 0
		for elapsed := time.Duration(0); elapsed <= 59*time.Second; elapsed += 100 * time.Millisecond {
			call := Call{Op: Take, Subject: Subject{Hi: 1, Lo: 2}, Charges: []Charge{{Limit: &limit, Tag: limit.Tag(), Cost: 1}}}
			err := table.Do(At(int64(time.Hour+elapsed)), &call, results)
			if err != nil {
				t.Fatal(err)
			}
			if results[0].Allowed {
				admitted++
			}
		}
		if admitted != want {
			t.Errorf("%v admitted %d in 59 s, want %d", limit.Algorithm, admitted, want)
		}
	}
}
