package ownership

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/timing"
)

func TestHeartbeatsReachTheTicksAndAreNeverLate(t *testing.T) {
	t.Parallel()
	const ms = time.Millisecond
	const timerDelay = ms
	for _, interval := range []time.Duration{50 * ms, 100 * ms, 200 * ms, 600 * ms, 1200 * ms} {
		for start := time.Duration(0); start < timing.Tick; start += ms {
			now := time.Hour + start
			for round := range 40 {
				next := towardTick(now, interval)
				if waited := next - now; waited > interval || waited < interval*9/10 {
					t.Fatalf("an interval of %v lasts %v", interval, waited)
				}
				if round >= 25 && next%timing.Tick != 0 {
					t.Fatalf("with an interval of %v, round %d is %v after a tick", interval, round, next%timing.Tick)
				}
				now = next + timerDelay
			}
		}
	}
}
