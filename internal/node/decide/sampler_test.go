package decide

import (
	"testing"
	"time"
)

func TestSamplerTimesAllButBusyCallers(t *testing.T) {
	t.Parallel()
	const seconds = 10
	engine := new(Engine)
	for rate, wantTimed := range map[int]int{2: 20, 1000: 10_000, 161_000: 110_000} {
		var s sampler
		var timed, counted int
		for i := range rate * seconds {
			if weight := s.next(engine); weight > 0 {
				s.record(time.Duration(i) * time.Second / time.Duration(rate))
				timed++
				counted += weight
			}
		}
		if counted+s.skipped != rate*seconds || s.skipped >= sampleEvery {
			t.Errorf("at %d a second: counted %d, with %d to come", rate, counted, s.skipped)
		}
		if timed > wantTimed+seconds || timed < wantTimed*98/100 {
			t.Errorf("at %d a second: timed %d, want about %d", rate, timed, wantTimed)
		}
		if weight := s.next(new(Engine)); weight != 1 {
			t.Errorf("at %d a second: another engine's first check has weight %d", rate, weight)
		}
	}
}
