package limiter_test

import (
	"flag"
	"fmt"
	"testing"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

var floodSeeds = flag.Uint64("flood-seeds", 1, "how many seeds TestForgettingUnderFloods runs")

// floodCount is the count of the flooded limit.
const floodCount = 40

// floodShape is what each invented key of a flood does.
type floodShape struct {
	name string
	// spends is set if the keys use as much of their limit as an abuser.
	spends bool
	// entries is the most entries that one key takes.
	entries int
	play    func(c *crowd, call *limiter.Call)
}

var floodShapes = []floodShape{
	{name: "once", entries: 1, play: (*crowd).admit},
	{name: "spent", spends: true, entries: 1, play: func(c *crowd, call *limiter.Call) {
		call.Charges[0].Cost = floodCount
		c.admit(call)
	}},
	{name: "banned", spends: true, entries: 2, play: func(c *crowd, call *limiter.Call) {
		call.Charges[0].Cost = floodCount
		call.Charges[0].Cooldown = time.Hour
		c.admit(call)
		if r, err := c.try(call); err != nil || !r.Cooling {
			c.t.Fatalf("a denial started no cooldown: %+v, %v", r, err)
		}
	}},
	{name: "long_logs", entries: 5, play: func(c *crowd, call *limiter.Call) {
		for range 1 + c.random.IntN(24) {
			c.admit(call)
		}
	}},
	{name: "receipts", entries: 8, play: func(c *crowd, call *limiter.Call) {
		for range 1 + c.random.IntN(6) {
			call.Receipt = limiter.ReceiptID(c.key())
			c.admit(call)
		}
	}},
	{name: "holds", entries: 1, play: func(c *crowd, call *limiter.Call) {
		call.Op = limiter.Hold
		call.Hold = limiter.HoldID(c.key())
		call.Lapse = time.Second
		c.admit(call)
		call.Op = limiter.Confirm
		c.admit(call)
	}},
	{name: "tentative", entries: 1, play: func(c *crowd, call *limiter.Call) {
		wide := *call.Charges[0].Limit // a tentative charge must be far from its limit
		wide.Count *= 100
		wide.Burst *= 100
		call.Charges[0].Limit = &wide
		call.Tentative = true
		call.TentativeID = limiter.TentativeID(c.key())
		call.Lapse = time.Millisecond
		c.admit(call)
	}},
}

// A flood of any shape denies no light user, resets nothing in another group, and resets nothing in
// its own group too early. All that also holds after a failover. TestFloodOfEssentialKeys covers concurrency limits.
func TestForgettingUnderFloods(t *testing.T) {
	for _, a := range limiter.Algorithms() {
		if a == limiter.Concurrency {
			continue
		}
		for i, shape := range floodShapes {
			for seed := range *floodSeeds {
				t.Run(fmt.Sprint(a, "/", shape.name, "/", seed), func(t *testing.T) {
					seed := seed<<16 | uint64(a)<<8 | uint64(i)
					playFlood(newCrowd(t, 500+int(seed*7919%1000), seed), a, shape)
				})
			}
		}
	}
}

func playFlood(c *crowd, a limiter.Algorithm, shape floodShape) {
	api := ruleOf(apiGroup, a, floodCount)
	login := ruleOf(loginGroup, a, 4)
	abuse := api
	abuse.Cost = floodCount

	// The essential counters are in the flooded group, and have used the least.
	essential := essentialRules(apiGroup)
	essentialKeys := make([][]limiter.Subject, len(essential))
	for i, k := range essential {
		essentialKeys[i] = c.newKeys(k.rule, 5, 1)
	}
	logins := c.newKeys(login, 20, 1)
	abusers := c.newKeys(abuse, 5, 1)

	// Nothing touches those keys before the failover, so only replication can tell the new owner of them.
	floodTwiceOver(c, api, shape)
	for i, k := range essential {
		if k.Limit.Durable { // a ledger would replicate it
			c.expectUsed(k.rule, 1, essentialKeys[i]...)
			essentialKeys[i] = nil
		}
	}
	logins = append(logins, c.newKeys(login, 20, 1)...)
	abusers = append(abusers, c.newKeys(abuse, 5, 1)...)

	c.failOver()
	if unknown := c.usage(0); unknown.Entries > 0 {
		c.t.Fatalf("%d entries lost their group in a failover", unknown.Entries)
	}
	floodTwiceOver(c, api, shape)

	c.expectUsed(login, 1, logins...)
	for i, k := range essential {
		c.expectUsed(k.rule, 1, essentialKeys[i]...)
	}
	if !shape.spends {
		c.expectUsed(api, floodCount, abusers...)
	}
	c.must(c.table.Audit())
}

// floodTwiceOver floods until the table has forgotten as many counters as it has room for. Meanwhile
// it checks the table's size, and that a new counter outlives a tenth of its group's room.
func floodTwiceOver(c *crowd, api rule, shape floodShape) {
	maxKeys := c.table.Options().MaxKeys
	entries := shape.entries
	if api.Limit.Algorithm == limiter.SlidingLog {
		entries++
	}

	for c.usage(apiGroup).Forgotten < uint64(maxKeys) {
		newcomer := c.newKeys(api, 1, 1)
		room := c.usage(apiGroup).Entries - c.usage(apiGroup).Essential
		for range room / 10 / entries {
			shape.play(c, c.call(api, c.key()))
		}
		c.expectUsed(api, 1, newcomer...)

		c.replicate()
		if c.table.Len() > maxKeys || c.replica.Len() > maxKeys {
			c.t.Fatalf("the table has %d entries and its replica %d, want at most %d", c.table.Len(), c.replica.Len(), maxKeys)
		}
	}
}
