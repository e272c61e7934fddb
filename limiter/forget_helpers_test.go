package limiter_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/limiter/keyspace"
)

// The groups of the tests of forgetting.
const (
	apiGroup = 0xfff00001 + iota
	loginGroup
	planGroup
	otherGroup
)

// crowd makes calls on a table that forgets, and replicates it. Each call takes a microsecond, so
// the limits of ruleOf do not refill during a test.
type crowd struct {
	t              testing.TB
	random         *rand.Rand
	table, replica *limiter.Table
	now            limiter.Instant
}

func newCrowd(t testing.TB, maxKeys int, seed uint64) *crowd {
	c := &crowd{t: t, random: rand.New(rand.NewPCG(seed, 62)), now: limiter.At(epoch)}
	c.table = limiter.NewNodeTable(limiter.TableOptions{MaxKeys: maxKeys, Partitions: min(maxKeys/8, 1024), Track: true})
	c.replica = c.closedTable()
	return c
}

func (c *crowd) closedTable() *limiter.Table {
	o := c.table.Options()
	o.Closed = true
	return limiter.NewTable(o)
}

// rule is one limit of a group.
type rule struct {
	limiter.Charge
	conserve bool
}

// ruleOf returns a rule that admits count calls a day.
func ruleOf(group uint32, a limiter.Algorithm, count int64) rule {
	l := &limiter.Limit{Algorithm: a, Count: count, Period: 24 * time.Hour}
	if a == limiter.LeakyBucket {
		l.Burst = count - 1
	}
	return rule{Charge: limiter.Charge{Limit: l, Tag: l.Tag(), Cost: 1, Group: group}}
}

func (c *crowd) key() limiter.Subject {
	return limiter.Subject{Hi: c.random.Uint64(), Lo: c.random.Uint64()}
}

// call returns a Take, or an Acquire for a concurrency limit.
func (c *crowd) call(r rule, key limiter.Subject) *limiter.Call {
	call := &limiter.Call{Subject: key, Charges: []limiter.Charge{r.Charge}, Conserve: r.conserve}
	if r.Limit.Algorithm == limiter.Concurrency {
		call.Op = limiter.Acquire
		call.Lease = limiter.LeaseID(c.key())
		call.TTL = time.Hour
	}
	return call
}

// try decides a call. Like a ledger, it passes a durable counter in.
func (c *crowd) try(call *limiter.Call) (limiter.Result, error) {
	c.now = limiter.At(c.now.Mono + int64(time.Microsecond))
	results := make([]limiter.Result, 1)
	if charge := &call.Charges[0]; charge.Limit.Durable {
		w := c.table.Window(charge.ID(call.Subject))
		changes := []limiter.DurableChange{{DurableCounter: limiter.DurableCounter{Used: w.Used, End: w.End}}}
		err := c.table.DoPinned(c.now, call, results, limiter.FirstAttempt, changes)
		return results[0], err
	}
	err := c.table.Do(c.now, call, results)
	return results[0], err
}

func (c *crowd) must(err error) {
	if err != nil {
		c.t.Helper()
		c.t.Fatal(err)
	}
}

// admit fails the test unless the table counts and admits call.
func (c *crowd) admit(call *limiter.Call) {
	if r, err := c.try(call); err != nil || !r.Allowed || r.Source != limiter.SourceOwner {
		c.t.Helper()
		c.t.Fatalf("a call within its limit got %+v, %v", r, err)
	}
}

// newKeys makes n keys, each with the given number of admitted calls.
func (c *crowd) newKeys(r rule, n, calls int) []limiter.Subject {
	keys := make([]limiter.Subject, n)
	for i := range keys {
		keys[i] = c.key()
		for range calls {
			c.admit(c.call(r, keys[i]))
		}
	}
	return keys
}

// expectUsed fails the test unless the table remembers that each key has used that many units.
func (c *crowd) expectUsed(r rule, units int64, keys ...limiter.Subject) {
	for i, key := range keys {
		result, err := c.try(&limiter.Call{Op: limiter.Peek, Subject: key, Charges: []limiter.Charge{r.Charge}})
		if used := r.Limit.Count - result.Remaining; err != nil || used != units {
			c.t.Helper()
			c.t.Fatalf("key %d of %d in group %x has used %d, want %d (%v)", i, len(keys), r.Group, used, units, err)
		}
	}
}

// add adds to a plain counter, and returns its value.
func (c *crowd) add(o limiter.Origin, group uint32, key limiter.Subject, n int64) (int64, error) {
	call := c.call(ruleOf(group, limiter.SlidingWindow, 1), key)
	call.Op = limiter.Update
	call.Charges[0].Origin = o
	call.Counter = []keyspace.CounterOp{{Kind: keyspace.OpAdd, Value: n}}
	_, err := c.try(call)
	return call.Counter[0].Result.Value, err
}

func (c *crowd) usage(group uint32) limiter.GroupUsage {
	for _, g := range c.table.Groups() {
		if g.Group == group {
			return g
		}
	}
	return limiter.GroupUsage{}
}

// replicate sends the table's changes to the replica, as edits or as whole lists.
func (c *crowd) replicate() {
	c.table.Flush(c.now, limiter.FlushOptions{
		TakesEdits: func(partition int) bool { return partition%4 != 0 },
		Visit:      func(partition int, state []byte) { c.must(c.replica.Update(c.now, partition, state)) },
	})
}

// takeOver moves the partitions of from to the table.
func (c *crowd) takeOver(from *limiter.Table) {
	for p := range from.Options().Partitions {
		c.must(c.table.Deposit(c.now, p, from.Withdraw(c.now, p)))
	}
}

// failOver replaces the table with one that has only what the replica has.
func (c *crowd) failOver() {
	c.replicate()
	c.must(c.table.Audit())
	c.must(c.replica.Audit())
	c.table = c.closedTable()
	c.takeOver(c.replica)
}
