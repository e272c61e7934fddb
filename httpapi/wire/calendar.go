package wire

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// windows says where the windows of a limit begin. LimitResult.Aligned and Resets need it.
type windows struct {
	algorithm limiter.Algorithm
	align     limiter.Align
	calendar  limiter.Calendar
	period    time.Duration
	// anchor is the limit's Anchor, plus anchorRange for each minute of its StartsAt. The anchor of a
	// billing cycle exceeds all those sums, and is sent unchanged.
	anchor int
	zone   string
}

// anchorRange exceeds every limiter.Limit.Anchor that is a day.
const anchorRange = 32

// calendar codes the windows of l, if it has any.
func (c *coder) calendar(l *policy.LimitResult) {
	limit, windowed := l.Definition()
	windowed = windowed && limit.Algorithm.Windowed()
	c.flags(&windowed)
	if !windowed {
		return
	}
	w := windows{limit.Algorithm, limit.Align, limit.Calendar, limit.Period, limit.Anchor + int(limit.StartsAt/time.Minute)*anchorRange, ""}
	if limiter.IsCycle(limit.Anchor) {
		w.anchor = limit.Anchor
	}
	if limit.Zone != nil {
		w.zone = limit.Zone.String()
	}
	number(c, &w.algorithm)
	number(c, &w.align)
	number(c, &w.calendar)
	number(c, &w.period)
	number(c, &w.anchor)
	c.texts(&w.zone)
	if c.reading {
		*l = w.template()
	}
}

// templates caches windows.template, because loading a time zone reads a file.
var (
	templates     sync.Map
	templateCount atomic.Int64
)

const maxTemplates = 4096

// template returns a result whose definition has the windows w. A time zone that this
// machine does not know is taken for UTC.
func (w windows) template() policy.LimitResult {
	if limiter.IsCycle(w.anchor) {
		return w.cycleTemplate()
	}
	if cached, ok := templates.Load(w); ok {
		return cached.(policy.LimitResult)
	}
	limit := limiter.Limit{Algorithm: w.algorithm, Align: w.align, Calendar: w.calendar, Period: w.period}
	limit.Anchor = w.anchor % anchorRange
	limit.StartsAt = time.Duration(w.anchor/anchorRange) * time.Minute
	if w.zone != "" {
		limit.Zone, _ = time.LoadLocation(w.zone)
	}
	result := resultOf(&limit)
	if templateCount.Add(1)%maxTemplates == 0 {
		templates.Clear()
	}
	templates.Store(w, result)
	return result
}

// cycleTemplate is template for a billing cycle. Each customer has another one, so caching them would
// push out the templates of all other limits.
func (w windows) cycleTemplate() policy.LimitResult {
	common := w
	common.anchor = 0
	result := common.template()
	limit, _ := result.Definition()
	limit.Anchor = w.anchor
	return resultOf(&limit)
}

// resultOf returns a result whose definition is limit, or none if that is invalid.
func resultOf(limit *limiter.Limit) policy.LimitResult {
	if limit.Validate() != nil {
		return policy.LimitResult{}
	}
	return policy.NewPlan(&policy.Policy{Limits: []limiter.Limit{*limit}}).Decide(1, make([]limiter.Result, 1)).Limits[0]
}
