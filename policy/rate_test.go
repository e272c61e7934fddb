package policy

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/murmurate/murmurate/limiter"
)

func TestParseRate(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		in   string
		want Rate
	}{
		{"100/1m", Rate{100, Period{Length: time.Minute}}},
		{"20/1s", Rate{20, Period{Length: time.Second}}},
		{"5/250ms", Rate{5, Period{Length: 250 * time.Millisecond}}},
		{"100/24h", Rate{100, Period{Length: day}}},
		{"1000/7d", Rate{1000, Period{Length: 7 * day}}},
		{"1/1d12h", Rate{1, Period{Length: 36 * time.Hour}}},
		{"1/1.5s", Rate{1, Period{Length: 1500 * time.Millisecond}}},
		{"0/1s", Rate{0, Period{Length: time.Second}}},
		{"9223372036854775k/s", Rate{9223372036854775000, Period{Length: time.Second}}},
		{"9223372036854776k/s", Rate{math.MaxInt64, Period{Length: time.Second}}}, // for the limit to refuse
		{"9223372036854775808/s", Rate{math.MaxInt64, Period{Length: time.Second}}},
		{"20/s", Rate{20, Period{Length: time.Second}}},
		{"20/second", Rate{20, Period{Length: time.Second}}},
		{"600/min", Rate{600, Period{time.Minute, limiter.Minute}}},
		{"600/minute", Rate{600, Period{time.Minute, limiter.Minute}}},
		{"1k/h", Rate{1000, Period{time.Hour, limiter.Hour}}},
		{"1k/hour", Rate{1000, Period{time.Hour, limiter.Hour}}},
		{"3M/d", Rate{3_000_000, Period{day, limiter.Day}}},
		{"3M/day", Rate{3_000_000, Period{day, limiter.Day}}},
		{"4G/week", Rate{4_000_000_000, Period{7 * day, limiter.Week}}},
		{"9/month", Rate{9, Period{30 * day, limiter.Month}}},
		{"9/year", Rate{9, Period{365 * day, limiter.Year}}},
	} {
		got, err := ParseRate(c.in)
		if err != nil || got != c.want {
			t.Errorf("ParseRate(%q) = %+v, %v; want %+v", c.in, got, err, c.want)
		}
	}
}

func TestParseRateRefuses(t *testing.T) {
	t.Parallel()
	const names = "s, second, min, minute, h, hour, d, day, week, month, quarter, year"
	for _, c := range []struct{ in, want string }{
		{"", `must be COUNT/PERIOD such as 100/1m, 20/s or 5000/day, got ""`},
		{"100", `must be COUNT/PERIOD such as 100/1m, 20/s or 5000/day, got "100"`},
		{"1/2/3", `must be COUNT/PERIOD such as 100/1m, 20/s or 5000/day, got "1/2/3"`},
		{"100/m", `the period "m" could be a minute or a month: write min or month`},
		{"5/M", `the period "M" could be a minute or a month: write min or month`},
		{"5r/M", `the period "M" could be a minute or a month: write min or month`},
		{"5/15M", `the period "15M" could be minutes or months: write 15min, or month`},
		{"5/3 months", `the period "3 months" has no fixed length: write quarter, or a number of days such as 90d`},
		{"5/53w", `the period must be at most 366 days, got "53w"`},
		{"5m/day", `the count "5m" is ambiguous: write 5M for millions`},
		{"1,000/min", `the count "1,000" has an ambiguous separator: write a whole number without it, such as 1000`},
		{"1.000/min", `the count "1.000" has an ambiguous separator: write a whole number without it, such as 1000`},
		{"1e-1/s", `the count must be a whole number such as 250, 10k, 5M or 1G, got "1e-1"`},
		{"1.0001k/s", `the count must be a whole number such as 250, 10k, 5M or 1G, got "1.0001k"`},
		{"100/5", `the period needs a unit: write 5s, 5m or 5h`},
		{"100/0s", `the period must be more than 0, got "0s"`},
		{"100/-1s", `the period must not be negative, got "-1s"`},
		{"100/1d-1h", `the period must be a duration such as 250ms, 20s, 5m, 24h or 7d, or one of ` + names + `, got "1d-1h"`},
		{"100/", `the period must be a duration such as 250ms, 20s, 5m, 24h or 7d, or one of ` + names + `, got ""`},
		{"100/mnth", `the period must be a duration such as 250ms, 20s, 5m, 24h or 7d, or one of ` + names + `, got "mnth" (did you mean "month"?)`},
		{"100/99999999999999999999d", `the period must be at most 366 days, got "99999999999999999999d"`},
		{"100/367d", `the period must be at most 366 days, got "367d"`},
		{"100/9999999999999h", `the period must be at most 366 days, got "9999999999999h"`},
		{"-1/s", `the count must not be negative, got "-1"`},
		{"1.5/s", `the count must be a whole number: write 3/2s`},
		{"0.5/s", `the count must be a whole number: write 1/2s`},
		{".25 per minute", `the count must be a whole number: write 1/4min`},
		{"0.5/100ms", `the count must be a whole number: write 1/200ms`},
		{"1.5/month", `the count must be a whole number such as 250, 10k, 5M or 1G, got "1.5"`},
		{"+1/s", `the count must be a whole number such as 250, 10k, 5M or 1G, got "+1"`},
		{"/s", `the count must be a whole number such as 250, 10k, 5M or 1G, got ""`},
		{"k/s", `the count must be a whole number such as 250, 10k, 5M or 1G, got "k"`},
		{"010/s", `the count must not begin with 0, got "010"`},
	} {
		_, err := ParseRate(c.in)
		got := ""
		if err != nil {
			got = err.Error()
		}
		if got != c.want {
			t.Errorf("ParseRate(%q):\n got %s\nwant %s", c.in, got, c.want)
		}
	}
}

// Every duration of Go reads back, with and without days in front.
func TestParsePeriodReadsGoDurations(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		days := rapid.IntRange(0, 365).Draw(t, "days")
		rest := time.Duration(rapid.Int64Range(1, int64(day)).Draw(t, "rest"))
		text := rest.String()
		if days > 0 {
			text = fmt.Sprintf("%dd%v", days, rest)
		}
		want := time.Duration(days)*day + rest
		got, err := ParsePeriod(text)
		if err != nil || got != (Period{Length: want}) {
			t.Fatalf("ParsePeriod(%q) = %v, %v; want %v", text, got, err, want)
		}
	})
}

func TestClip(t *testing.T) {
	t.Parallel()
	long := make([]byte, 79, 1<<20)
	for i := range long {
		long[i] = 'x'
	}
	long = append(long, "é and a megabyte"...)
	if got, want := clip(string(long)), string(long[:79])+"..."; got != want {
		t.Errorf("clip cut a rune in two: %q", got)
	}
	if got := clip("short"); got != "short" {
		t.Errorf("clip(short) = %q", got)
	}
}

func TestRateSpellings(t *testing.T) {
	t.Parallel()
	for clean, spellings := range map[string][]string{
		"5/15m":                 {"5/15min", "5 per 15 minutes", "5/15 Mins", "5 every 15m"},
		"100/s":                 {"100/sec", "100r/s", "100 req/s", "100 RPS", " 100 / S ", "100.0/s", "1e2/s"},
		"100/min":               {"100 per minute", "100 Requests Per Minute", "100r/m", "100rpm", "100\u00a0per\u00a0min"},
		"1000/day":              {"1K/day", "1_000/Day", "1 k/daily", "0.001M/D"},
		"1500/7d":               {"1.5k/1w", "1500/7 days", "1500 per 1 week"},
		"1/36h":                 {"1/1.5d", "1/1 day 12 hrs"},
		"0/month":               {"0/mo", "0.0/1 month", "0e5/MONTHS"},
		"9007199254740993/s":    {"9007199254740993.0/s"},
		"9223372036854775807/s": {"1e999/s"},
	} {
		want, err := ParseRate(clean)
		if err != nil {
			t.Fatal(err)
		}
		for _, s := range spellings {
			if got, err := ParseRate(s); err != nil || got != want {
				t.Errorf("ParseRate(%q) = %+v, %v; want %+v", s, got, err, want)
			}
		}
	}
}

func TestLimitSpecIgnoresCase(t *testing.T) {
	t.Parallel()
	spec := LimitSpec{Algorithm: "Fixed_Window", Rate: "5/1h", Align: "CALENDAR", Unit: "Bytes", Timezone: "europe/paris"}
	l, err := spec.Limit()
	if err != nil || l.Algorithm != limiter.FixedWindow || l.Align != limiter.AlignCalendar || l.Unit != limiter.Bytes ||
		!strings.EqualFold(l.Zone.String(), "Europe/Paris") {
		t.Errorf("Limit() = %+v, %v", l, err)
	}
}
