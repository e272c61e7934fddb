package limiter_test

import (
	"errors"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/limiter/keyspace"
)

// valueFunc is a program on one key.
type valueFunc func(v *keyspace.Value, within time.Duration) bool

func (f valueFunc) Run(p *keyspace.Program, within time.Duration) bool {
	return f(&p.Values[0], within)
}

// valueTable is a table of one partition, with a clock.
type valueTable struct {
	*limiter.Table
	t   *testing.T
	now limiter.Instant
}

func newValueTable(t *testing.T, o limiter.TableOptions) *valueTable {
	o.Partitions = 1
	return &valueTable{limiter.NewTestTable(o), t, counterNow}
}

func (v *valueTable) wait(d time.Duration) *valueTable {
	v.now = limiter.At(v.now.Wall + int64(d))
	return v
}

func (v *valueTable) run(key uint64, f valueFunc) error {
	call := limiter.NewExecute(counterKey.Lo, &keyspace.Program{Keys: []uint64{key}, Runner: f})
	return new(cluster.ProgramTurns).Finish(call.Program, 0, time.Hour, func() error { return v.Do(v.now, &call, make([]limiter.Result, 1)) })
}

func (v *valueTable) trySet(key uint64, to keyspace.Value) error {
	return v.run(key, func(value *keyspace.Value, _ time.Duration) bool { *value = to; return true })
}

func (v *valueTable) set(to keyspace.Value) *valueTable {
	v.t.Helper()
	testkit.Must(v.t, v.trySet(counterKey.Hi, to))
	return v
}

func (v *valueTable) want(want keyspace.Value) {
	v.t.Helper()
	var got keyspace.Value
	testkit.Must(v.t, v.run(counterKey.Hi, func(value *keyspace.Value, _ time.Duration) bool { got = *value; return true }))
	if !got.Expires {
		got.End = 0
	}
	if got != want {
		v.t.Errorf("the value is %+v, want %+v", got, want)
	}
}

func (v *valueTable) add(n int64) keyspace.CounterResult {
	call := limiter.NewUpdate(limiter.OriginRedis, counterKey, []keyspace.CounterOp{{Kind: keyspace.OpAdd, Value: n}})
	results := make([]limiter.Result, 1)
	testkit.Must(v.t, v.Do(v.now, &call, results))
	return call.Counter[0].Result
}

func intValue(n int64) keyspace.Value     { return keyspace.Value{Kind: keyspace.Integer, Int: n} }
func stringValue(s string) keyspace.Value { return keyspace.Value{Kind: keyspace.String, Data: s} }

func TestProgramsAndCountersShareKeys(t *testing.T) {
	t.Parallel()
	v := newValueTable(t, limiter.TableOptions{})
	v.add(3)
	v.want(intValue(3))
	if got := v.set(intValue(10)).add(1); got.Value != 11 {
		t.Errorf("adding to an integer value: %+v", got)
	}
	if got := v.set(stringValue("a")).add(1); got != (keyspace.CounterResult{NeedsProgram: true}) {
		t.Errorf("adding to a string: %+v", got)
	}
	v.want(stringValue("a"))
	v.set(keyspace.Value{}).add(1)
	v.want(intValue(1))
}

func TestMergeKeepsTheLaterWrite(t *testing.T) {
	t.Parallel()
	for _, later := range []keyspace.Value{intValue(2), intValue(200), stringValue("0.5"), {}} {
		a := newValueTable(t, limiter.TableOptions{}).set(intValue(90))
		b := newValueTable(t, limiter.TableOptions{})
		testkit.Must(t, b.Deposit(b.now, 0, a.State(a.now, 0)))
		b.set(later) // at the same time by the clock
		ofA := a.State(a.now, 0)
		ofB := b.State(b.now, 0)
		testkit.Must(t, errors.Join(a.Deposit(a.now, 0, ofB), b.Deposit(b.now, 0, ofA)))
		a.want(later)
		b.want(later)
	}
}

func TestReplicaFollowsValues(t *testing.T) {
	t.Parallel()
	owner := newValueTable(t, limiter.TableOptions{Track: true})
	replica := newValueTable(t, limiter.TableOptions{})
	follows := func(want keyspace.Value) {
		t.Helper()
		replica.Close(0)
		owner.Changed(owner.now, func(p int, state []byte) { testkit.Must(t, replica.Update(replica.now, p, state)) })
		replica.Open(0)
		replica.want(want)
		if replica.Len() != owner.Len() {
			t.Errorf("the replica has %d entries, and the owner %d", replica.Len(), owner.Len())
		}
	}
	owner.add(1)
	follows(intValue(1))
	for _, v := range []keyspace.Value{stringValue(strings.Repeat("x", 1000)), {}, intValue(math.MinInt64)} {
		owner.set(v)
		follows(v)
	}
	if n := owner.Purge(limiter.OriginRedis); n != 1 || owner.Len() != 0 {
		t.Errorf("purged %d, and %d entries are left", n, owner.Len())
	}
	follows(keyspace.Value{})
}

func TestTruncatedValuesAreRefused(t *testing.T) {
	t.Parallel()
	v := newValueTable(t, limiter.TableOptions{}).set(stringValue("abc"))
	state := v.Withdraw(v.now, 0)
	for n := range state {
		if err := v.Deposit(v.now, 0, state[:n]); !errors.Is(err, limiter.ErrState) || v.Len() != 0 {
			t.Errorf("%d bytes: %v, and %d entries", n, err, v.Len())
		}
	}
}

func TestValueInUseOutlivesItsMaximumLife(t *testing.T) {
	t.Parallel()
	v := newValueTable(t, limiter.TableOptions{}).set(stringValue("settings"))
	for range 10 {
		v.wait(24*time.Hour - time.Second).want(stringValue("settings"))
	}
	v.wait(26 * time.Hour).want(keyspace.Value{})
}

func TestValuesLeaveRoomForPolicies(t *testing.T) {
	t.Parallel()
	v := newValueTable(t, limiter.TableOptions{MaxKeys: 1000})
	large := stringValue(strings.Repeat("x", 512)) // 10 entries
	v.ReserveForPolicies(true)
	for key := range uint64(50) {
		testkit.Must(t, v.trySet(key, large))
	}
	if err := v.trySet(1, stringValue(large.Data+large.Data)); !errors.Is(err, limiter.ErrFull) || v.Room(limiter.OriginPolicy) != 500 {
		t.Errorf("growing a value: %v, with room for %d policy counters", err, v.Room(limiter.OriginPolicy))
	}
	v.want(large)
	v.set(stringValue(strings.Repeat("y", 512))).set(keyspace.Value{})
	testkit.Must(t, v.trySet(50, large))
	v.Sweep(v.wait(26*time.Hour).now, math.MaxInt)
	if v.Len() != 0 || v.Entries(limiter.OriginRedis) != 0 {
		t.Errorf("%d entries are left", v.Len())
	}
}

func TestSlowProgramIsAtomicWithoutTheLock(t *testing.T) {
	t.Parallel()
	v := newValueTable(t, limiter.TableOptions{}).set(intValue(1))
	multiply := func(by int64, meanwhile func()) (runs int, err error) {
		err = v.run(counterKey.Hi, func(value *keyspace.Value, within time.Duration) bool {
			value.Int *= by
			if within == 0 {
				return false
			}
			runs++
			if runs == 1 {
				meanwhile()
			}
			return true
		})
		return runs, err
	}
	if runs, err := multiply(10, func() { v.add(1) }); runs != 2 || err != nil {
		t.Errorf("a write: %d runs, %v", runs, err)
	}
	v.want(intValue(20))
	if runs, err := multiply(1, func() { v.add(1) }); runs != 1 || err != nil {
		t.Errorf("a read: %d runs, %v", runs, err)
	}
	if _, err := multiply(10, func() { v.Close(0) }); !errors.Is(err, limiter.ErrElsewhere) {
		t.Errorf("during a handoff: %v", err)
	}
	v.Open(0)
	v.want(intValue(21))
}
