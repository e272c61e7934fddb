package limiter_test

import (
	"bytes"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// FuzzDeposit deposits arbitrary bytes. They must not affect other partitions, and a rejected state
// must change nothing.
func FuzzDeposit(f *testing.F) {
	f.Add([]byte{})
	f.Add([]byte{1})
	f.Add([]byte("\x01B979x\x000B10000000000000000\x00")) // a concurrency limit without holders
	reconciled := limiter.NewTable(limiter.TableOptions{Partitions: testPartitions})
	do(f, reconciled, epoch, reconcileCall(1, 1, 0))
	f.Add(reconciled.State(limiter.At(epoch), partitionOf(testSubject)))
	for seed := range uint64(30) {
		state := randomState(f, seed)
		f.Add(state)
		f.Add(slices.Insert(state, 1, 0x46)) // mark the state as a list of changes
	}
	f.Fuzz(func(t *testing.T, state []byte) {
		other := subject(1)
		for partitionOf(other) == partitionOf(testSubject) {
			other.Lo++
		}
		table := limiter.NewTable(limiter.TableOptions{Partitions: testPartitions, MaxKeys: 10, Forget: len(state)%2 == 0})
		bystander := callOf(limiter.Take, other, perHour(5), 3)
		bystander.Conserve = true // so that it is not forgotten
		do(t, table, epoch, bystander)
		now := limiter.At(epoch)
		p := partitionOf(testSubject)
		if err := table.Deposit(now, p, state); err != nil && table.Len() != 1 {
			t.Errorf("%v, and yet there are %d counters", err, table.Len())
		}
		for _, a := range limiter.Algorithms() {
			call := callOf(limiter.Take, testSubject, &limiter.Limit{Algorithm: a, Count: 5, Period: time.Second}, 1)
			call.Charges[0].Tag = 0
			call.Charges[0].Cooldown = time.Second
			call.Lease.Lo = 1
			call.TTL = time.Second
			call.Hold.Lo = 1
			call.Lapse = time.Second
			results := make([]limiter.Result, 1)
			for op := limiter.Take; op <= limiter.Settle; op++ {
				call.Op = op
				if op != limiter.Settle {
					call.Receipt = limiter.ReceiptID{Hi: uint64(a), Lo: uint64(op)}
				}
				if err := table.Do(now, call, results); err != nil {
					continue
				}
				if r := results[0]; r.Remaining < 0 || r.RetryAfter < limiter.Never || r.ResetAfter < 0 || r.Delay < 0 {
					t.Errorf("%v, op %d: %+v", a, op, r)
				}
			}
		}
		updateTwice(t, p, state)
		again := table.Withdraw(now, p)
		if err := table.Deposit(now, p, again); err != nil {
			t.Errorf("a withdrawn state was rejected: %v", err)
		}
		if twice := table.Withdraw(now, p); len(twice) != len(again) || table.Len() != 1 {
			t.Errorf("%d bytes became %d, and %d counters are left", len(again), len(twice), table.Len())
		}
		if r := do(t, table, epoch, callOf(limiter.Peek, other, perHour(5), 1)); r.Remaining != 2 {
			t.Errorf("a counter of another partition: %+v", r)
		}
	})
}

// updateTwice checks that applying the state to a replica is idempotent.
func updateTwice(t *testing.T, p int, state []byte) {
	t.Helper()
	copied := limiter.NewTable(limiter.TableOptions{Partitions: testPartitions, Closed: true})
	err := copied.Update(limiter.At(epoch), p, state)
	once := copied.Len()
	if again := copied.Update(limiter.At(epoch), p, state); !errors.Is(again, err) || copied.Len() != once || (err != nil && once != 0) {
		t.Errorf("%v and %d counters, then %v and %d", err, once, again, copied.Len())
	}
	copied.Withdraw(limiter.At(epoch), p)
	if copied.Len() != 0 {
		t.Errorf("%d counters are left", copied.Len())
	}
}

// randomState returns the state of testSubject's partition after a random history.
func randomState(t testing.TB, seed uint64) []byte {
	t.Helper()
	c := &bytesChooser{left: bytes.Repeat([]byte{byte(seed), byte(seed * 7), byte(seed * 31), 2, 1, byte(seed * 5), 0}, 100)}
	m := newHandoffModel(c)
	m.subjects = []limiter.Subject{testSubject}
	for range 30 {
		if failure := m.step(); failure != "" {
			t.Fatal(failure)
		}
	}
	p := partitionOf(testSubject)
	return m.tables[m.owner[p]].Withdraw(m.at(m.owner[p]), p)
}
