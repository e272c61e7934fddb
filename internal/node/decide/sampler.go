package decide

import "time"

// Two clock reads cost a fifth of a check, so a busy caller's checks are sampled.
const (
	// alwaysTimed is how many checks in each second a sampler times before it samples.
	alwaysTimed = 1000
	// sampleEvery is how many checks one timed check stands for after that.
	sampleEvery = 16
)

// sampler chooses the checks to time. It lives in pooled memory, so there is about one for
// each processor or concurrent check. The choice does not depend on a check's own duration.
type sampler struct {
	engine  *Engine       // the engine whose checks the other fields count
	second  time.Duration // the start of the current second, by Stopwatch
	count   int           // timed checks in that second
	skipped int           // checks since the last timed one
}

// next returns how many checks the next one stands for, or 0 if it is not to be timed.
func (s *sampler) next(engine *Engine) (weight int) {
	if s.engine != engine { // another node of this process used it last
		*s = sampler{engine: engine}
	}
	if s.count >= alwaysTimed && s.skipped < sampleEvery-1 {
		s.skipped++
		return 0
	}
	weight = s.skipped + 1
	s.skipped = 0
	return weight
}

// record counts a timed check that began at now.
func (s *sampler) record(now time.Duration) {
	if now-s.second >= time.Second {
		s.second = now
		s.count = 0
	}
	s.count++
}
