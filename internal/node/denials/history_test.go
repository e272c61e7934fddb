package denials

import (
	"math/rand/v2"
	"runtime"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
)

func keyOf(policyName string, n int) *Key {
	random := rand.NewPCG(uint64(n), uint64(len(policyName)))
	return &Key{Policy: policyName, Fingerprint: limiter.Subject{Hi: random.Uint64(), Lo: random.Uint64()}}
}

func TestFloodLeavesTheHistoryOfOthers(t *testing.T) {
	const users = 500
	invented := testkit.Pick(t, 100_000, 1_000_000)
	h := New()
	before := time.Now()
	during := before.Add(30 * time.Minute)
	for i := range users {
		h.Add(keyOf("login", -1-i), Kind{}, before)
	}
	for i := range invented {
		h.Add(keyOf("login", i), Kind{}, during)
		h.Add(keyOf("login", i), Kind{}, during)
		if i%(invented/users) == 0 {
			h.Add(keyOf("api", i/(invented/users)), Kind{}, during)
		}
		named := keyOf("name"+strconv.Itoa(i), i)
		named.Inline = true
		h.Add(named, Kind{}, during)
	}

	lost := 0
	for i := range users {
		if found, _ := h.read(keyOf("login", -1-i), during); len(found) == 0 {
			lost++
		}
		if found, since := h.read(keyOf("api", i), during); len(found) != 1 || since > before.UnixNano() {
			t.Errorf("user %d of another policy has %v since %v", i, found, time.Unix(0, since))
		}
	}
	if lost > 1 { // one shares its bucket with five users of the other policy, which need its place
		t.Errorf("%d of the users who were denied before the flood have no history", lost)
	}
	for i := 0; i < invented; i += 100 {
		if found, since := h.read(keyOf("login", i), during); len(found) == 0 && since <= during.UnixNano() {
			t.Fatalf("key %d was dropped, but its history is said to be complete", i)
		}
	}
}

func TestMemoryIsBounded(t *testing.T) {
	heap := func() float64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return float64(m.HeapAlloc) / 1e6
	}
	empty := heap()
	h := New()
	for i := range 60_000 {
		k := keyOf("api", i)
		k.Inline = i%2 == 0
		for j := range maxSeries + 2 {
			h.Add(k, Kind{}, h.started.Add(time.Duration(j)*time.Hour))
		}
	}
	if used := heap() - empty; used > 18 {
		t.Errorf("a full history takes %.1f MB", used)
	}
	runtime.KeepAlive(h)
}

func TestEachKeyKeepsItsLastDeniedCall(t *testing.T) {
	const keys = 1000 // several batches of each shard
	h := New()
	charges := make([]Charge, 3) // the caller reuses its memory
	for round := range 2 {
		for i := range keys {
			for j := range charges {
				charges[j] = Charge{Cost: int64(round*keys + i)}
			}
			h.AddCall(keyOf("api", i), Kind{}, "pro", charges[:1+i%3], h.started)
		}
	}
	for i := range keys {
		k := keyOf("api", i)
		h.Add(k, Kind{Reason: Cooldown}, h.started)
		want := slices.Repeat([]Charge{{Cost: int64(keys + i)}}, 1+i%3)
		if call := h.lastCall(k); call.Tier != "pro" || !slices.Equal(call.Charges, want) {
			t.Fatalf("key %d has %+v", i, call)
		}
		h.erase(k)
		if call := h.lastCall(k); call != nil {
			t.Fatalf("an erasure has left %+v", call)
		}
	}
}

func TestNewKeysLeaveTheCallsOfOthers(t *testing.T) {
	const keys = 50_000 // more than there is room for
	h := New()
	for i := range keys {
		at := h.started.Add(time.Duration(i) * time.Second)
		h.AddCall(keyOf("api", i), Kind{}, "", []Charge{{Cost: int64(i)}}, at)
	}
	for i := range keys {
		call := h.lastCall(keyOf("api", i))
		if (call == nil && i == keys-1) || (call != nil && call.Charges[0].Cost != int64(i)) {
			t.Fatalf("key %d has %+v", i, call)
		}
	}
}

func TestNoisyKeyKeepsItsCountUntilItExpires(t *testing.T) {
	h := New()
	k := keyOf("api", 1)
	now := h.started
	for i := range 500 {
		now = now.Add(2 * time.Minute)
		h.Add(k, Kind{Reason: Reason(i % 3)}, now)
	}
	found, since := h.read(k, now)
	var count int64
	for _, s := range found {
		count += s.Count
	}
	if len(found) != maxSeries || count != 500 || since != h.started.UnixNano() {
		t.Errorf("%d denials in %d series since %v", count, len(found), time.Unix(0, since))
	}

	h.Sweep(now.Add(retention + time.Second))
	if found, _ := h.read(k, now); len(found) > 0 {
		t.Errorf("a sweep has left %v", found)
	}
}
