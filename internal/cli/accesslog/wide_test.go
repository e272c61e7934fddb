package accesslog_test

import (
	"fmt"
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

// If the search for a duplicate read the earlier headers, a line would take quadratic time. The test
// renames those headers behind the parser's back, so a search that reads them gives the wrong answer.
func TestWideLinesDoNotRereadEarlierHeaders(t *testing.T) {
	t.Parallel()
	const headers = 200
	for name, write := range wideFormats {
		record, addHeader := accesslog.ParseOpen(write(count(0, headers)))
		if len(record.Headers) != headers {
			t.Fatalf("%s: %d headers, want %d", name, len(record.Headers), headers)
		}

		// The last header is left alone, because no search has seen it yet.
		for i := range headers - 1 {
			record.Headers[i].Name = "Renamed"
		}
		addHeader("X-00100")
		addHeader("Renamed")

		added := record.Headers[headers:]
		if len(added) != 1 || added[0].Name != "Renamed" {
			t.Errorf("%s: the parser read earlier headers again: it added %v, want only Renamed", name, added)
		}
	}
}

// BenchmarkWideLines compares one line of many headers with the same headers in short lines.
func BenchmarkWideLines(b *testing.B) {
	const headers, narrowLine = 8000, 20
	for name, write := range wideFormats {
		wide := write(count(0, headers))
		var narrow strings.Builder
		for from := 0; from < headers; from += narrowLine {
			narrow.WriteString(write(count(from, from+narrowLine)))
		}
		b.Run(name, func(b *testing.B) {
			var wideTime, narrowTime time.Duration
			for b.Loop() {
				wideTime += timeToRead(b, wide)
				narrowTime += timeToRead(b, narrow.String())
			}
			b.ReportMetric(float64(wideTime)/float64(narrowTime), "wide/narrow")
		})
	}
}

func timeToRead(b *testing.B, log string) time.Duration {
	b.Helper()
	began := time.Now()
	_, err := accesslog.Read(strings.NewReader(log), accesslog.Options{}, func(*accesslog.Record) error { return nil })
	if err != nil {
		b.Fatal(err)
	}
	return time.Since(began)
}
