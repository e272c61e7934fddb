package limiter_test

import (
	"errors"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/limiter/keyspace"
)

// filler makes the i-th call of a caller who wants to fill a table. The calls are conserved, so that
// the table cannot forget their entries.
type filler struct {
	origin limiter.Origin
	call   func(i int) *limiter.Call
}

func fillers() map[string]filler {
	const year = 365 * day
	inline := func(op limiter.Op, key int, l limiter.Limit) *limiter.Call {
		call := callOf(op, subject(key), &l, 1)
		call.Charges[0].Origin = limiter.OriginInline
		call.Conserve = true
		return call
	}
	set := func(o limiter.Origin) filler {
		return filler{o, func(i int) *limiter.Call {
			expiry := keyspace.Expiry{When: keyspace.ExpireAfter, Millis: year.Milliseconds()}
			call := limiter.NewUpdate(o, subject(i), []keyspace.CounterOp{{Kind: keyspace.OpSet, Value: 1, Expiry: expiry}})
			call.Conserve = true
			return &call
		}}
	}
	return map[string]filler{
		"redis": set(limiter.OriginRedis),
		"envoy": set(limiter.OriginEnvoy),
		"quotas": {limiter.OriginInline, func(i int) *limiter.Call {
			return inline(limiter.Take, i, limiter.Limit{Algorithm: limiter.Quota, Count: 1, Period: year})
		}},
		"one long log": {limiter.OriginInline, func(int) *limiter.Call {
			return inline(limiter.Take, 0, limiter.Limit{Algorithm: limiter.SlidingLog, Count: 10_000, Period: year})
		}},
		"receipts": {limiter.OriginInline, func(i int) *limiter.Call {
			call := inline(limiter.Take, 0, limiter.Limit{Algorithm: limiter.TokenBucket, Count: 1, Burst: 10_000, Period: year})
			call.Receipt = limiter.ReceiptID{Lo: uint64(i + 1)}
			return call
		}},
		"leases": {limiter.OriginInline, func(i int) *limiter.Call {
			call := inline(limiter.Acquire, i, limiter.Limit{Algorithm: limiter.Concurrency, Count: 1, Period: day})
			call.Lease = limiter.LeaseID{Lo: uint64(i + 1)}
			call.TTL = day
			return call
		}},
	}
}

// fillUp calls until the table is full, and returns how many calls it took.
func fillUp(t *testing.T, table *limiter.Table, call func(i int) *limiter.Call) int {
	t.Helper()
	for i := range 5000 {
		err := table.Do(limiter.At(epoch+int64(i)), call(i), make([]limiter.Result, 1))
		if errors.Is(err, limiter.ErrFull) {
			return i
		}
		testkit.Must(t, err)
	}
	t.Fatal("the table is never full")
	return 0
}

func policyCall(i int) *limiter.Call {
	call := callOf(limiter.Take, subject(-1-i), &limiter.Limit{Algorithm: limiter.Quota, Count: 1, Period: day}, 1)
	call.Conserve = true
	return call
}

// In a table of 100 entries, new keys may borrow this many from their origin's reserve; see essential.go.
const (
	policyBorrows = 6
	redisBorrows  = 2
)

// policyRoom is what such a table has for a policy, whatever the other origins do.
const policyRoom = 50 + policyBorrows

func TestOtherOriginsLeaveHalfForPolicies(t *testing.T) {
	t.Parallel()
	for name, f := range fillers() {
		t.Run(name, func(t *testing.T) {
			options := limiter.TableOptions{MaxKeys: 100, Partitions: 1}
			table := limiter.NewTestTable(options)
			table.ReserveForPolicies(true)
			fillUp(t, table, f.call)
			if got := table.Room(f.origin); got != 0 {
				t.Errorf("room for %d more", got)
			}
			if got := fillUp(t, table, policyCall); got != policyRoom {
				t.Fatalf("policies got %d counters, want %d", got, policyRoom)
			}

			// The origins survive a handoff.
			now := limiter.At(epoch + int64(sec))
			next := limiter.NewTestTable(options)
			testkit.Must(t, next.Deposit(now, 0, table.Withdraw(now, 0)))
			if table.Entries(f.origin)+table.Entries(limiter.OriginPolicy) != 0 {
				t.Error("the emptied table still counts some")
			}
			for _, other := range []limiter.Origin{limiter.OriginPolicy, f.origin%3 + 1} {
				if got := next.Purge(other); got != 0 {
					t.Errorf("purging %v deleted %d", other, got)
				}
			}
			if next.Purge(f.origin) == 0 || next.Len() != policyRoom || next.Entries(limiter.OriginPolicy) != policyRoom {
				t.Errorf("%d entries after the purge, want the %d of the policy", next.Len(), policyRoom)
			}
		})
	}
}

func TestReserveShrinksAsPoliciesUseIt(t *testing.T) {
	t.Parallel()
	for policies, want := range map[int]int{0: 100, 1: 50, 40: 50, 70: 30 + redisBorrows} {
		table := limiter.NewTestTable(limiter.TableOptions{MaxKeys: 100})
		for i := range policies {
			do(t, table, epoch, policyCall(i))
		}
		if got := fillUp(t, table, fillers()["redis"].call); got != want {
			t.Errorf("beside %d counters of policies: %d of Redis, want %d", policies, got, want)
		}
	}
}

func TestHandoffDoesNotTakeTheRoomOfPolicies(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"redis", "one long log", "leases"} {
		options := limiter.TableOptions{MaxKeys: 100, Partitions: 1}
		staying := limiter.NewTestTable(options)
		leaving := limiter.NewTestTable(options)
		for i, table := range []*limiter.Table{staying, leaving} {
			table.ReserveForPolicies(true)
			fillUp(t, table, func(n int) *limiter.Call {
				call := fillers()[name].call(n)
				call.Subject.Hi += uint64(i) << 32
				return call
			})
		}
		now := limiter.At(epoch + int64(sec))
		testkit.Must(t, staying.Deposit(now, 0, leaving.Withdraw(now, 0)))
		if got := fillUp(t, staying, policyCall); got != policyRoom {
			t.Errorf("%s: policies got %d counters, want %d", name, got, policyRoom)
		}
	}
}
