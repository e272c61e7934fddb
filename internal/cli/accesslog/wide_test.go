package accesslog_test

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/cli/accesslog"
)

// wideFormats write a log of one request. Each has a header for each number.
var wideFormats = map[string]func(numbers []int) string{
	"nginx JSON": func(numbers []int) string {
		return `{"time":"` + at + `","ip":"192.0.2.1"` + each(numbers, `,"http_x_%05[1]d":"%[1]d"`) + "}\n"
	},
	"Traefik": func(numbers []int) string {
		return `{"time":"` + at + `","ip":"192.0.2.1"` + each(numbers, `,"request_X-%05[1]d":"%[1]d"`) + "}\n"
	},
	"Combined": func(numbers []int) string { return plain + each(numbers, " x_%05[1]d=%[1]d") + "\n" },
	"logfmt":   func(numbers []int) string { return logfmtHead + each(numbers, " x_%05[1]d=%[1]d") + "\n" },
	"CSV": func(numbers []int) string {
		return "time,ip" + each(numbers, ",x-%05d") + "\n" + at + ",192.0.2.1" + each(numbers, ",%d") + "\n"
	},
	"W3C": func(numbers []int) string {
		return "#Fields: date time c-ip" + each(numbers, " cs(X-%05d)") + "\n2024-05-17 10:05:03 192.0.2.1" + each(numbers, " %d") + "\n"
	},
}

func each(numbers []int, format string) string {
	var b strings.Builder
	for _, n := range numbers {
		fmt.Fprintf(&b, format, n)
	}
	return b.String()
}

func count(from, to int) (numbers []int) {
	for n := from; n < to; n++ {
		numbers = append(numbers, n)
	}
	return numbers
}

func TestWideLinesKeepEachHeaderOnce(t *testing.T) {
	t.Parallel()
	for name, write := range wideFormats {
		got, _ := mustRead(t, write(append(count(0, 200), 3, 199))+write(count(0, 100)), accesslog.Options{})
		if len(got) != 2 || len(got[0].Headers) != 200 || len(got[1].Headers) != 100 ||
			got[0].Headers[199] != (accesslog.Field{Name: "X-00199", Value: "199"}) {
			t.Errorf("%s: %d records, the first with %d headers", name, len(got), len(got[0].Headers))
		}
	}
}

// Headers cost about the same in one line as spread over many. A search of the earlier headers
// for each one makes the single line over ten times slower.
func TestWideLinesTakeLinearTime(t *testing.T) {
	const headers, narrowLine, tolerated = 8000, 20, 5
	cost := func(log string) time.Duration {
		start := time.Now()
		if _, err := accesslog.Read(strings.NewReader(log), accesslog.Options{}, func(*accesslog.Record) error { return nil }); err != nil {
			t.Fatal(err)
		}
		return time.Since(start)
	}
	for name, write := range wideFormats {
		wide := write(count(0, headers))
		var narrow strings.Builder
		for from := 0; from < headers; from += narrowLine {
			narrow.WriteString(write(count(from, from+narrowLine)))
		}
		// The least of several runs is the one that other work disturbed least.
		wideCost := time.Duration(math.MaxInt64)
		narrowCost := min(cost(narrow.String()), cost(narrow.String()))
		for i := 0; i < 5 && wideCost > tolerated*narrowCost; i++ {
			wideCost = min(wideCost, cost(wide))
		}
		if wideCost > tolerated*narrowCost {
			t.Errorf("%s: one line took %v, and the same headers in short lines %v", name, wideCost, narrowCost)
		}
	}
}
