package replay

import (
	"slices"
	"time"
)

const (
	minute = 60
	hour   = 60 * minute
	day    = 24 * hour
	week   = 7 * day
	// firstMonday is where steps are counted from, so that weeks start on Mondays.
	firstMonday = 4 * day

	// maxBuckets bounds what is kept while the log's span is not known.
	maxBuckets = 4096
	// maxPoints bounds a report's timeline.
	maxPoints = 120
)

// steps are the possible steps in seconds. Each divides the next, so points merge exactly.
var steps = []int64{
	1, 5, 10, 30, minute, 5 * minute, 10 * minute, 30 * minute, hour, 3 * hour, 6 * hour, 12 * hour,
	day, week, 4 * week, 12 * week, 48 * week, 240 * week, 1200 * week, 6000 * week, 30_000 * week, 150_000 * week,
}

// Timeline is the requests over time.
type Timeline struct {
	StepSeconds int64 `json:"step_seconds"`
	// Points are consecutive. Steps without requests are included.
	Points []Point `json:"points"`
	// Outliers is the number of requests left out, because their times are far from all others.
	Outliers int64 `json:"outliers"`
}

// Point is the requests of one step.
type Point struct {
	Time         time.Time `json:"time"`
	Admitted     int64     `json:"admitted"`
	Denied       int64     `json:"denied"`
	ShadowDenied int64     `json:"shadow_denied"`
	// AgainstDenied is what the other configuration denied, if there is one.
	AgainstDenied int64 `json:"against_denied,omitempty"`
}

// Requests is the number of requests in the step.
func (p Point) Requests() int64 { return p.Admitted + p.Denied }

func (p *Point) add(q *Point) {
	p.Admitted += q.Admitted
	p.Denied += q.Denied
	p.ShadowDenied += q.ShadowDenied
	p.AgainstDenied += q.AgainstDenied
}

// buckets collects a timeline. It keeps only steps that have requests, so a gap costs
// nothing, and lengthens the step when there are too many.
type buckets struct {
	level  int // index into steps
	points []Point
}

// add merges p, which is not earlier than any point before it.
func (b *buckets) add(p *Point) {
	start := floor(p.Time.Unix(), steps[b.level])
	if n := len(b.points); n == 0 || b.points[n-1].Time.Unix() != start {
		b.points = append(b.points, Point{Time: time.Unix(start, 0).UTC()})
	}
	b.points[len(b.points)-1].add(p)
	if len(b.points) > maxBuckets {
		coarser := buckets{level: b.level + 1}
		for i := range b.points {
			coarser.add(&b.points[i])
		}
		*b = coarser
	}
}

func floor(seconds, step int64) int64 {
	return seconds - ((seconds-firstMonday)%step+step)%step
}

func (b *buckets) timeline() Timeline {
	kept := withoutOutliers(b.points, steps[b.level])
	t := Timeline{StepSeconds: steps[b.level], Points: kept, Outliers: requestsOf(b.points) - requestsOf(kept)}
	return t.atMost(maxPoints)
}

func requestsOf(points []Point) (n int64) {
	for i := range points {
		n += points[i].Requests()
	}
	return n
}

// withoutOutliers drops a few requests at either end if a gap separates them from the rest
// that is longer than a day, and ten times as long as the bulk of the log. A few is 1%, or
// one in a short log.
func withoutOutliers(points []Point, step int64) []Point {
	total := requestsOf(points)
	if total < 4 {
		return points
	}
	few := max(total/100, 1)
	from := 0
	to := len(points) - 1
	for n := points[from].Requests(); n <= few; n += points[from].Requests() {
		from++
	}
	for n := points[to].Requests(); n <= few; n += points[to].Requests() {
		to--
	}
	at := func(i int) int64 { return points[i].Time.Unix() }
	gap := max(10*(at(to)-at(from)+step), day)
	for from > 0 && at(from)-at(from-1) <= gap {
		from--
	}
	for to < len(points)-1 && at(to+1)-at(to) <= gap {
		to++
	}
	return points[from : to+1]
}

// atMost returns t with the shortest step that needs at most n points, and without gaps.
func (t Timeline) atMost(n int64) Timeline {
	if len(t.Points) == 0 {
		return Timeline{StepSeconds: t.StepSeconds, Points: []Point{}}
	}
	first := t.Points[0].Time.Unix()
	last := t.Points[len(t.Points)-1].Time.Unix()
	var step, start, count int64
	for _, step = range steps[slices.Index(steps, t.StepSeconds):] {
		start = floor(first, step)
		count = (last-start)/step + 1
		if count <= n {
			break
		}
	}
	points := make([]Point, count)
	for i := range points {
		points[i].Time = time.Unix(start+int64(i)*step, 0).UTC()
	}
	for i := range t.Points {
		points[(t.Points[i].Time.Unix()-start)/step].add(&t.Points[i])
	}
	return Timeline{StepSeconds: step, Points: points, Outliers: t.Outliers}
}
