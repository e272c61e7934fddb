package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"
)

const (
	// largeKeys is how many keys take turns. With only one, a single message to the standby
	// would cover hundreds of calls, and hide what it costs.
	largeKeys = 16
	// maxLog is the largest count that a sliding log can have.
	maxLog = 10_000
	// nearlyEmpty is the size of the keys with which large ones are compared.
	nearlyEmpty = 4
)

var largeNodes = &contender{nodes{count: 3, listener: "--redis", config: `policies:
- {name: log, limits: [{algorithm: sliding_log, rate: 10000/h}]}
- {name: receipts, limits: [{algorithm: token_bucket, rate: 10000000/8760h}]}
- {name: slots, ` + slotsYAML + "}"}.start}

// Per CPU time, these are the cost of a call on a large key as a multiple of that on a nearly empty one.
var (
	smallVsLargeLog      = smallVsLarge("log entries", 4000, overLogs)
	smallVsLargeSlots    = smallVsLarge("slots", 1000, overHeldSlots)
	smallVsLargeReceipts = smallVsLarge("open receipts", 1000, overOpenReceipts)
	smallVsLargeSet      = smallVsLarge("set members", 10_000, overSortedSets)
)

// smallVsLarge compares two sizes of key in one cluster. connect fills the keys.
func smallVsLarge(items string, size int, connect func(l *lab, s *system, size int) (driver, error)) comparison {
	runOf := func(name string, size int) run {
		return run{"Murmurate, " + name, largeNodes, func(l *lab, s *system) (driver, error) { return connect(l, s, size) }}
	}
	many := digits(float64(size)) + " " + items
	return comparison{"Three nodes, nearly empty key / " + many, runOf("few "+items, nearlyEmpty), runOf(many, size)}
}

// keyRange is a run's own keys, which it uses in turn.
type keyRange struct{ first, calls int64 }

// keysFor returns keys that the run of no other size uses.
func keysFor(size int) *keyRange {
	return &keyRange{first: int64(size) * 1_000_000}
}

func (k *keyRange) next() int64 {
	k.calls++
	return k.first + k.calls%largeKeys
}

// expectUsed verifies what the keys have used of a policy's limit, in total.
func (k *keyRange) expectUsed(s *system, policy string, low, high int) error {
	used := 0
	for i := range int64(largeKeys) {
		page, err := s.get(s.http[0], fmt.Sprintf("/v1/keys/%s/%s", policy, appendKey(nil, k.first+i)))
		if err != nil {
			return err
		}
		var key struct{ Limits [1]struct{ Used int } }
		if err := json.Unmarshal(page, &key); err != nil {
			return err
		}
		used += key.Limits[0].Used
	}
	if used < low || used > high {
		return fmt.Errorf("%d keys of policy %s have used %d, want %d to %d", largeKeys, policy, used, low, high)
	}
	return nil
}

// onAllNodes connects to every node, so that two thirds of the calls are forwarded whichever nodes own the few keys.
func (l *lab) onAllNodes(s *system, p protocol, nextKey func() int64) (*generator, error) {
	g, err := l.newGenerator(p, s.http, nil, connections)
	if err != nil {
		return nil, err
	}
	g.nextKey = nextKey
	return g, nil
}

// fill sends requests, and verifies that the owners' tables then have at least so many entries more.
// Usage alone would not show that each call has left a record of its own.
func fill(s *system, g *generator, requests, entries int) error {
	before, err1 := s.tableEntries()
	_, err2 := g.run(schedule{length: time.Minute, requests: requests})
	after, err3 := s.tableEntries()
	if err := errors.Join(err1, err2, err3); err != nil {
		return err
	}
	if after-before < entries {
		return fmt.Errorf("filling the keys added %d entries to the tables, want at least %d", after-before, entries)
	}
	return nil
}

// overLogs checks sliding logs.
func overLogs(l *lab, s *system, size int) (driver, error) {
	keys := keysFor(size)
	check := checkOf("log")
	if size == nearlyEmpty {
		// These logs would not stay small, so new keys replace them.
		const callsPerKey = 32
		g, err := l.onAllNodes(s, check, func() int64 {
			generation := keys.calls / (callsPerKey * largeKeys)
			return keys.next() + generation*largeKeys
		})
		return g.saturate, err
	}

	// Calls at the same instant share an entry. So a batch has each key once, and only one is in flight.
	eachKey := *batch
	eachKey.before = check.before
	eachKey.size = largeKeys
	filler, err := l.newGenerator(&eachKey, s.http, nil, 1)
	if err != nil {
		return nil, err
	}
	filler.nextKey = keys.next
	const callsPerTableEntry = 6
	if err := fill(s, filler, size, largeKeys*size/callsPerTableEntry); err != nil {
		return nil, err
	}
	l.audits = append(l.audits, func() error { return keys.expectUsed(s, "log", int(keys.calls), int(keys.calls)) })
	g, err := l.onAllNodes(s, check, keys.next)
	// Each call makes a log longer, so a long run ends when they are full.
	return func(length time.Duration) (tally, error) {
		room := largeKeys*maxLog - int(keys.calls)
		if room == 0 {
			return tally{}, errors.New("the logs are full: lower -length")
		}
		return g.run(schedule{length: length, requests: room})
	}, err
}

// overHeldSlots acquires a slot and releases the oldest.
func overHeldSlots(l *lab, s *system, size int) (driver, error) {
	keys := keysFor(size)
	p := leases("slots")
	p.keep = largeKeys * size
	g, err := l.onAllNodes(s, p, keys.next)
	if err != nil {
		return nil, err
	}
	l.audits = append(l.audits, func() error { return keys.expectUsed(s, "slots", p.keep, p.keep+connections) })
	return g.saturate, fill(s, g, p.keep, largeKeys)
}

// overOpenReceipts checks with a receipt, and settles the oldest with a refund.
func overOpenReceipts(l *lab, s *system, size int) (driver, error) {
	const estimate, cost = 200, 100
	keys := keysFor(size)
	p := settlements("receipts", estimate, cost)
	p.keep = largeKeys * size
	g, err := l.onAllNodes(s, p, keys.next)
	if err != nil {
		return nil, err
	}
	began := time.Now()
	l.audits = append(l.audits, func() error {
		charged := estimate*len(p.open) + cost*p.closed
		drained := largeKeys * int(time.Since(began).Seconds()+1) // a bucket drains less than one unit a second
		return keys.expectUsed(s, "receipts", charged-drained, charged)
	})
	return g.saturate, fill(s, g, p.keep, p.keep)
}
