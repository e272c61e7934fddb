package limiter

import (
	"math/rand/v2"
	"testing"
	"time"
)

// The 64-bit token bucket agrees with the 128-bit one for numbers of every size, including invalid
// ones.
func TestTokenBucket64Matches128(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(9, 10))
	below := func(bits int) int64 { return random.Int64N(1 << random.IntN(bits+1)) }
	outcomes := map[bool]int{}
	for i := range 1_000_000 {
		size := []int{3, 24, 59}[i%3]
		l := &Limit{Algorithm: TokenBucket, Count: below(size) - 1, Burst: below(size) - 1, Period: time.Duration(below(62) - 1)}
		q := request{now: At(below(62) - below(61)), limit: l, cost: below(size), take: true}
		before := state{below(size), below(62), At(q.now.Mono + 1 - below(62)).clamp().Mono}
		var want, got Result
		next := tokenBucket(before, &q, &want)
		narrow := before
		if takeTokens64(&narrow, q.now.Mono, &Charge{Limit: l, Cost: q.cost}, &got) {
			outcomes[got.Allowed]++
		} else {
			next = before
			want = Result{}
		}
		if narrow != next || got != want {
			t.Fatalf("%+v of %+v in %v:\n%+v and %v, want\n%+v and %v", q, *l, before, got, narrow, want, next)
		}
	}
	if outcomes[true] < 1000 || outcomes[false] < 1000 {
		t.Errorf("too few were narrow: %v", outcomes)
	}
}
