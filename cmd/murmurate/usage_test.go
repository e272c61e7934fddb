package main

import (
	"bytes"
	"context"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/httpapi/wire"
	"github.com/murmurate/murmurate/policy"
)

var listFormats = []listFormat{"table", "json", "csv"}

// endedRow returns a final row of a period in the past.
func endedRow(key string) policy.UsageRow {
	start := time.Date(1999, 11, 1, 0, 0, 0, 0, time.UTC)
	return policy.UsageRow{Key: key, Name: "month", Unit: "requests", Limit: 100, Used: 124, Excess: 24, Start: start, End: start.AddDate(0, 1, 0), Final: true}
}

// pageAt returns one of pages. Its cursor is its index.
func pageAt(pages [][]policy.UsageRow, cursor string) policy.UsagePage {
	i, _ := strconv.Atoi(cursor)
	page := policy.UsagePage{Rows: pages[i]}
	if i+1 < len(pages) {
		page.NextCursor = strconv.Itoa(i + 1)
	}
	return page
}

// parses reports whether a program would accept output in JSON or CSV.
func parses(f listFormat, output string) bool {
	if f == "json" {
		return json.Valid([]byte(output))
	}
	_, err := csv.NewReader(strings.NewReader(output)).ReadAll()
	return err == nil
}

func TestUsageRetriesAPageWithItsCursor(t *testing.T) {
	t.Parallel()
	pages := [][]policy.UsageRow{nil, {endedRow("key-1"), endedRow("key-2" + unprintable)}, nil, {endedRow("key-3")}}
	for _, f := range listFormats {
		var calls atomic.Int32
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body := encodePage(new(pageAt(pages, r.FormValue("cursor"))))
			if r.URL.Path != wire.UsagePath { // a probe
				return
			}
			switch calls.Add(1) {
			case 2:
				w.WriteHeader(http.StatusServiceUnavailable)
			case 5:
				w.Header().Set("Content-Length", strconv.Itoa(len(body)))
				w.Write(body[:len(body)/2])
			default:
				w.Write(body)
			}
		}))
		args := []string{"-o", string(f), "usage", "--policy", "plan", "--server", server.URL}
		code, stdout, stderr := invoke(t, nil, args...)
		server.Close()
		keys := strings.Join(regexp.MustCompile(`key-\d`).FindAllString(stdout, -1), " ")
		if code != exitOK || keys != "key-1 key-2 key-3" || !parses(f, stdout) || strings.Count(stderr, "retrying") != 2 {
			t.Errorf("%s: exit code %d\n%s%s", f, code, stdout, stderr)
		}
		wantPrintable(t, args, stdout)
	}
}

func TestIncompleteUsageFails(t *testing.T) {
	t.Parallel()
	for _, f := range listFormats {
		synctest.Test(t, func(t *testing.T) {
			var stdout strings.Builder
			read := func(_ context.Context, q policy.UsageQuery) (policy.UsagePage, error) {
				if q.Cursor == "" {
					return policy.UsagePage{Rows: []policy.UsageRow{endedRow("acme")}, NextCursor: "1"}, nil
				}
				if !strings.Contains(stdout.String(), "acme") {
					t.Fatalf("%s holds back the first page", f)
				}
				return policy.UsagePage{}, &problem{status: http.StatusServiceUnavailable}
			}
			sh := &shell{stdout: &stdout, stderr: io.Discard}
			err := sh.printUsage(t.Context(), read, policy.UsageQuery{}, f.encoder("plan"))
			if exitCode(err) != exitUnreachable || !strings.Contains(err.Error(), "incomplete after 1 row") {
				t.Errorf("%s: %v", f, err)
			}
			if f != "table" && parses(f, stdout.String()) {
				t.Errorf("%s looks complete: %s", f, &stdout)
			}
		})
	}
}

func TestUsageSaysWhatCannotBeBilledYet(t *testing.T) {
	t.Parallel()
	unsettled := endedRow("a")
	unsettled.Final = false
	running := unsettled
	running.End = time.Now().Add(time.Hour)
	for _, test := range []struct {
		period string
		row    policy.UsageRow
		want   string
	}{
		{"previous", endedRow("a"), `^$`},
		{"current", running, `^$`},
		{"all", policy.UsageRow{Key: "lifetime"}, `^$`},
		{"all", unsettled, `not final yet: 1 row of ended periods`},
		{"2026-11", running, `not final yet: 1 row of periods that have not ended`},
		{"previous", endedRow(""), `not stored for 1 row.*store_keys`},
	} {
		read := func(context.Context, policy.UsageQuery) (policy.UsagePage, error) {
			return policy.UsagePage{Rows: []policy.UsageRow{test.row}}, nil
		}
		var stderr strings.Builder
		sh := &shell{stdout: io.Discard, stderr: &stderr}
		err := sh.printUsage(t.Context(), read, policy.UsageQuery{Period: test.period}, new(usageCSV))
		if err != nil || !regexp.MustCompile(test.want).MatchString(stderr.String()) {
			t.Errorf("%+v: got %q, %v", test, &stderr, err)
		}
	}
}

// BenchmarkUsagePage measures what the command does with each full page.
func BenchmarkUsagePage(b *testing.B) {
	var page policy.UsagePage
	for i := range policy.MaxUsagePage {
		page.Rows = append(page.Rows, endedRow(fmt.Sprint("customer-", i)))
	}
	b.Run("parse", func(b *testing.B) {
		body := encodePage(&page)
		for b.Loop() {
			if _, err := wire.ParseUsagePage(body); err != nil {
				b.Fatal(err)
			}
		}
	})
	for _, f := range listFormats {
		b.Run(string(f), func(b *testing.B) {
			encoder := f.encoder("plan")
			var text []byte
			for b.Loop() {
				text = encoder.appendRows(text[:0], page.Rows)
			}
		})
	}
}

func encodePage(page *policy.UsagePage) []byte {
	var b bytes.Buffer
	_ = wire.WriteUsagePage(&b, "plan", page)
	return b.Bytes()
}
