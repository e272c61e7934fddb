package policy

import (
	"cmp"
	"fmt"
	"math/big"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy/internal/quantity"
)

// Rate is a count of units per period.
type Rate struct {
	// Count is not negative. It may exceed the maximum count of a limit.
	Count int64
	Period
}

// Period is the length of time that a limit counts over.
type Period struct {
	// Length is positive. It is 30 days for a month, 90 for a quarter, and 365 days for a year.
	Length time.Duration
	// Calendar is the calendar unit that the period was written as. It is 0 for a
	// duration or a second.
	Calendar limiter.Calendar
}

const day = 24 * time.Hour

// periodNames holds the names of periods, in the order in which messages
// list them.
var periodNames = []struct {
	name   string
	period Period
}{
	{"s", Period{Length: time.Second}},
	{"second", Period{Length: time.Second}},
	{"min", Period{time.Minute, limiter.Minute}},
	{"minute", Period{time.Minute, limiter.Minute}},
	{"h", Period{time.Hour, limiter.Hour}},
	{"hour", Period{time.Hour, limiter.Hour}},
	{"d", Period{day, limiter.Day}},
	{"day", Period{day, limiter.Day}},
	{"week", Period{7 * day, limiter.Week}},
	{"month", Period{30 * day, limiter.Month}},
	{"quarter", Period{90 * day, limiter.Quarter}},
	{"year", Period{365 * day, limiter.Year}},
}

// unitSpellings maps other spellings of a unit of time to its name in
// periodNames, or to its symbol in a Go duration.
var unitSpellings = map[string]string{
	"msec": "ms", "msecs": "ms", "millisecond": "ms", "milliseconds": "ms",
	"sec": "s", "secs": "s", "second": "s", "seconds": "s",
	"mins": "min", "minute": "min", "minutes": "min",
	"hr": "h", "hrs": "h", "hour": "h", "hours": "h", "hourly": "h",
	"d": "day", "days": "day", "daily": "day",
	"w": "week", "wk": "week", "wks": "week", "weeks": "week", "weekly": "week",
	"mo": "month", "months": "month", "monthly": "month",
	"quarters": "quarter", "quarterly": "quarter",
	"y": "year", "yr": "year", "yrs": "year", "years": "year", "yearly": "year",
}

// unitName returns the standard name of a unit of time, in lower case.
func unitName(s string) string {
	s = strings.ToLower(s)
	return cmp.Or(unitSpellings[s], s)
}

// namedPeriod returns the period for the name of a unit, such as "hours".
func namedPeriod(s string) (Period, bool) {
	s = unitName(s)
	for _, n := range periodNames {
		if n.name == s {
			return n.period, true
		}
	}
	return Period{}, false
}

// ParseRate parses COUNT/PERIOD, such as "100/1m", "10k/day" or "5/15min". It
// also accepts "100 per minute", "100 requests/sec", "100rps", "100rpm", and
// nginx's "10r/s" and "10r/m". See [ParseSize] and [ParsePeriod] for the two
// parts. The error does not name a field.
//
// Only a [LimitSpec] can have an amount as its count, or "lifetime" as its period.
func ParseRate(s string) (Rate, error) {
	rate, err := parseRate(s, "")
	if rate.Period == lifetime {
		return Rate{}, fmt.Errorf("the period %w", errNotPeriod(lifetimeName))
	}
	return rate, err
}

// lifetime is the period of a quota that never resets.
var lifetime = Period{limiter.MaxPeriod, limiter.Lifetime}

const lifetimeName = "lifetime"

// parseLimitPeriod is ParsePeriod for a limit, which may also last a lifetime.
func parseLimitPeriod(s string) (Period, error) {
	if keyword(s) == lifetimeName {
		return lifetime, nil
	}
	p, err := ParsePeriod(s)
	if err != nil {
		err = fmt.Errorf("%w%s", err, didYouMean(s, []string{lifetimeName}))
	}
	return p, err
}

// parseRate parses the rate of a limit. The count of a money limit is in millionths of currency,
// which is empty for any other limit.
func parseRate(s, currency string) (Rate, error) {
	if isRateList(s) {
		return Rate{}, fmt.Errorf("has several rates, but a limit has one: make each of %q a limit of its own", clip(s))
	}
	money := currency != ""
	count, period, ok := splitRate(strings.Join(strings.Fields(s), " "))
	if !ok {
		return Rate{}, fmt.Errorf("must be COUNT/PERIOD such as 100/1m, 20/s or 5000/day, got %q", clip(s))
	}
	count = strings.TrimSpace(count)
	_, sign := quantity.CutSign(count) // the r of "20 EUR" does not stand for requests
	for _, noun := range []string{"r", "req", "reqs", "request", "requests"} {
		if rest, found := cutSuffixFold(count, noun); found && !money && sign == "" {
			count = rest
			break
		}
	}
	n, err := quantity.ParseCount(count, currency)
	if err != nil {
		if whole := wholeRate(strings.TrimSpace(count), period); whole != "" && !money {
			return Rate{}, fmt.Errorf("the count must be a whole number: write %s", whole)
		}
		return Rate{}, fmt.Errorf("the count %w", err)
	}
	p, err := parseLimitPeriod(period)
	if err != nil {
		return Rate{}, fmt.Errorf("the period %w", err)
	}
	return Rate{Count: n, Period: p}, nil
}

// isRateList reports whether s has several rates, as a one-line limit may.
func isRateList(s string) bool {
	rates := SplitRates(s, MaxInlineLimits)
	return len(rates) > 1 && !slices.ContainsFunc(rates, func(rate string) bool {
		_, _, ok := splitRate(strings.Join(strings.Fields(rate), " "))
		return !ok
	})
}

// fractionalCount excludes counts such as 1.000, where the dot may separate thousands.
var fractionalCount = regexp.MustCompile(`^(0?\.\d{1,6}|\d{1,9}\.\d{1,2})$`)

// wholeRate rewrites a rate with a fractional count: 0.5/s is 1/2s. It returns
// "" if there is no equivalent.
func wholeRate(count, period string) string {
	p, err := ParsePeriod(period)
	if err != nil || p.Calendar >= limiter.Month || !fractionalCount.MatchString(count) {
		return ""
	}
	ratio, _ := new(big.Rat).SetString(count)
	factor := ratio.Denom().Int64()
	if p.Length > limiter.MaxPeriod/time.Duration(factor) {
		return ""
	}
	length := p.Length * time.Duration(factor)
	for _, name := range []string{"d", "h", "min", "s"} {
		if unit, _ := namedPeriod(name); length%unit.Length == 0 {
			return fmt.Sprintf("%v/%d%s", ratio.Num(), length/unit.Length, name)
		}
	}
	return fmt.Sprintf("%v/%v", ratio.Num(), length)
}

var perWord = regexp.MustCompile(`(?i) (per|every) `)

// splitRate separates the count of a rate from its period.
func splitRate(s string) (count, period string, ok bool) {
	count, ok = strings.CutSuffix(s, "r/m")
	if ok { // nginx has no months
		return count, "min", true
	}
	count, period, ok = strings.Cut(s, "/")
	if ok {
		return count, period, !strings.Contains(period, "/")
	}
	if at := perWord.FindStringIndex(s); at != nil {
		return s[:at[0]], s[at[1]:], true
	}
	count, ok = cutSuffixFold(s, "rps")
	if ok {
		return count, "s", true
	}
	count, ok = cutSuffixFold(s, "rpm")
	return count, "min", ok
}

// cutSuffixFold is strings.CutSuffix for an ASCII suffix in any letter case.
func cutSuffixFold(s, suffix string) (string, bool) {
	if at := len(s) - len(suffix); at >= 0 && strings.EqualFold(s[at:], suffix) {
		return s[:at], true
	}
	return s, false
}

// ParsePeriod parses the name of a unit (second, minute, hour, day, week,
// month, quarter, year) or a duration ("250ms", "1h30m", "15min", "7 days"). Units may
// be abbreviated or plural, in any letter case. It rejects "m" alone and "M",
// which could mean minutes or months.
//
// Only a name refers to the calendar: "1 day" is 24 hours, like "1d". Months
// and years have no fixed length, so "1 month" is "month" and "3 months" is an
// error. The error does not name a field.
func ParsePeriod(s string) (Period, error) {
	s = strings.TrimSpace(s)
	if p, ok := namedPeriod(s); ok {
		return p, nil
	}
	number, unit, rest := cutTerm(s)
	named, _ := namedPeriod(unit)
	switch {
	case s == "m", s == "M":
		return Period{}, fmt.Errorf("%q could be a minute or a month: write min or month", s)
	case quantity.IsDecimal(s):
		return Period{}, fmt.Errorf("needs a unit: write %[1]ss, %[1]sm or %[1]sh", clip(s))
	case strings.HasPrefix(s, "-"):
		return Period{}, fmt.Errorf("must not be negative, got %q", clip(s))
	case named.Calendar >= limiter.Month && number == "1" && rest == "":
		return named, nil
	case named.Calendar == limiter.Month && number == "3" && rest == "":
		return Period{}, fmt.Errorf("%q has no fixed length: write quarter, or a number of days such as 90d", clip(s))
	}
	length, err := parseDuration(s)
	if err != nil {
		return Period{}, err
	}
	if length == 0 {
		return Period{}, fmt.Errorf("must be more than 0, got %q", clip(s))
	}
	return Period{Length: length}, nil
}

// cutTerm splits the first number and its unit off a duration.
func cutTerm(s string) (number, unit, rest string) {
	rest = strings.TrimLeft(s, "0123456789.")
	number = s[:len(s)-len(rest)]
	s = strings.TrimSpace(rest)
	rest = strings.TrimLeftFunc(s, unicode.IsLetter)
	return number, s[:len(s)-len(rest)], strings.TrimSpace(rest)
}

// parseDuration adds up the terms of a duration. The days and the smaller
// units are each bounded by limiter.MaxPeriod.
func parseDuration(s string) (time.Duration, error) {
	var days, smaller time.Duration
	for rest, more := s, true; more; more = rest != "" {
		var number, unit string
		number, unit, rest = cutTerm(rest)
		switch {
		case !quantity.IsDecimal(number):
			return 0, errNotPeriod(s)
		case unit == "M":
			return 0, fmt.Errorf("%q could be minutes or months: write %smin, or month", clip(s), clip(number))
		}
		sum := &smaller
		symbol := unitName(unit)
		factor := 1
		switch symbol {
		case "ns", "us", "µs", "ms", "s", "m", "h":
		case "min":
			symbol = "m"
		case "day":
			sum = &days
			symbol = "h"
			factor = 24
		case "week":
			sum = &days
			symbol = "h"
			factor = 7 * 24
		case "month", "quarter", "year":
			return 0, fmt.Errorf("%q has no fixed length: write %s, or a number of days such as 90d", clip(s), symbol)
		default:
			return 0, errNotPeriod(s)
		}
		term, err := time.ParseDuration(number + symbol)
		if err != nil || term > (limiter.MaxPeriod-*sum)/time.Duration(factor) {
			return 0, errTooLong(s)
		}
		*sum += term * time.Duration(factor)
	}
	return days + smaller, nil
}

func errNotPeriod(s string) error {
	return fmt.Errorf("must be a duration such as 250ms, 20s, 5m, 24h or 7d, or one of %s, got %q%s",
		strings.Join(allPeriodNames(), ", "), clip(s), didYouMean(s, allPeriodNames()))
}

func errTooLong(s string) error {
	return fmt.Errorf("must be at most %d days, got %q", limiter.MaxPeriod/day, clip(s))
}

func allPeriodNames() []string {
	names := make([]string, len(periodNames))
	for i, n := range periodNames {
		names[i] = n.name
	}
	return names
}

// didYouMean returns a message suffix that suggests the nearest candidate, or "".
func didYouMean(name string, candidates []string) string {
	if near := Nearest(name, candidates); near != "" {
		return fmt.Sprintf(" (did you mean %q?)", near)
	}
	return ""
}
