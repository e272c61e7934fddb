package accesslog_test

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/cli/accesslog"
)

func readFrom(t *testing.T, r io.Reader, o accesslog.Options) ([]accesslog.Record, accesslog.Summary, error) {
	t.Helper()
	var records []accesslog.Record
	s, err := accesslog.Read(r, o, func(r *accesslog.Record) error {
		kept := *r
		kept.Headers = slices.Clone(r.Headers)
		kept.Attrs = slices.Clone(r.Attrs)
		records = append(records, kept)
		return nil
	})
	if s.Requests != len(records) || s.Lines != s.Requests+s.Skipped+s.Ignored || s.Ignored < 0 {
		t.Fatalf("the counts do not add up: %d records, %+v", len(records), s)
	}
	return records, s, err
}

func read(t *testing.T, log string, o accesslog.Options) ([]accesslog.Record, accesslog.Summary, error) {
	t.Helper()
	return readFrom(t, strings.NewReader(log), o)
}

func mustRead(t *testing.T, log string, o accesslog.Options) ([]accesslog.Record, accesslog.Summary) {
	t.Helper()
	records, s, err := read(t, log, o)
	if err != nil {
		t.Fatalf("%v: %+v", err, s)
	}
	return records, s
}

func mapped(t *testing.T, args ...string) accesslog.Options {
	t.Helper()
	fields, err := accesslog.ParseMappings(args)
	if err != nil {
		t.Fatal(err)
	}
	return accesslog.Options{Fields: fields}
}

// describe shows all of a record on one line, leaving out what it lacks.
func describe(r accesslog.Record) string {
	s := r.Time.Format(time.RFC3339Nano)
	add := func(has bool, format string, args ...any) {
		if has {
			s += fmt.Sprintf(format, args...)
		}
	}
	add(r.Addr.IsValid(), " %s", r.Addr)
	add(r.Method != "", " %s", r.Method)
	add(r.Target != "", " %s", r.Target)
	add(r.Status != 0, " %d", r.Status)
	add(r.Duration != 0, " %s", r.Duration)
	add(r.Host != "", " host=%s", r.Host)
	for _, f := range r.Headers {
		add(true, " %s=%q", f.Name, f.Value)
	}
	for _, f := range r.Attrs {
		add(true, " attr:%s=%q", f.Name, f.Value)
	}
	return s
}
