package accesslog

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// maxUnixTime is the start of 2200. Later times, and those before 1970, are placeholders or
// damage, and could overflow UnixNano.
const maxUnixTime = 7_258_118_400

var (
	errTime          = errors.New("is not a valid date and time")
	errTimeRange     = errors.New("is not between 1970 and 2200")
	errAmbiguousDate = errors.New("is ambiguous; use --date-order dmy or --date-order mdy")
	errZoneName      = errors.New("has a zone abbreviation, which is ambiguous; use --timezone with a name such as Europe/Paris")
)

// timeParser reads the usual ways to write a time. It accepts a grammar, where time.Parse
// would have to try dozens of layouts for each line.
type timeParser struct {
	location *time.Location
	order    DateOrder // from the options
	inferred DateOrder // from the first date that can be read only one way
	day      lastDay
}

// parse returns a time in UTC. The time of day is in clock, or else follows the date in s.
func (p *timeParser) parse(s, clock string) (time.Time, error) {
	if len(s) > 2 && s[0] == '[' && s[len(s)-1] == ']' {
		s = s[1 : len(s)-1]
	}
	var err error
	t, known := p.day.lookup(s)
	if !known || clock != "" {
		t, err = p.parseAny(s, clock)
		if err == nil && clock == "" {
			p.day.remember(s, t)
		}
	}
	if err == nil && (t.Unix() < 0 || t.Unix() > maxUnixTime) {
		err = errTimeRange
	}
	if err != nil {
		return time.Time{}, fmt.Errorf("the time %s %w", quote(strings.TrimSpace(s+" "+clock)), err)
	}
	return t.UTC(), nil
}

func (p *timeParser) parseAny(s, clock string) (time.Time, error) {
	switch digits, rest := cutDigits(s); {
	case len(digits) == 14 && rest == "":
		return p.parseLayouts(s, "20060102150405")
	case len(digits) == 8 && clock == "":
		return p.parseLayouts(s, "20060102T150405Z0700", "20060102T150405", "20060102 15:04:05")
	case len(digits) > 8:
		return parseEpoch(digits, rest)
	case len(digits) == 1 && strings.HasPrefix(rest, ".") && strings.ContainsAny(rest, "eE"):
		// A spreadsheet rounds a time to 1.43186E+09, which is too short to pass.
		if f, err := strconv.ParseFloat(s, 64); err == nil && strings.IndexAny(rest, "eE") > 7 {
			return parseEpoch(cutDigits(strconv.FormatFloat(f, 'f', -1, 64)))
		}
	}
	if word, rest := cutLetters(s); isWeekday(word) {
		s = strings.TrimLeft(rest, ", ")
	}
	d, rest, err := p.cutDate(s)
	if errors.Is(err, errTime) && clock == "" {
		return p.parseLayouts(s, "Jan _2 15:04:05 2006", "Jan _2 15:04:05 UTC 2006", "Jan _2 15:04:05 -0700 2006")
	}
	if err != nil {
		return time.Time{}, err
	}
	if clock == "" {
		clock = rest
		if clock == "" || isDigit(clock[0]) {
			return time.Time{}, errTime
		}
		for clock != "" && !isDigit(clock[0]) && strings.IndexByte("Tt :,_@-a", clock[0]) >= 0 { // also " at "
			clock = clock[1:]
		}
	} else if rest != "" {
		return time.Time{}, errTime
	}
	return p.parseClock(d, clock)
}

func (p *timeParser) parseLayouts(s string, layouts ...string) (time.Time, error) {
	for _, layout := range layouts {
		location := p.location
		if strings.Contains(layout, "UTC") {
			location = time.UTC
		}
		if t, err := time.ParseInLocation(layout, s, location); err == nil {
			return t, nil
		}
	}
	return time.Time{}, errTime
}

// parseEpoch tells seconds, milliseconds, microseconds and nanoseconds apart by their length.
func parseEpoch(digits, rest string) (time.Time, error) {
	fraction, rest := cutFraction(rest)
	if rest != "" || len(digits) < 9 || len(digits) > 19 || (len(digits) > 9 && len(digits)%3 != 1) {
		return time.Time{}, errTime
	}
	seconds := min(len(digits), 10)
	nanos := number[int64](digits[seconds:])*1e9 + int64(fraction)
	for range len(digits) - seconds {
		nanos /= 10
	}
	return time.Unix(number[int64](digits[:seconds]), nanos), nil
}

type date struct{ year, month, day int }

// cutDate reads the date at the start of s.
func (p *timeParser) cutDate(s string) (d date, rest string, err error) {
	first, s := cutDatePart(s)
	separator, s := cutDateSeparator(s)
	second, s := cutDatePart(s)
	_, s = cutDateSeparator(s)
	third, rest := cutDigits(s)
	if first == "" || second == "" || third == "" || len(third) > 4 {
		return d, "", errTime
	}
	d.year = number[int](third)
	switch {
	case len(first) == 4 && isDigit(first[0]):
		d = date{number[int](first), cmp.Or(month(second), smallNumber(second)), smallNumber(third)}
	case isLetter(first[0]) && len(third) == 4:
		d.month = month(first)
		d.day = smallNumber(second)
	case isLetter(second[0]) && len(third) == 4:
		d.month = month(second)
		d.day = smallNumber(first)
	case isLetter(first[0]) || isLetter(second[0]) || len(third)%2 != 0:
		return d, "", errTime
	case len(third) == 2 && p.order == "": // the year could also be first
		return d, "", errAmbiguousDate
	default:
		if len(third) == 2 {
			d.year += 2000
		}
		d.day, d.month, err = p.dayAndMonth(smallNumber(first), smallNumber(second), separator)
		if err != nil {
			return d, "", err
		}
	}
	if d.month < 1 || d.month > 12 || d.day < 1 ||
		(d.day > 28 && d.day > time.Date(d.year, time.Month(d.month+1), 0, 0, 0, 0, 0, time.UTC).Day()) {
		return d, "", errTime
	}
	return d, rest, nil
}

func (p *timeParser) dayAndMonth(a, b int, separator byte) (day, month int, err error) {
	if p.inferred == "" && min(a, b) >= 1 && min(a, b) <= 12 && max(a, b) > 12 && max(a, b) <= 31 {
		p.inferred = DayFirst
		if b > a {
			p.inferred = MonthFirst
		}
	}
	switch order := cmp.Or(p.order, p.inferred); {
	case order == MonthFirst:
		return b, a, nil
	case order == DayFirst || a == b || separator == '.' || max(a, b) > 12 || min(a, b) < 1:
		return a, b, nil
	}
	return 0, 0, errAmbiguousDate
}

func cutDatePart(s string) (part, rest string) {
	part, rest = cutDigits(s)
	if part != "" {
		return part, rest
	}
	return cutLetters(s)
}

func cutDateSeparator(s string) (separator byte, rest string) {
	if s != "" && (s[0] == '-' || s[0] == '/' || s[0] == '.' || s[0] == ',' || s[0] == ' ') {
		return s[0], skipSpaces(s[1:])
	}
	return 0, s
}

// parseClock reads h:mm[:ss[.fraction]] [AM|PM] [zone].
func (p *timeParser) parseClock(d date, s string) (time.Time, error) {
	hour, s := cutSmallNumber(s)
	if !strings.HasPrefix(s, ":") {
		return time.Time{}, errTime
	}
	minute, s := cutTwoDigits(s[1:])
	second := 0
	nanos := 0
	if strings.HasPrefix(s, ":") {
		second, s = cutTwoDigits(s[1:])
		nanos, s = cutFraction(s)
	}
	s = skipSpaces(strings.TrimPrefix(s, "\u202f"))
	if word, rest := cutLetters(s); len(word) == 2 && word[1]|0x20 == 'm' && (word[0]|0x20 == 'a' || word[0]|0x20 == 'p') {
		if hour < 1 || hour > 12 {
			return time.Time{}, errTime
		}
		hour %= 12
		if word[0]|0x20 == 'p' {
			hour += 12
		}
		s = skipSpaces(rest)
	}
	if min(hour, minute, second) < 0 || hour > 23 || minute > 59 || second > 60 {
		return time.Time{}, errTime
	}
	in := func(location *time.Location) time.Time {
		return time.Date(d.year, time.Month(d.month), d.day, hour, minute, second, nanos, location)
	}
	switch name, rest := cutLetters(s); {
	case s == "":
		return in(p.location), nil
	case name == "" || name == "Z" || name == "z" || name == "UTC" || name == "GMT":
		offset, ok := parseOffset(rest)
		if !ok {
			return time.Time{}, errTime
		}
		return in(time.UTC).Add(-offset), nil
	case rest != "" || len(name) > 5:
		return time.Time{}, errTime
	}
	// An hour that occurs twice when daylight saving time ends has two abbreviations.
	for _, shift := range []time.Duration{0, -time.Hour, time.Hour} {
		if name, offset := in(p.location).Add(shift).Zone(); name == s {
			return in(time.UTC).Add(-time.Duration(offset) * time.Second), nil
		}
	}
	return time.Time{}, errZoneName
}

// parseOffset reads "", +hh, +hhmm or +hh:mm. A zone's name may follow.
func parseOffset(s string) (time.Duration, bool) {
	if s == "" || (s[0] != '+' && s[0] != '-') {
		return 0, s == ""
	}
	hours, rest := cutTwoDigits(s[1:])
	minutes := 0
	if rest != "" && rest[0] != ' ' {
		minutes, rest = cutTwoDigits(strings.TrimPrefix(rest, ":"))
	}
	offset := time.Duration(hours*60+minutes) * time.Minute
	if s[0] == '-' {
		offset = -offset
	}
	return offset, min(hours, minutes) >= 0 && hours <= 14 && minutes <= 59 && (rest == "" || rest[0] == ' ' || rest[0] == '[')
}

// cutFraction reads a decimal point or comma and its digits, as billionths.
func cutFraction(s string) (nanos int, rest string) {
	if len(s) < 2 || (s[0] != '.' && s[0] != ',') || !isDigit(s[1]) {
		return 0, s
	}
	digits, rest := cutDigits(s[1:])
	nanos = number[int](digits[:min(len(digits), 9)])
	for range 9 - len(digits) {
		nanos *= 10
	}
	return nanos, rest
}

// cutTwoDigits returns -1 if s does not start with two digits.
func cutTwoDigits(s string) (int, string) {
	if len(s) < 2 || !isDigit(s[0]) || !isDigit(s[1]) {
		return -1, s
	}
	return number[int](s[:2]), s[2:]
}

func cutSmallNumber(s string) (int, string) {
	digits, rest := cutDigits(s)
	return smallNumber(digits), rest
}

// smallNumber returns the value of a run of one or two digits, and -1 for any other run.
func smallNumber(run string) int {
	if run == "" || len(run) > 2 || !isDigit(run[0]) {
		return -1
	}
	return number[int](run)
}

func cutLetters(s string) (letters, rest string) {
	i := 0
	for i < len(s) && isLetter(s[i]) {
		i++
	}
	return s[:i], s[i:]
}

// isClock reports whether s starts with a time of day, and so has no date.
func isClock(s string) bool {
	hour, rest := cutSmallNumber(s)
	return hour >= 0 && strings.HasPrefix(rest, ":")
}

// month returns the number of a month, given at least three letters of its name, or 0.
func month(name string) int {
	if len(name) < 3 {
		return 0
	}
	const names = "janfebmaraprmayjunjulaugsepoctnovdec"
	i := strings.Index(names, string([]byte{name[0] | 0x20, name[1] | 0x20, name[2] | 0x20}))
	if i%3 != 0 || (len(name) > 3 && !abbreviates(name, time.Month(i/3+1).String())) {
		return 0
	}
	return i/3 + 1
}

func isWeekday(name string) bool {
	for d := time.Sunday; d <= time.Saturday && len(name) >= 3; d++ {
		if abbreviates(name, d.String()) {
			return true
		}
	}
	return false
}

func abbreviates(short, full string) bool {
	return short[0]|0x20 == full[0]|0x20 && len(short) <= len(full) && strings.EqualFold(short, full[:len(short)])
}
