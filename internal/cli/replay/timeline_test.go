package replay

import (
	"testing"
	"time"
)

func TestTimelineStep(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		seconds int64
		step    string
	}{
		{0, "second"}, {100, "second"}, {hour - 1, "30 seconds"}, {day, "30 minutes"}, {week, "3 hours"},
		{90 * day, "day"}, {365 * day, "week"}, {3650 * day, "12 weeks"}, {7000 * 365 * day, "6,000 weeks"},
	} {
		const requests = 3 * maxBuckets
		var b buckets
		for i := range int64(requests) {
			b.add(&Point{Time: time.Unix(noon.Unix()+i*c.seconds/(requests-1), 0), Admitted: 1})
		}
		line := b.timeline()
		if line.Step() != c.step || len(line.Points) > maxPoints || requestsOf(line.Points) != requests || line.Outliers != 0 {
			t.Errorf("%d s: %d points of %s with %d requests, want all requests by %s", c.seconds, len(line.Points), line.Step(), requestsOf(line.Points), c.step)
		}
		if first := line.Points[0].Time; first.After(noon) || (line.StepSeconds >= week && first.Weekday() != time.Monday) {
			t.Errorf("%d s: starts on %v", c.seconds, first)
		}
		if short := line.atMost(textPoints); len(short.Points) > textPoints || requestsOf(short.Points) != requests {
			t.Errorf("%d s: the short form has %d points and %d requests", c.seconds, len(short.Points), requestsOf(short.Points))
		}
		if n := len(timeTicks(line)); n < 1 || n > 8 {
			t.Errorf("%d s: the axis has %d labels", c.seconds, n)
		}
	}
}

func TestTimelineOutliers(t *testing.T) {
	t.Parallel()
	type requests struct{ second, n int64 }
	for name, c := range map[string]struct {
		log      []requests
		outliers int64
	}{
		"at both ends":        {[]requests{{-1e9, 2}, {0, 500}, {hour, 500}, {1e9, 1}, {2e9, 1}}, 4},
		"a quiet night":       {[]requests{{0, 1000}, {20 * hour, 1}}, 0},
		"a second log":        {[]requests{{0, 1000}, {1e8, 100}}, 0},
		"a gap in a long log": {[]requests{{0, 500}, {week, 500}, {5 * week, 1}}, 0},
		"too few to tell":     {[]requests{{0, 1}, {1e9, 1}}, 0},
	} {
		var b buckets
		for _, r := range c.log {
			b.add(&Point{Time: time.Unix(noon.Unix()+r.second, 0), Denied: r.n})
		}
		equal(t, name, b.timeline().Outliers, c.outliers)
	}
}
