package limiter_test

import (
	"encoding/binary"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// bytesChooser makes decisions from a fuzzer's bytes, and always the first
// choice once they are used up.
type bytesChooser struct{ left []byte }

func (c *bytesChooser) choose(n int64) int64 {
	if len(c.left) == 0 || n < 2 {
		return 0
	}
	if n <= 256 {
		b := c.left[0]
		c.left = c.left[1:]
		return int64(b) % n
	}
	var word [8]byte
	c.left = c.left[copy(word[:], c.left):]
	return int64(binary.LittleEndian.Uint64(word[:]) % uint64(n))
}

// maxFuzzSteps bounds one history, as the oracle is slow.
const maxFuzzSteps = 60

// fuzzAgainstOracle plays the fuzzer's history of one counter, or of two
// that are charged together.
func fuzzAgainstOracle(f *testing.F, a limiter.Algorithm) {
	f.Helper()
	random := rand.New(rand.NewPCG(uint64(a), 1))
	for range 20 {
		seed := make([]byte, 40+random.IntN(200))
		for i := range seed {
			seed[i] = byte(random.Uint32())
		}
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		c := &bytesChooser{left: data}
		algorithms := []limiter.Algorithm{a}
		if c.choose(4) == 0 {
			algorithms = append(algorithms, pick(c, rateAlgorithms...))
		}
		w := newWalk(c, algorithms...)
		for i := 0; i < maxFuzzSteps && len(c.left) > 0; i++ {
			if failure := w.step(); failure != "" {
				t.Fatalf("%s\n%s", w.log.String(), failure)
			}
		}
	})
}

func FuzzTokenBucket(f *testing.F)   { fuzzAgainstOracle(f, limiter.TokenBucket) }
func FuzzLeakyBucket(f *testing.F)   { fuzzAgainstOracle(f, limiter.LeakyBucket) }
func FuzzQuota(f *testing.F)         { fuzzAgainstOracle(f, limiter.Quota) }
func FuzzFixedWindow(f *testing.F)   { fuzzAgainstOracle(f, limiter.FixedWindow) }
func FuzzSlidingWindow(f *testing.F) { fuzzAgainstOracle(f, limiter.SlidingWindow) }
func FuzzSlidingLog(f *testing.F)    { fuzzAgainstOracle(f, limiter.SlidingLog) }

// FuzzAnyNumbers uses unvalidated limits and times. Nothing may panic, no result may be negative,
// and other counters must not lose units.
func FuzzAnyNumbers(f *testing.F) {
	for _, forget := range []bool{true, false} {
		f.Add(uint8(1), int64(-1), int64(-1), int64(-1), int64(-1<<63), int64(1<<63-1), uint8(0), forget)
		f.Add(uint8(4), int64(1<<63-1), int64(0), int64(1<<63-1), int64(1<<63-1), int64(1), uint8(9), forget)
		f.Add(uint8(5), int64(1<<63-1), int64(1), int64(1<<63-1), int64(1<<63-1), int64(65536), uint8(77), forget)
		f.Add(uint8(3), int64(5), int64(1<<63-1), int64(0), int64(-1<<63), int64(5), uint8(129), forget)
	}
	f.Fuzz(func(t *testing.T, algorithm uint8, count, period, burst, at, cost int64, align uint8, forget bool) {
		options := limiter.TableOptions{MaxKeys: 2 + 8*int(align%2)} // with 2, one log fills the table
		table := limiter.NewTable(options)
		if forget {
			table = limiter.NewNodeTable(options)
		}
		good := &limiter.Limit{Algorithm: limiter.SlidingLog, Count: 5, Period: limiter.MaxPeriod}
		start := do(t, table, min(at, 0), callOf(limiter.Take, testSubject, good, 3))

		odd := &limiter.Limit{
			Algorithm: limiter.Algorithm(algorithm), Count: count, Period: time.Duration(period), Burst: burst,
			Align: limiter.Align(align % 5), Calendar: limiter.Calendar(align / 5), Anchor: int(burst),
		}
		call := callOf(limiter.Take, testSubject, odd, cost)
		results := make([]limiter.Result, 1)
		ops := []limiter.Op{
			limiter.Take, limiter.Hold, limiter.Take, limiter.Confirm, // confirms the hold, if it was admitted
			limiter.Confirm, limiter.Confirm, limiter.Take, limiter.Hold, limiter.Peek, limiter.Cancel, limiter.Take, // these use other hold IDs
			limiter.Acquire, limiter.Renew, limiter.Take, limiter.Hold, limiter.Occupy, limiter.Release, limiter.Reset,
			limiter.Take, limiter.Settle, limiter.Take, limiter.Settle, limiter.Peek,
		}
		for i := range int64(len(ops)) {
			call.Op = ops[i]
			call.Lapse = limiter.MaxLapse
			call.Lease.Lo = 1
			call.TTL = time.Duration(at)
			call.Hold.Lo = max(uint64(i), 3) - 2 // the first hold and its confirmation share an ID
			call.Receipt.Lo = uint64(i / 2)
			call.Charged = cost ^ i // each pair of calls shares a receipt
			if err := table.Do(limiter.Instant{Mono: at + i*period, Wall: at ^ i}, call, results); err != nil {
				continue // unknown algorithm, negative cost or negative TTL
			}
			if r := results[0]; r.Remaining < 0 || r.RetryAfter < limiter.Never || r.NextUnit < limiter.Never || r.ResetAfter < 0 || r.Delay < 0 {
				t.Errorf("%+v asked for %d at %d: %+v", odd, cost, at, r)
			}
			odd.WindowEnd(limiter.At(at))
			odd.Part(1, int(cost))
		}
		if got := do(t, table, min(at, 0), callOf(limiter.Peek, testSubject, good, 3)); got.Remaining < start.Remaining {
			t.Errorf("another counter lost units: %+v, then %+v", start, got)
		}
	})
}
