package hotkey_test

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/murmurate/murmurate/cluster/hotkey"
	"github.com/murmurate/murmurate/limiter"
)

const (
	ms    = int64(time.Millisecond)
	start = int64(time.Hour)
)

func question(at int64, l limiter.Limit, cost int64) *hotkey.Question {
	call := &limiter.Call{Charges: []limiter.Charge{{Limit: &l, Tag: l.Tag(), Cost: cost}}}
	return &hotkey.Question{Call: call, Results: make([]limiter.Result, 1), At: at, Members: 3}
}

func TestWhichDenialsAreCached(t *testing.T) {
	t.Parallel()
	type change func(*hotkey.Question)
	nothing := func(*hotkey.Question) {}
	after := func(d int64) change { return func(q *hotkey.Question) { q.At = start + d } }
	extends := func(q *hotkey.Question) {
		q.Call.Charges[0].Cooldown = time.Hour
		q.Call.Charges[0].Extend = true
	}
	slots := func(q *hotkey.Question) { q.Call.Charges[0].Limit.Algorithm = limiter.Concurrency }
	for name, row := range map[string]struct {
		denied, next change
		want         bool
	}{
		"the same again":           {nothing, nothing, true},
		"a greater cost":           {nothing, func(q *hotkey.Question) { q.Call.Charges[0].Cost++ }, true},
		"a hold":                   {nothing, func(q *hotkey.Question) { q.Call.Op = limiter.Hold }, true},
		"within a second":          {nothing, after(990 * ms), true},
		"a second after the call":  {nothing, after(1000 * ms), false},
		"its wait after the call":  {func(q *hotkey.Question) { q.Results[0].RetryAfter = 50 * time.Millisecond }, after(50 * ms), false},
		"a smaller cost":           {nothing, func(q *hotkey.Question) { q.Call.Charges[0].Cost-- }, false},
		"a limit that was raised":  {nothing, func(q *hotkey.Question) { q.Call.Charges[0].Limit.Count++ }, false},
		"another key in its place": {nothing, func(q *hotkey.Question) { q.Call.Subject.Lo++ }, false},
		"a look":                   {nothing, func(q *hotkey.Question) { q.Call.Op = limiter.Peek }, false},
		"an estimate":              {nothing, func(q *hotkey.Question) { q.Call.Receipt.Lo = 1 }, false},
		"units that are only held": {func(q *hotkey.Question) { q.Results[0].Contended = true }, nothing, false},
		"the word of a share":      {func(q *hotkey.Question) { q.Results[0].Source = limiter.SourceShare }, nothing, false},
		"a cool-down that extends": {extends, extends, false},
		"slots":                    {slots, slots, false},
	} {
		c := hotkey.New(hotkey.Options{})
		denied := question(start, limiter.PerHour(10), 2)
		next := question(start+40*ms, limiter.PerHour(10), 2)
		denied.Results[0].RetryAfter = time.Minute
		row.denied(denied)
		c.Learn(denied, start+30*ms, true)
		row.next(next)
		if c.Answer(next) != row.want {
			t.Errorf("%s: answered from memory: %t", name, !row.want)
		}
	}
}

// A cached denial equals the owner's answer, including its wait.
func TestCachedDenialsMatchTheOwner(t *testing.T) {
	t.Parallel()
	algorithms := slices.DeleteFunc(limiter.Algorithms(), func(a limiter.Algorithm) bool { return a == limiter.Concurrency })
	remembered := 0
	rapid.Check(t, func(t *rapid.T) {
		l := limiter.Limit{Algorithm: rapid.SampledFrom(algorithms).Draw(t, "algorithm"), Count: rapid.Int64Range(0, 9).Draw(t, "count"), Period: 3 * time.Second}
		c := hotkey.New(hotkey.Options{})
		owner := limiter.NewNodeTable(limiter.TableOptions{MaxKeys: 64})
		now := start
		for range 100 {
			now += rapid.Int64Range(0, 400).Draw(t, "pause") * ms
			q := question(now, l, rapid.Int64Range(1, 5).Draw(t, "cost"))
			said := make([]limiter.Result, 1)
			if rapid.IntRange(0, 30).Draw(t, "reset") == 17 {
				q.Call.Op = limiter.Reset
			}
			if err := owner.Do(limiter.At(now), q.Call, said); err != nil {
				t.Fatal(err)
			}
			if !c.Answer(q) {
				q.Results = said
				c.Learn(q, now, true)
				continue
			}
			remembered++
			if late := q.Results[0].RetryAfter - said[0].RetryAfter; said[0].Allowed || q.Results[0].Allowed || late < 0 || late > time.Microsecond {
				t.Fatalf("from memory %+v, the owner %+v", q.Results[0], said[0])
			}
		}
	})
	if remembered == 0 {
		t.Error("nothing was answered from memory")
	}
}

func TestDenialFromBeforeAResetIsNotCached(t *testing.T) {
	t.Parallel()
	c := hotkey.New(hotkey.Options{})
	denied := question(start, limiter.PerHour(10), 1)
	reset := question(start+ms, limiter.PerHour(10), 1)
	denied.Results[0].RetryAfter = time.Minute
	reset.Call.Op = limiter.Reset
	c.Learn(reset, start+2*ms, true)
	c.Learn(denied, start+3*ms, true)
	if c.Answer(question(start+4*ms, limiter.PerHour(10), 1)) {
		t.Error("denied from memory after the reset")
	}
}

func TestCachedDenialReportsNoThreshold(t *testing.T) {
	t.Parallel()
	c := hotkey.New(hotkey.Options{})
	q := question(start, limiter.PerHour(10), 1)
	q.Results[0] = limiter.Result{RetryAfter: time.Minute, Crossed: 1}
	c.Learn(q, start, true)
	if !c.Answer(q) || q.Results[0].Crossed != 0 {
		t.Errorf("got %+v", q.Results[0])
	}
}
