package limiter_test

import (
	"errors"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
)

type namedRule struct {
	name string
	rule
}

// essentialRules returns a rule for each reason never to forget a counter.
func essentialRules(group uint32) []namedRule {
	conserved := ruleOf(group, limiter.TokenBucket, 10_000)
	conserved.conserve = true
	money := ruleOf(group, limiter.SlidingWindow, 10_000)
	money.Limit.Unit = limiter.Money
	return []namedRule{
		{"durable", durableRule(group)},
		{"conserve", conserved},
		{"money", money},
		{"concurrency", ruleOf(group, limiter.Concurrency, 10_000)},
	}
}

func durableRule(group uint32) rule {
	r := ruleOf(group, limiter.Quota, 10_000)
	r.Limit.Durable = true
	return r
}

// fill adds new keys until one is refused, and returns the others.
func (c *crowd) fill(r rule) (keys []limiter.Subject) {
	for range 2 * c.table.Options().MaxKeys {
		key := c.key()
		_, err := c.try(c.call(r, key))
		if errors.Is(err, limiter.ErrFull) {
			return keys
		}
		c.must(err)
		keys = append(keys, key)
	}
	c.t.Fatal("no key was refused")
	return nil
}

// A flood of keys that cannot be forgotten refuses only the new keys of its own group.
func TestFloodOfEssentialKeys(t *testing.T) {
	const maxKeys = 1600
	for _, flooded := range essentialRules(apiGroup) {
		t.Run(flooded.name, func(t *testing.T) {
			c := newCrowd(t, maxKeys, 1)
			login := ruleOf(loginGroup, limiter.FixedWindow, 4)
			logins := c.newKeys(login, 100, 1)

			keys := c.fill(flooded.rule)
			if len(keys) != maxKeys || !c.usage(apiGroup).Full {
				t.Fatalf("the group got %d keys, want %d: %+v", len(keys), maxKeys, c.usage(apiGroup))
			}

			// A known key still gets a receipt, also under several policies.
			known := c.call(flooded.rule, keys[0])
			known.Receipt = limiter.ReceiptID(c.key())
			c.admit(known)
			c.admit(&limiter.Call{Op: limiter.Hold, Subject: keys[0], Charges: known.Charges, Conserve: known.Conserve, Hold: limiter.HoldID(c.key()), Lapse: 1})

			// Two more floods leave room too.
			c.fill(durableRule(otherGroup))
			c.newKeys(ruleOf(otherGroup, limiter.TokenBucket, 4), 2*maxKeys, 1)
			for _, other := range essentialRules(planGroup) {
				c.newKeys(other.rule, 10, 1)
			}
			_, err := c.add(limiter.OriginRedis, 0, c.key(), 1)
			c.must(err)

			c.expectUsed(login, 1, append(logins, c.newKeys(login, 50, 1)...)...)
			c.expectUsed(flooded.rule, 1, keys[1:]...)
			if c.table.Len() > maxKeys*3/2 {
				t.Errorf("the table has %d entries", c.table.Len())
			}
			c.must(c.table.Audit())
		})
	}
}

func TestSmallerFloodDoesNotRefuseALargerGroup(t *testing.T) {
	c := newCrowd(t, 1600, 1)
	c.newKeys(durableRule(planGroup), 1200, 1)
	c.fill(durableRule(apiGroup))
	c.newKeys(durableRule(planGroup), 50, 1)
}

func TestLoadedCountersLeaveTheReserve(t *testing.T) {
	c := newCrowd(t, 800, 1)
	api := durableRule(apiGroup)
	for range 2000 {
		c.table.Pin(c.now, api.ID(c.key()), limiter.DurableCounter{Group: apiGroup, Used: 1, End: 2 * epoch})
	}
	if keys := c.fill(api); len(keys) > 0 {
		t.Errorf("a group beyond MaxKeys got %d more keys", len(keys))
	}
	c.newKeys(durableRule(planGroup), 50, 1)
}

func TestFullGroupCountsWhatItOwes(t *testing.T) {
	c := newCrowd(t, 800, 1)
	api := durableRule(apiGroup)
	held := c.call(api, c.key())
	held.Op = limiter.Hold
	held.Hold = limiter.HoldID(c.key())
	held.Lapse = limiter.MaxLapse
	c.admit(held)
	c.fill(api)

	held.Op = limiter.Confirm
	c.admit(held)

	customer := c.call(api, c.key())
	c.must(c.table.DoPinned(c.now, customer, make([]limiter.Result, 1), limiter.FirstAttempt, []limiter.DurableChange{{HasRoom: true}}))

	served := c.call(ruleOf(apiGroup, limiter.TokenBucket, 4), c.key())
	served.Op = limiter.Confirm
	served.Purpose = limiter.ForReconcile
	served.Conserve = true
	served.Number = limiter.BatchNumber{Sequence: 1, Batch: 1}
	c.admit(served)

	if keys := c.fill(api); len(keys) > 0 {
		t.Errorf("%d new keys got room too", len(keys))
	}
}

func TestRedisKeepsItsRoomInAFlood(t *testing.T) {
	c := newCrowd(t, 1000, 1)
	api := ruleOf(apiGroup, limiter.TokenBucket, 4)
	c.newKeys(api, 2000, 1)
	for i := range 500 {
		_, err := c.add(limiter.OriginRedis, 0, subject(i), 1)
		c.must(err)
	}
	if _, err := c.add(limiter.OriginRedis, 0, c.key(), 1); !errors.Is(err, limiter.ErrFull) {
		t.Fatalf("a Redis key beyond half of the table got %v", err)
	}

	c.newKeys(api, 2000, 1)
	for i := range 500 {
		if n, err := c.add(limiter.OriginRedis, 0, subject(i), 1); n != 2 {
			t.Fatalf("Redis key %d is %d, want 2 (%v)", i, n, err)
		}
	}
}

// If one of several conserved limits finds no room in a node's table, none is charged.
func TestRefusedConservedCallChargesNothing(t *testing.T) {
	t.Parallel()
	const count = 100
	table := limiter.NewNodeTable(limiter.TableOptions{MaxKeys: 4})
	bucket := perHour(count)
	log := &limiter.Limit{Name: "log", Algorithm: limiter.SlidingLog, Count: count, Period: time.Hour}
	both := callOf(limiter.Take, testSubject, bucket, 1)
	both.Charges = append(both.Charges, limiter.Charge{Limit: log, Tag: log.Tag(), Cost: 1, Group: testGroup})
	both.Conserve = true

	var admitted int64
	for ; admitted < count; admitted++ {
		err := table.Do(limiter.At(epoch+admitted), both, make([]limiter.Result, 2))
		if errors.Is(err, limiter.ErrFull) {
			break
		}
		testkit.Must(t, err)
	}
	if admitted == 0 || admitted == count {
		t.Fatalf("%d calls were admitted, want the log to outgrow the table", admitted)
	}
	for _, l := range []*limiter.Limit{bucket, log} {
		if r := take(t, table, l, 0, 0); r.Remaining != count-admitted {
			t.Errorf("%s has %d left after %d calls", l.Name, r.Remaining, admitted)
		}
	}
}
