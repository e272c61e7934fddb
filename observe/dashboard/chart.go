package dashboard

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/activity"
	"github.com/murmurate/murmurate/observe"
	"github.com/murmurate/murmurate/policy"
)

// chart reads the steps of a window from a table.
type chart struct {
	table       *activity.Table
	first, step activity.Tick
	steps       int
	gaps        []bool // the steps that no node recorded
}

func (c *chart) findGaps() {
	for _, nodes := range c.counts(activity.Recorded) {
		c.gaps = append(c.gaps, nodes == 0)
	}
}

// counts returns the growth of a counter in each step.
func (c *chart) counts(key activity.Key) []uint64 {
	counts := make([]uint64, c.steps)
	if column := c.table.Columns[key]; column != nil {
		for i := range counts {
			first := c.first + activity.Tick(i)*c.step
			counts[i] = c.table.Sum(column, first, first+c.step)
		}
	}
	return counts
}

// sum returns the growth of a counter in the whole window.
func (c *chart) sum(column *activity.Column) uint64 {
	return c.table.Sum(column, c.first, c.first+activity.Tick(c.steps)*c.step)
}

func (c *chart) total() Series { return c.series(activity.Checks, "") }

func (c *chart) series(kind activity.Kind, policyName string) Series {
	return c.seriesOf(func(outcome string) activity.Key { return activity.Key{Kind: kind, Policy: policyName, Name: outcome} })
}

func (c *chart) seriesOf(keyOf func(outcome string) activity.Key) Series {
	of := func(outcome string) []uint64 { return c.counts(keyOf(outcome)) }
	admitted := of(observe.ResultAllowed)
	shadow := of(observe.ResultShadowDenied)
	for i, n := range shadow {
		admitted[i] += n
	}
	return Series{
		Admitted: c.withGaps(admitted), ShadowDenied: c.withGaps(shadow),
		Denied: c.withGaps(of(observe.ResultDenied)), Errors: c.withGaps(of(observe.ResultError)),
	}
}

func (c *chart) withGaps(counts []uint64) []*uint64 {
	values := make([]*uint64, len(counts))
	for i := range counts {
		if !c.gaps[i] {
			values[i] = &counts[i]
		}
	}
	return values
}

// policies lists the configured policies, and then any others that were used in the window:
// inline limits, removed policies, and those that only other nodes have. It leaves out their series.
func (c *chart) policies(configured []policy.Policy) []Policy {
	denials := make(map[string]map[string]uint64) // by policy and limit
	for key, column := range c.table.Columns {
		if key.Policy == "" || key.IsInline() {
			continue
		}
		n := c.sum(column)
		if n == 0 {
			continue
		}
		if denials[key.Policy] == nil {
			denials[key.Policy] = make(map[string]uint64)
		}
		if key.Kind == activity.Denials {
			denials[key.Policy][key.Name] = n
		}
	}
	list := make([]Policy, 0, len(configured))
	for i := range configured {
		p := policyUse(&configured[i], denials[configured[i].Name])
		p.isConfigured = true
		list = append(list, p)
		delete(denials, p.Name)
	}
	for _, name := range slices.Sorted(maps.Keys(denials)) {
		list = append(list, policyUse(&policy.Policy{Name: name}, denials[name]))
	}
	return list
}

// policyUse lists the limits of p, and then those of tiers and overrides that denied. It empties denials, which is
// nil if p was not used.
func policyUse(p *policy.Policy, denials map[string]uint64) Policy {
	limits := []Limit{}
	for i := range p.Limits {
		name := p.Limits[i].Name
		limits = append(limits, Limit{name, denials[name]})
		delete(denials, name)
	}
	for _, name := range slices.Sorted(maps.Keys(denials)) {
		limits = append(limits, Limit{name, denials[name]})
	}
	return Policy{Name: p.Name, Shadow: p.Shadow, Limits: limits, wasUsed: denials != nil}
}

// bucket is one bucket of the latency histogram, in each step.
type bucket struct {
	above, upTo time.Duration
	counts      []uint64
}

func (c *chart) latency() Latency {
	var buckets []bucket
	for key := range c.table.Columns {
		if key.Kind == activity.Latency {
			buckets = append(buckets, bucket{key.Above, key.UpTo, c.counts(key)})
		}
	}
	slices.SortFunc(buckets, func(a, b bucket) int { return cmp.Compare(a.above, b.above) })
	l := Latency{P50: make([]*float64, c.steps), P99: make([]*float64, c.steps)}
	for i := range c.steps {
		l.P50[i] = quantile(buckets, i, 0.5)
		l.P99[i] = quantile(buckets, i, 0.99)
	}
	for i := range buckets { // the window as one step
		var checks uint64
		for _, n := range buckets[i].counts {
			checks += n
		}
		buckets[i].counts = []uint64{checks}
	}
	l.WindowP50 = quantile(buckets, 0, 0.5)
	l.WindowP99 = quantile(buckets, 0, 0.99)
	return l
}

// quantile interpolates within a bucket, as Prometheus does. The result is in microseconds, or
// nil for a step without checks.
func quantile(buckets []bucket, step int, q float64) *float64 {
	var rank float64
	for _, b := range buckets {
		rank += q * float64(b.counts[step])
	}
	for _, b := range buckets {
		n := float64(b.counts[step])
		if n > 0 && rank <= n {
			nanoseconds := float64(b.above) + float64(b.upTo-b.above)*rank/n
			return new(math.Round(nanoseconds/10) / 100)
		}
		rank -= n
	}
	return nil
}
