package denials

import (
	"math/rand/v2"
	"runtime"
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
