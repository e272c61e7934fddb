package policy

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy/internal/quantity"
)

// LimitSpec is a limit as it is written in a configuration file or an inline check. A
// zero field means that the setting is omitted. Algorithm, Align, Timezone and Unit may
// be in any letter case.
//
// In a money limit, Count, Burst and MaxCount are whole units of the currency. Rate and
// [LimitSpec.Set] also take fractions.
type LimitSpec struct {
	// Name tells the limits of one policy apart.
	Name string `json:"name,omitempty" yaml:"name,omitempty"`
	// Algorithm is the name of an algorithm, such as "token_bucket". Default: sliding_log, or
	// token_bucket if there is a Burst. It is required for a period above a day.
	Algorithm string `json:"algorithm,omitempty" yaml:"algorithm,omitempty"`
	// Rate is COUNT/PERIOD, see [ParseRate]. Required, unless Count and
	// Period are given. A concurrency limit has a Count, and neither Rate nor
	// Period. The period of a quota may be "lifetime".
	Rate string `json:"rate,omitempty" yaml:"rate,omitempty"`
	// Count and Period are the two halves of a rate, see [ParsePeriod].
	Count  *int64 `json:"count,omitempty" yaml:"count,omitempty"`
	Period string `json:"period,omitempty" yaml:"period,omitempty"`
	// TTL is the longest that a holder of a concurrency limit may ask for
	// between renewals, a duration. Default: [limiter.DefaultTTL].
	TTL string `json:"ttl,omitempty" yaml:"ttl,omitempty"`
	// Burst is the capacity of a token bucket (default: the count) or the
	// length of a leaky bucket's queue (default: 0).
	Burst *int64 `json:"burst,omitempty" yaml:"burst,omitempty"`
	// Align says where the windows of a fixed window or quota begin: "epoch",
	// "calendar" or "first". Default: "calendar" if the period is named day,
	// week, month, quarter or year, otherwise "epoch".
	Align string `json:"align,omitempty" yaml:"align,omitempty"`
	// Timezone is the IANA name of a calendar window's zone. Default: UTC.
	Timezone string `json:"timezone,omitempty" yaml:"timezone,omitempty"`
	// Anchor is the day, 1 to 31, on which a calendar month or quarter begins, or for a week 1 (Monday)
	// to 7. Default: 1.
	Anchor *int64 `json:"anchor,omitempty" yaml:"anchor,omitempty"`
	// Unit is what is counted: "requests", "bytes", "tokens", a currency code such as "usd", or
	// any other label. Default: requests.
	Unit string `json:"unit,omitempty" yaml:"unit,omitempty"`
	// Durable keeps the counter on disk. Default: true for a quota in a policy, otherwise
	// false. A quota that a check brings must set it to false.
	Durable *bool `json:"durable,omitempty" yaml:"durable,omitempty"`
	// CountFrom and MaxCount are [CountFrom.From] and [CountFrom.Max]. Only a policy's
	// own limits may have them; see [SplitCounts].
	CountFrom string `json:"count_from,omitempty" yaml:"count_from,omitempty"`
	MaxCount  *int64 `json:"max_count,omitempty" yaml:"max_count,omitempty"`
	// Counter is the former name of a limit that was renamed. Only a policy's own
	// limits may have one.
	Counter string `json:"counter,omitempty" yaml:"counter,omitempty"`
	// Soft makes a fixed window or quota count beyond its count instead of denying.
	Soft *bool `json:"soft,omitempty" yaml:"soft,omitempty"`
	// NotifyAt lists the percentages of the count, such as "80%", that cause a [ThresholdEvent].
	NotifyAt *[]string `json:"notify_at,omitempty" yaml:"notify_at,omitempty"`
	// AnchorFrom is [AnchorFrom.From]. Only a policy's own limits may have it; see [SplitAnchors].
	AnchorFrom string `json:"anchor_from,omitempty" yaml:"anchor_from,omitempty"`
	// StartsAt is the local time, such as "09:00", at which a calendar day, week, month, quarter or year
	// begins. Default: midnight.
	StartsAt string `json:"starts_at,omitempty" yaml:"starts_at,omitempty"`
	// SpillTo names the limit of the same policy that is charged what this one has no room for.
	SpillTo string `json:"spill_to,omitempty" yaml:"spill_to,omitempty"`
	// CycleFrom takes the place of AnchorFrom for a whole billing cycle; see [AnchorFrom.Cycle].
	CycleFrom string `json:"cycle_from,omitempty" yaml:"cycle_from,omitempty"`

	text specText
}

var alignNames = []string{
	limiter.AlignEpoch:    "epoch",
	limiter.AlignCalendar: "calendar",
	limiter.AlignFirst:    "first",
}

// Limit returns the limit that s describes. The error joins an [*InputError] for each
// invalid field. The name is not validated, because whether it is required depends on the
// policy.
func (s *LimitSpec) Limit() (limiter.Limit, error) { return s.parse(nil) }

// parse implements Limit and LimitLike. If own is not nil, omitted settings come from it.
func (s *LimitSpec) parse(own *limiter.Limit) (limiter.Limit, error) {
	r := specParser{spec: s, limit: limiter.Limit{Name: s.Name, Counter: s.Counter, SpillTo: s.SpillTo}}
	r.parseAlgorithm()
	r.limit.Unit, r.limit.UnitName = ParseUnit(s.Unit)
	if own != nil && s.Unit == "" && !isConcurrency(r.limit) { // the unit says how to read the counts
		r.limit.Unit = own.Unit
		r.limit.UnitName = own.UnitName
	}
	var period Period
	if r.limit.Algorithm == limiter.Concurrency {
		r.parseConcurrency()
	} else {
		period = r.parseRate()
	}
	r.parseBurst()
	if period.Length > 0 {
		r.parseAlign(period)
	}
	r.parseTimezone()
	r.parseAnchor()
	r.parseStartsAt()
	r.parseThresholds()
	r.limit.Soft = s.Soft != nil && *s.Soft
	r.limit.Durable = s.Durable != nil && *s.Durable
	r.limit.InMemory = s.Durable != nil && !*s.Durable && r.limit.Algorithm == limiter.Quota
	if s.CountFrom != "" || s.MaxCount != nil || s.text.maxCount != "" {
		r.report("count_from", "and max_count belong to a policy's own limits, where they apply to its tiers too: remove them here")
	}
	for _, field := range [...]string{"anchor_from", "cycle_from"} {
		if s.has(field) {
			r.report(field, "belongs to a policy's own limits, where it applies to tiers and overrides too: remove it here")
		}
	}
	if own != nil {
		inheritSettings(&r.limit, own, s.has)
	}
	if s.Anchor == nil && s.text.anchor != "" && r.limit.Calendar != limiter.Week && !r.causedByEarlierError("anchor") {
		r.report("anchor", "only a calendar week starts on a weekday, as in 1000/week; a month starts on a day from 1 to 31")
	}
	r.validate()
	if len(r.errs) > 0 {
		return limiter.Limit{}, joinErrors(r.errs)
	}
	return r.limit, nil
}

// keyword returns the value of an enumeration in its standard spelling.
func keyword(s string) string { return strings.ToLower(strings.TrimSpace(s)) }

// specParser converts a LimitSpec to a limit, field by field, and collects the errors.
type specParser struct {
	spec    *LimitSpec
	limit   limiter.Limit
	errs    []*InputError
	invalid map[string]bool // fields that already have an error
}

func (r *specParser) report(field, format string, args ...any) {
	if r.invalid == nil {
		r.invalid = make(map[string]bool)
	}
	r.invalid[field] = true
	r.errs = append(r.errs, &InputError{Field: field, Detail: fmt.Sprintf(format, args...)})
}

// parseRate sets the count and period from Rate, or from Count and Period. It returns the
// zero Period if the period is invalid.
func (r *specParser) parseRate() Period {
	s := r.spec
	if s.TTL != "" && r.limit.Algorithm != 0 {
		r.report("ttl", "only concurrency has a ttl: how long a holder may go without renewing")
	}
	count, hasCount := r.parseCount("count", s.Count, s.text.count)
	switch {
	case s.Rate != "" && (hasCount || s.Period != ""):
		r.report("rate", "give either rate, or count and period, not both")
	case s.Rate != "":
		rate, err := parseRate(s.Rate, currencyOf(&r.limit))
		if err != nil {
			amount, _ := parseRate(s.Rate, quantity.AnyCurrency)
			r.report("rate", "%v%s", err, r.currencyHint(amount.Count))
		}
		r.limit.Count = rate.Count
		r.limit.Period = rate.Length
		return rate.Period
	case !hasCount && s.Period == "":
		r.report("rate", "is required: COUNT/PERIOD such as 100/1m, 20/s or 5000/day")
	case !hasCount:
		r.report("count", "is required with period")
	case s.Period == "":
		r.report("period", "is required with count: a duration such as 1m or 24h, or a name such as day")
	}
	if s.Rate != "" || s.Period == "" {
		return Period{}
	}
	period, err := parseLimitPeriod(s.Period)
	if err != nil {
		r.report("period", "%v", err)
	}
	r.limit.Count = count
	r.limit.Period = period.Length
	return period
}

// parseCount returns the two parts of a specNumber in the units of the limit.
func (r *specParser) parseCount(field string, whole *int64, text string) (n int64, given bool) {
	switch {
	case whole == nil && text == "":
		return 0, false
	case whole != nil && !isMoney(r.limit):
		return *whole, true
	case whole != nil:
		text = strconv.FormatInt(*whole, 10)
	}
	n, err := quantity.ParseCount(text, currencyOf(&r.limit))
	if err != nil {
		amount, _ := quantity.ParseCount(text, quantity.AnyCurrency)
		r.report(field, "%v%s", err, r.currencyHint(amount))
	}
	return n, true
}

// currencyHint returns a message suffix for an invalid count that is a valid amount of money, or "".
func (r *specParser) currencyHint(amount int64) string {
	const hint = "; an amount of money needs a currency as the unit"
	switch meant := meantCurrency(&r.limit); {
	case amount > 0 && meant != "":
		return fmt.Sprintf("%s (did you mean %q?)", hint, meant)
	case amount%quantity.Million != 0 && !isMoney(r.limit) && r.limit.Algorithm == limiter.Quota:
		return hint
	}
	return ""
}

func (r *specParser) parseBurst() {
	var given bool
	r.limit.Burst, given = r.parseCount("burst", r.spec.Burst, r.spec.text.burst)
	if !given || r.limit.Burst != 0 || r.invalid["burst"] {
		return
	}
	switch algorithm := r.limit.Algorithm.Properties(); {
	case algorithm.Queues: // it needs no queue
	case algorithm.Bucket:
		r.report("burst", "must not be 0: omit it to use the count as the burst")
	default:
		r.report("burst", "only token_bucket and leaky_bucket have a burst: leave it out")
	}
}

// parseAlign sets the window alignment of a fixed window or quota.
func (r *specParser) parseAlign(period Period) {
	s := r.spec
	l := &r.limit
	switch {
	case period != lifetime:
	case l.Algorithm != limiter.Quota && l.Algorithm != 0:
		r.report("algorithm", "must be quota for the period lifetime, got %q", l.Algorithm)
		return
	case s.Align != "" && keyword(s.Align) != alignNames[limiter.AlignCalendar]:
		r.report("align", "a lifetime quota has no windows to align: leave it out")
		return
	}
	if !l.Algorithm.Windowed() {
		if s.Align != "" && l.Algorithm != 0 {
			r.report("align", "only fixed_window and quota have windows to align")
		}
		return
	}
	if s.Align == "" {
		if period.Calendar >= limiter.Day {
			l.Align = limiter.AlignCalendar
			l.Calendar = period.Calendar
		}
		return
	}
	for align, name := range alignNames {
		if name == keyword(s.Align) {
			l.Align = limiter.Align(align)
			if l.Align == limiter.AlignCalendar {
				l.Calendar = calendarOf(period)
			}
			return
		}
	}
	r.report("align", "must be epoch, calendar or first, got %q%s", clip(s.Align), didYouMean(s.Align, alignNames))
}

// calendarOf returns the calendar unit that equals period, or 0. Months and years have no
// fixed length, so they must be given by name.
func calendarOf(period Period) limiter.Calendar {
	if period.Calendar != 0 {
		return period.Calendar
	}
	for _, n := range periodNames {
		if n.period.Length == period.Length && n.period.Calendar <= limiter.Week {
			return n.period.Calendar
		}
	}
	return 0
}

func (r *specParser) parseTimezone() {
	if r.spec.Timezone == "" {
		return
	}
	if r.limit.Calendar == limiter.Lifetime {
		r.report("timezone", "a lifetime quota has no time zone: leave it out")
		return
	}
	zone, err := parseZone(r.spec.Timezone)
	if err != nil {
		r.report("timezone", "%v", err)
	}
	r.limit.Zone = zone
}

// parseAnchor sets the anchor day. An explicit 0 must be an error, although 0 in a limit
// means the default.
func (r *specParser) parseAnchor() {
	if r.spec.Anchor == nil {
		r.limit.Anchor = parseWeekday(r.spec.text.anchor)
		return
	}
	r.limit.Anchor = -1 // rejected by Limit.Validate
	if day := *r.spec.Anchor; day >= 1 && day <= 31 {
		r.limit.Anchor = int(day)
	}
}

// timeOfDay is the layout of LimitSpec.StartsAt.
const timeOfDay = "15:04"

func (r *specParser) parseStartsAt() {
	if r.spec.StartsAt == "" {
		return
	}
	written := strings.TrimSpace(r.spec.StartsAt)
	t, err := time.Parse(timeOfDay, written)
	if err != nil {
		t, err = time.Parse(timeOfDay+":00", written) // as TOML writes a time
	}
	if err != nil {
		r.report("starts_at", "must be a time of day from 00:00 to 23:59, got %q", clip(written))
	}
	r.limit.StartsAt = time.Duration(t.Hour())*time.Hour + time.Duration(t.Minute())*time.Minute
}

// validate adds the errors of Limit.Validate, except those that repeat or result from an
// error already reported.
func (r *specParser) validate() {
	for _, err := range limitErrors(&r.limit) {
		field, detail, _ := strings.Cut(err.Error(), ": ")
		if r.invalid[field] || r.causedByEarlierError(field) {
			continue
		}
		if r.spec.Rate != "" && (field == "count" || field == "period") {
			detail = "the " + field + " " + detail
			field = "rate"
		}
		r.report(field, "%s", detail)
	}
}

// causedByEarlierError reports whether an error in field only results from another field
// that failed to parse and was left zero.
func (r *specParser) causedByEarlierError(field string) bool {
	switch field {
	case "count", "period":
		return r.invalid["rate"]
	case "unit":
		return false
	case "durable", "soft", "notify_at":
		return r.invalid["algorithm"]
	default: // the other fields depend on the algorithm and the alignment
		return r.invalid["algorithm"] || (field != "burst" && (r.invalid["align"] || r.invalid["rate"] || r.invalid["period"]))
	}
}
