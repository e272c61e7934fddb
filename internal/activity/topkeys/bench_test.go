package topkeys

import (
	"math/rand/v2"
	"runtime"
	"strings"
	"testing"
)

// BenchmarkRecordKey runs one caller on each processor that -cpu names.
func BenchmarkRecordKey(b *testing.B) {
	ranks := make([]int32, 1<<18)
	next := zipf(rand.New(rand.NewPCG(1, 1)), 1, 1_000_000)
	for i := range ranks {
		ranks[i] = int32(next())
	}
	zipfKey := func(i int) int { return int(ranks[i&(len(ranks)-1)]) }
	newKey := func(i int) int { return i }
	for _, c := range []struct {
		name     string
		settings Settings
		denied   bool
		key      func(i int) int
	}{
		{"disabled", Settings{}, false, zipfKey},
		{"zipf", on, false, zipfKey},
		{"one key", on, false, func(int) int { return 1 }},
		{"new keys", on, false, newKey},
		{"new keys, denied and revealed", revealing, true, newKey},
	} {
		b.Run(c.name, func(b *testing.B) {
			r := NewRecorder(c.settings, epoch)
			b.ReportAllocs()
			b.ResetTimer()
			b.RunParallel(func(pb *testing.PB) {
				for i := rand.IntN(1 << 30); pb.Next(); i++ {
					r.RecordKey(Check{Policy: "api", Fingerprint: fingerprint(c.key(i)), Key: "ip=203.0.113.9", Denied: c.denied})
				}
			})
		})
	}
}

// BenchmarkReport merges a full hour in which no key repeats.
func BenchmarkReport(b *testing.B) {
	c := newCluster(revealing)
	for i := range 61 * 2 * capacity {
		if i%(2*capacity) == 0 {
			c.pass(1)
		}
		c.nodes[0].RecordKey(denial(i, "minute"))
	}
	for _, q := range []Query{{Limit: DefaultLimit, Window: DefaultWindow}, everything} {
		b.Run(q.Window.String(), func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				c.sent = c.sent[:0]
				c.report(b, 0, q)
			}
			b.ReportMetric(float64(len(c.sent)), "B/response")
		})
	}
}

// BenchmarkMemory reports the heap of a recorder after an hour in which every key is new and
// denied, over 1,000 policies.
func BenchmarkMemory(b *testing.B) {
	heap := func() float64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return float64(stats.HeapAlloc) / 1e6
	}
	policies := make([]string, 1000)
	for i := range policies {
		policies[i] = fingerprint(i).String()
	}
	key := strings.Repeat("k", 1024)
	for name, settings := range map[string]Settings{"fingerprints": on, "revealed": revealing} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				before := heap()
				c := newCluster(settings)
				b.ReportMetric(heap()-before, "MB-idle")
				for i := range 62 * 2 * capacity {
					if i%(2*capacity) == 0 {
						c.pass(1)
					}
					c.nodes[0].RecordKey(Check{Policy: policies[i%len(policies)], Fingerprint: fingerprint(i), Key: key, Denied: true})
				}
				b.ReportMetric(heap()-before, "MB-full")
				runtime.KeepAlive(c)
			}
		})
	}
}
