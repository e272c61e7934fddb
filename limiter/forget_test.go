package limiter_test

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// Every new counter outlives a tenth of the room, although all older keys have used more. Those lose
// only the room that the new ones need. The largest table has 1,024 shards.
func TestProbationAmongSpentKeys(t *testing.T) {
	for _, maxKeys := range []int{10, 100, 3000, 33_000} {
		t.Run(fmt.Sprint(maxKeys), func(t *testing.T) {
			c := newCrowd(t, maxKeys, 1)
			api := ruleOf(apiGroup, limiter.FixedWindow, 2)
			spent := c.newKeys(api, maxKeys, 2)

			var keys []limiter.Subject
			for i := range 2 * maxKeys {
				keys = append(keys, c.newKeys(api, 1, 1)...)
				c.expectUsed(api, 1, keys[max(i-maxKeys/10, 0)])
			}

			left := 0
			for _, key := range spent {
				if c.table.Window(api.ID(key)).Used == 2 {
					left++
				}
			}
			if left < maxKeys*6/10 {
				t.Errorf("%d of %d spent keys are left", left, maxKeys)
			}
		})
	}
}

func TestBansAreForgottenLast(t *testing.T) {
	c := newCrowd(t, 1000, 1)
	api := ruleOf(apiGroup, limiter.TokenBucket, 1)
	api.Cooldown = time.Hour
	keys := c.newKeys(api, 100, 1)
	for i, key := range keys {
		call := c.call(api, key)
		if i%2 == 0 {
			call.Op = limiter.Pause
			call.TTL = time.Hour
		}
		_, err := c.try(call)
		c.must(err)
	}

	c.failOver()
	c.newKeys(api, 5000, 1)
	for i, key := range keys {
		peek := c.call(api, key)
		peek.Op = limiter.Peek
		if r, err := c.try(peek); !r.Cooling {
			t.Fatalf("key %d got %+v, %v", i, r, err)
		}
	}
}

func TestInventedGroupsDoNotDisplaceAPolicy(t *testing.T) {
	for _, names := range []uint32{20, 200, 5000} {
		c := newCrowd(t, 1000, 1)
		login := ruleOf(loginGroup, limiter.TokenBucket, 4)
		logins := c.newKeys(login, 400, 1)

		inline := ruleOf(0, limiter.TokenBucket, 1)
		inline.Origin = limiter.OriginInline
		for i := range uint32(5000) {
			inline.Group = 1 + i%names
			c.newKeys(inline, 1, 1)
		}
		c.expectUsed(login, 1, logins...)
		if groups := len(c.table.Groups()); groups > 257 || c.table.Len() > 1000 {
			t.Errorf("%d names left %d groups and %d entries", names, groups, c.table.Len())
		}

		c.now = limiter.At(epoch + int64(48*time.Hour))
		c.table.Sweep(c.now, 1<<20)
		inline.Group = otherGroup
		c.newKeys(inline, 1, 1)
		if c.usage(otherGroup).Entries != 1 {
			t.Errorf("a new group got no place after %d names had expired", names)
		}
	}
}

func TestEnvoyCountersAreForgotten(t *testing.T) {
	c := newCrowd(t, 500, 1)
	add := func(group uint32, key limiter.Subject, n int64) int64 {
		value, err := c.add(limiter.OriginEnvoy, group, key, n)
		c.must(err)
		return value
	}
	add(loginGroup, subject(1), 1)
	add(apiGroup, subject(2), 10)
	c.failOver()
	for range 5000 {
		add(apiGroup, c.key(), 1)
	}

	login := add(loginGroup, subject(1), 1)
	abuser := add(apiGroup, subject(2), 1)
	if login != 2 || abuser != 11 || c.table.Len() > 500 {
		t.Errorf("the counters are %d and %d, want 2 and 11; %d entries", login, abuser, c.table.Len())
	}
}

// A counter from a table without labels may be conserved, so it is essential until a check describes it.
func TestUnlabeledCountersAreEssential(t *testing.T) {
	for _, a := range []limiter.Algorithm{limiter.TokenBucket, limiter.SlidingLog} {
		c := newCrowd(t, 1000, 1)
		earlier := newCrowd(t, 1000, 2)
		earlier.table = limiter.NewTable(limiter.TableOptions{Partitions: c.table.Options().Partitions})
		login := ruleOf(loginGroup, a, 100)
		keys := earlier.newKeys(login, 100, 2)
		c.takeOver(earlier.table)

		c.newKeys(ruleOf(0, a, 1), 3000, 1)
		c.expectUsed(login, 2, keys...)

		for _, key := range keys {
			c.admit(c.call(login, key))
		}
		if got := c.usage(loginGroup); got.Entries < 100 || got.Essential > 0 || c.usage(0).Essential > 0 {
			t.Errorf("checks did not label the counters: %+v", c.table.Groups())
		}
		c.must(c.table.Audit())
	}
}

func TestCounterStaysConserved(t *testing.T) {
	c := newCrowd(t, 200, 1)
	api := ruleOf(apiGroup, limiter.TokenBucket, 1000)
	key := c.key()
	for _, conserve := range []bool{false, true, false} {
		api.conserve = conserve
		c.admit(c.call(api, key))
	}
	c.failOver()
	c.newKeys(api, 1000, 8)
	c.expectUsed(api, 3, key)
}

func TestRefundOfAForgottenCharge(t *testing.T) {
	c := newCrowd(t, 200, 1)
	api := ruleOf(apiGroup, limiter.FixedWindow, 1000)
	estimate := c.call(api, c.key())
	estimate.Receipt = limiter.ReceiptID(c.key())
	c.admit(estimate)
	c.newKeys(api, 1000, 4)
	c.expectUsed(api, 0, estimate.Subject)

	c.admit(c.call(api, estimate.Subject))
	c.admit(settlementOf(estimate, 0))
	c.expectUsed(api, 1, estimate.Subject)
}

func TestTableShrinksAfterATakeover(t *testing.T) {
	api := ruleOf(apiGroup, limiter.TokenBucket, 4)
	login := ruleOf(loginGroup, limiter.TokenBucket, 4)
	for name, shrink := range map[string]func(*crowd){
		"sweep": func(c *crowd) { c.table.Sweep(c.now, 1<<20) },
		"calls": func(c *crowd) { c.newKeys(api, 1000, 1) },
	} {
		t.Run(name, func(t *testing.T) {
			c := newCrowd(t, 1000, 1)
			c.newKeys(api, 2000, 1)
			failed := newCrowd(t, 1000, 2)
			logins := failed.newKeys(login, 100, 1)
			abusers := failed.newKeys(api, 50, 4)
			failed.newKeys(api, 2000, 1)

			c.takeOver(failed.table)
			before := c.table.Len()
			shrink(c)
			if before < 1900 || c.table.Len() > 1000 {
				t.Errorf("the table went from %d entries to %d", before, c.table.Len())
			}
			c.expectUsed(login, 1, logins...)
			c.expectUsed(api, 4, abusers...)
		})
	}
}

func TestEditCountersKeepsLabels(t *testing.T) {
	c := newCrowd(t, 1000, 1)
	want := make(map[uint32]int)
	for group := range uint32(5) {
		for _, key := range c.newKeys(ruleOf(group, limiter.TokenBucket, 4), 100+10*int(group), 1) {
			want[group] += int(key.Lo % 2)
		}
	}

	saved := c.table
	c.table = c.closedTable()
	keepOdd := func(id limiter.CounterID, _ *time.Duration, _ *int64) bool { return id.Subject.Lo%2 == 1 }
	for p := range saved.Options().Partitions {
		state, err := limiter.EditCounters(nil, saved.Copy(c.now, p), keepOdd)
		c.must(err)
		if len(state) > 0 {
			c.must(c.table.Deposit(c.now, p, state))
		}
	}
	for group, entries := range want {
		if got := c.usage(group); got.Entries != entries || got.Essential > 0 {
			t.Errorf("got %+v, want %d ordinary entries", got, entries)
		}
	}
}

func TestConcurrentFloodIsNeverRefused(t *testing.T) {
	const maxKeys, callers = 1000, 16
	c := newCrowd(t, maxKeys, 1)
	login := ruleOf(loginGroup, limiter.TokenBucket, 4)
	logins := c.newKeys(login, 100, 1)

	var wg sync.WaitGroup
	for i := range uint64(callers) {
		caller := &crowd{t: t, table: c.table, now: c.now, random: rand.New(rand.NewPCG(i, 0))}
		wg.Go(func() {
			api := ruleOf(apiGroup, limiter.TokenBucket, 4)
			for range 3000 {
				r, err := caller.try(caller.call(api, caller.key()))
				if n := c.table.Len(); err != nil || !r.Allowed || n > maxKeys+2*callers {
					t.Errorf("got %+v, %v with %d entries", r, err, n)
					return
				}
			}
		})
	}
	wg.Wait()
	c.expectUsed(login, 1, logins...)
	c.must(c.table.Audit())
}

// BenchmarkFullTable measures takes in a node's table that is at its bound.
func BenchmarkFullTable(b *testing.B) {
	const maxKeys = 500_000
	before := liveHeap()
	table := limiter.NewNodeTable(limiter.TableOptions{MaxKeys: maxKeys})
	call := &limiter.Call{Charges: []limiter.Charge{ruleOf(apiGroup, limiter.TokenBucket, 1e9).Charge}}
	results := make([]limiter.Result, 1)
	takeKey := func(i int) {
		call.Subject = subject(i)
		if err := table.Do(limiter.At(epoch), call, results); err != nil {
			b.Fatal(err)
		}
	}
	for i := range maxKeys {
		takeKey(i)
	}
	bytesPerKey := float64(liveHeap()-before) / maxKeys

	b.Run("known_key", func(b *testing.B) {
		for i := 0; b.Loop(); i++ {
			takeKey(i % maxKeys)
		}
		b.ReportMetric(bytesPerKey, "B/key")
	})
	next := maxKeys
	b.Run("new_key", func(b *testing.B) {
		for b.Loop() {
			takeKey(next)
			next++
		}
	})
}
