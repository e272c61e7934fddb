package limiter_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
)

const (
	logPeriod = 1000 * logStep
	logStep   = time.Second
)

func logOf(count int64) *limiter.Limit {
	return &limiter.Limit{Algorithm: limiter.SlidingLog, Count: count, Period: logPeriod}
}

// replicatedLog is the owner and the standby of testSubject.
type replicatedLog struct{ owner, standby *limiter.Table }

func newReplicatedLog(forget bool) replicatedLog {
	return replicatedLog{
		owner:   limiter.NewTable(limiter.TableOptions{Partitions: testPartitions, Forget: forget, Track: true}),
		standby: limiter.NewTable(limiter.TableOptions{Partitions: testPartitions, Forget: forget, Closed: true}),
	}
}

// flush sends the owner's edits in a message that takes the given time.
func (r replicatedLog) flush(t *testing.T, now int64, delay time.Duration) {
	t.Helper()
	r.owner.Flush(limiter.At(now), asEdits(func(p int, state []byte) {
		testkit.Must(t, r.standby.Update(limiter.At(now+int64(delay)), p, state))
	}))
}

// failOver returns a new pair that has the standby's state.
func (r replicatedLog) failOver(t *testing.T, now int64, forget bool) replicatedLog {
	t.Helper()
	p := partitionOf(testSubject)
	next := newReplicatedLog(forget)
	testkit.Must(t, next.owner.Deposit(limiter.At(now), p, r.standby.State(limiter.At(now), p)))
	return next
}

// loggedCall is an entry of the exact model of a log.
type loggedCall struct {
	at, units int64
	open      *limiter.Call // nil once it is settled
}

func unitsAfter(calls []loggedCall, start int64) (units int64) {
	for i := len(calls) - 1; i >= 0 && calls[i].at > start; i-- {
		units += calls[i].units
	}
	return units
}

// A coarse log counts every unit of the last period, and none that is a step older.
func TestCoarseLogAgainstExactModel(t *testing.T) {
	t.Parallel()
	for seed := range uint64(testkit.Pick(t, 8, 40)) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) { walkCoarseLog(t, seed) })
	}
}

func walkCoarseLog(t *testing.T, seed uint64) {
	t.Helper()
	random := rand.New(rand.NewPCG(seed, 1))
	l := logOf([]int64{limiter.MaxLogCount + 1, 50_000, 10_000_000, limiter.MaxCount}[seed%4])
	forget := seed/4%2 == 0
	pair := newReplicatedLog(forget)
	now := -int64(logPeriod)
	var model []loggedCall

	for i := range 3000 {
		gaps := []time.Duration{1, logStep / 10, logStep, 8 * logStep}
		now += random.Int64N(int64(gaps[random.IntN(len(gaps))]))
		cost := 1 + random.Int64N(l.Count/250)

		if len(model) > 0 && random.IntN(4) == 0 {
			c := &model[len(model)-1-random.IntN(min(len(model), 1<<random.IntN(11)))]
			if c.open != nil {
				actual := cost * random.Int64N(2)
				do(t, pair.owner, now, settlementOf(c.open, actual))
				model = settleModel(model, c, now, actual)
			}
		}

		most := l.Count - unitsAfter(model, now-int64(logPeriod))
		least := l.Count - unitsAfter(model, now-int64(logPeriod+logStep))
		call := withReceipt(l, i, cost)
		r := do(t, pair.owner, now, call)
		free := r.Remaining
		if r.Allowed {
			free += cost
			model = append(model, loggedCall{at: now, units: cost, open: call})
		}
		if free < least || free > max(most, 0) || r.Allowed != (cost <= free) || r.RetryAfter > logPeriod {
			t.Fatalf("call %d of cost %d, with %d to %d units free: %+v", i, cost, least, most, r)
		}

		if random.IntN(5) == 0 {
			pair.flush(t, now, 0)
			if random.IntN(100) == 0 {
				pair = pair.failOver(t, now, forget)
			}
		}
	}

	for _, table := range []*limiter.Table{pair.owner, pair.standby} {
		testkit.Must(t, table.Audit())
		table.Sweep(limiter.At(now+int64(48*time.Hour)), 1<<30)
		if table.Len() != 0 {
			t.Errorf("%d entries are still counted", table.Len())
		}
	}
}

// settleModel settles c, which is in model, at its actual cost.
func settleModel(model []loggedCall, c *loggedCall, now, actual int64) []loggedCall {
	c.open = nil
	if actual > c.units {
		return append(model, loggedCall{at: now, units: actual - c.units})
	}
	if c.at > now-int64(logPeriod) {
		c.units = actual
	}
	return model
}

func TestCoarseLogHasBoundedMemory(t *testing.T) {
	t.Parallel()
	l := logOf(limiter.MaxCount)
	for cost, most := range map[int64]int{1: 170, 1e9: 340} {
		pair := newReplicatedLog(true)
		for at := time.Duration(0); at < 2*logPeriod; at += logStep / 3 {
			r := take(t, pair.owner, l, at, cost)
			pair.flush(t, epoch+int64(at), time.Duration(at.Nanoseconds()%7)*time.Millisecond)
			if !r.Allowed || pair.owner.Len() > most || pair.standby.Len() > most {
				t.Fatalf("cost %d at %v: %+v, with %d and %d entries", cost, at, r, pair.owner.Len(), pair.standby.Len())
			}
		}
	}
}

func TestLogKeepsUsageWhenItsCountCrossesMaxLogCount(t *testing.T) {
	t.Parallel()
	table := newTable()
	take(t, table, logOf(5000), 0, 4000)
	if r := take(t, table, logOf(500_000), logStep/2, 100_000); r.Remaining != 396_000 {
		t.Errorf("under the higher count: %+v", r)
	}
	if r := take(t, table, logOf(5000), logPeriod, 1); r.Allowed || r.RetryAfter != logStep/2 {
		t.Errorf("under the lower count again: %+v", r)
	}
}

func TestStandbyFindsChargeInCoarseLogAfterSlowMessage(t *testing.T) {
	t.Parallel()
	l := logOf(50_000)
	pair := newReplicatedLog(true)
	estimate := withReceipt(l, 1, 1000)
	do(t, pair.owner, epoch, estimate)
	pair.flush(t, epoch, logStep/2)
	take(t, pair.owner, l, logStep/10, 1)
	now := epoch + int64(logStep)
	pair.flush(t, now, 0)

	pair = pair.failOver(t, now, true)
	if r := do(t, pair.owner, now, settlementOf(estimate, 0)); r.Remaining != 49_999 {
		t.Errorf("after the refund: %+v", r)
	}
}

func TestLargeLogEntriesSurviveEncoding(t *testing.T) {
	t.Parallel()
	const n = 65_535
	l := logOf(limiter.MaxCount)
	costs := []int64{n - 1, n, n + 1, 2 * n, 2*n + 1, n*n + 2*n, n*n + 2*n + 1, limiter.MaxCount / 2, n}
	pair := newReplicatedLog(true)
	for i, cost := range costs {
		take(t, pair.owner, l, time.Duration(i)*logStep, cost)
	}
	now := epoch + int64(logPeriod/2)
	pair.flush(t, now, 0)
	pair = pair.failOver(t, now, true)

	var freed []int64
	for i := range costs {
		leaves := logPeriod + time.Duration(i)*logStep
		before := take(t, pair.owner, l, leaves-1, 0)
		freed = append(freed, take(t, pair.owner, l, leaves, 0).Remaining-before.Remaining)
	}
	if !slices.Equal(freed, costs) {
		t.Errorf("the entries have %v units, want %v", freed, costs)
	}
}

func TestCompactingLogsReleasesTheirSpareBlocks(t *testing.T) {
	t.Parallel()
	table := limiter.NewNodeTable(limiter.TableOptions{})
	l := logOf(limiter.MaxCount)
	take(t, table, l, 0, 1e6)
	for at := logStep; at <= logPeriod; at += logStep {
		take(t, table, l, at, 1)
	}
	sixLeft := 2*logPeriod - 6*logStep
	take(t, table, l, sixLeft, 0)
	table.Sweep(limiter.At(epoch+int64(sixLeft)), 1<<30)
	testkit.Must(t, table.Audit())
	if table.Len() != 2 {
		t.Errorf("six calls take %d entries", table.Len())
	}
}

// BenchmarkCoarseLogMemory reports the live heap of keys that spend their count evenly in 50,000 calls.
func BenchmarkCoarseLogMemory(b *testing.B) {
	const keys, calls = 20, 50_000
	for _, count := range []int64{50_000, 10_000_000, limiter.MaxCount} {
		b.Run(fmt.Sprint("count=", count), func(b *testing.B) {
			table := limiter.NewNodeTable(limiter.TableOptions{})
			call := callOf(limiter.Take, testSubject, logOf(count), count/calls)
			results := make([]limiter.Result, 1)
			before := liveHeap()
			now := epoch
			for b.Loop() {
				for i := range keys * calls {
					now += int64(logPeriod / (keys * calls))
					call.Subject.Hi = uint64(i % keys)
					if err := table.Do(limiter.At(now), call, results); err != nil {
						b.Fatal(err)
					}
				}
			}
			b.ReportMetric(float64(liveHeap()-before)/keys, "bytes/key")
			b.ReportMetric(float64(table.Len())/keys, "entries/key")
		})
	}
}
