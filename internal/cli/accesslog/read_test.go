package accesslog_test

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"testing/iotest"

	"go.uber.org/goleak"

	"github.com/murmurate/murmurate/internal/cli/accesslog"
	"github.com/murmurate/murmurate/internal/cli/accesslog/accesslogtest"
)

// plainBzip2 is the line plain, compressed. The standard library cannot write bzip2.
const plainBzip2 = "QlpoOTFBWSZTWcjU9WQAABLfgAAQUAv+sALCRAogAAAgIABUUGgDQGjQGqej0p6I9TE0Gmj4feXsn+K7AUEFxm+pswsnYJF4568WbMnCTMIgg2enwI1dCbfH8XckU4UJDI1PVkA="

func TestSummary(t *testing.T) {
	junk := "\x1b[2J\u202e\xff<b> " + strings.Repeat("é", 200)
	_, s := mustRead(t, plain+` "-" "curl"`+"\n\n"+strings.Repeat(junk+"\n", 7), mapped(t, "attr:tenant=org"))
	if s.Lines != 9 || s.Requests != 1 || s.Ignored != 1 || s.Skipped != 7 || len(s.Unreadable) != 5 {
		t.Fatalf("%+v", s)
	}
	_, s, _ = read(t, "x"+junk, accesslog.Options{})
	if s.Unreadable[0].Text != `x\x1b[2J\u202e\xff<b> `+strings.Repeat("é", 73)+"..." {
		t.Errorf("text %q", s.Unreadable[0].Text)
	}

	_, s = mustRead(t, plain+` "-" "curl"`+"\njunk", mapped(t, "attr:tenant=org"))
	if want := (accesslog.BadLine{Line: 2, Text: "junk", Reason: "the line is not in a known log format"}); s.Unreadable[0] != want {
		t.Errorf("got %+v", s.Unreadable)
	}
	if len(s.Warnings) != 1 || !strings.Contains(s.Warnings[0], `"org"`) {
		t.Errorf("a mapping that matches nothing: %q", s.Warnings)
	}
	_, other := mustRead(t, `{"ts":1715940303,"host":"h","user":"ann"}`, accesslog.Options{})
	var total accesslog.Summary
	total.Add(s)
	total.Add(other)
	fields := strings.Join(slices.Sorted(maps.Keys(total.Fields)), " ")
	if fields != "attr:user header:User-Agent host ip method path status time" || !total.Has("header:user-agent") || s.Has("host") ||
		total.Lines != 3 || total.Requests != 2 || total.Skipped != 1 || len(total.Formats) != 2 {
		t.Errorf("%+v", total)
	}
}

func TestNoRequests(t *testing.T) {
	for log, lines := range map[string]int{"": 0, "\n": 1, "time,ip\n": 1, "junk": 1, string(accesslogtest.Gzip.Wrap(nil)): 0} {
		if _, s, err := read(t, log, accesslog.Options{}); !errors.Is(err, accesslog.ErrNoRequests) || s.Lines != lines {
			t.Errorf("%q: %v, %+v", log, err, s)
		}
	}
}

func TestLongLines(t *testing.T) {
	const limit = 1 << 20
	padded := func(n int) string { return plain + strings.Repeat(" ", n-len(plain)) }
	log := padded(limit) + "\r\n" + padded(limit+1) + "\n" + padded(3*limit) + "\n" + strings.Repeat("\x00", 2*limit) + plain + "\n" + padded(2*limit)
	got, s := mustRead(t, log, accesslog.Options{})
	var skipped []int
	for _, bad := range s.Unreadable {
		skipped = append(skipped, bad.Line)
		if !strings.Contains(bad.Reason, "1 MiB") || !strings.HasPrefix(bad.Text, plain) {
			t.Errorf("%+v", bad)
		}
	}
	if len(got) != 2 || !slices.Equal(skipped, []int{2, 3, 5}) {
		t.Errorf("%d records, skipped lines %v", len(got), skipped)
	}
}

func TestTruncatedGzipKeepsWhatWasRead(t *testing.T) {
	want := traffic(2000)
	log := accesslogtest.Log(accesslogtest.Formats[0], want, accesslogtest.Gzip)
	got, s := mustRead(t, string(log[:len(log)/2]), accesslog.Options{})
	if len(got) < 500 || s.Skipped > 1 || len(s.Warnings) != 1 || !strings.Contains(s.Warnings[0], "truncated") {
		t.Fatalf("%+v", s)
	}
	checkCore(t, got, want[:len(got)])

	for _, n := range []int{2, 20} {
		if _, _, err := read(t, string(log[:n]), accesslog.Options{}); err == nil || !strings.Contains(err.Error(), "truncated") {
			t.Errorf("only %d bytes: got %v", n, err)
		}
	}

	got, s = mustRead(t, string(log)+"trailing text\n", accesslog.Options{})
	checkCore(t, got, want)
	if len(s.Warnings) != 1 || !strings.Contains(s.Warnings[0], "not gzip") {
		t.Errorf("trailing text: %q", s.Warnings)
	}
	log[len(log)-6] ^= 1
	_, s = mustRead(t, string(log), accesslog.Options{})
	if len(s.Warnings) != 1 || !strings.Contains(s.Warnings[0], "checksum") {
		t.Errorf("wrong checksum: %q", s.Warnings)
	}
}

func TestCompressionAndArchives(t *testing.T) {
	temp := t.TempDir()
	t.Setenv("TMPDIR", temp)
	files := fstest.MapFS{
		"logs/a.log":    {Data: []byte(plain)},
		"logs/b.log.gz": {Data: accesslogtest.Gzip.Wrap([]byte(plain + "\n"))},
		"logs/._a.log":  {Data: []byte("metadata")},
	}
	var zipped, tarred bytes.Buffer
	z := zip.NewWriter(&zipped)
	a := tar.NewWriter(&tarred)
	if err := errors.Join(z.AddFS(files), z.Close(), a.AddFS(files), a.Close()); err != nil {
		t.Fatal(err)
	}
	bz, _ := base64.StdEncoding.DecodeString(plainBzip2)
	for name, log := range map[string][]byte{"zip": zipped.Bytes(), "tar.gz": accesslogtest.Gzip.Wrap(tarred.Bytes()), "bzip2": slices.Concat(bz, bz)} {
		got, s := mustRead(t, string(log), accesslog.Options{})
		if len(got) != 2 || describe(got[1]) != plainRecord || s.Lines != 2 || len(s.Warnings) != 0 {
			t.Errorf("%s: %+v", name, s)
		}
	}
	if left, _ := os.ReadDir(temp); len(left) != 0 {
		t.Errorf("temporary files remain: %v", left)
	}

	nested := []byte(plain)
	for range 5 {
		nested = accesslogtest.Gzip.Wrap(nested)
	}
	for log, want := range map[string]string{"\x28\xb5\x2f\xfd...": "zstd -dc", "\xfd7zXZ\x00...": "xz -dc", string(nested): "unpack it first"} {
		if _, _, err := read(t, log, accesslog.Options{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestErrorsStopReading(t *testing.T) {
	failure := errors.New("failure")
	log := accesslogtest.Log(accesslogtest.Formats[0], traffic(100))
	for _, data := range [][]byte{log[:10], log, accesslogtest.Gzip.Wrap(log)[:600]} {
		if _, _, err := readFrom(t, io.MultiReader(bytes.NewReader(data), iotest.ErrReader(failure)), accesslog.Options{}); !errors.Is(err, failure) {
			t.Errorf("the source failed after %d bytes: got %v", len(data), err)
		}
	}
	defer goleak.VerifyNone(t, goleak.IgnoreCurrent())
	large := accesslogtest.Gzip.Wrap(bytes.Repeat(log, 100))
	s, err := accesslog.Read(bytes.NewReader(large), accesslog.Options{}, func(*accesslog.Record) error { return failure })
	if !errors.Is(err, failure) || s.Lines != 1 {
		t.Errorf("visit failed: got %v, %+v", err, s)
	}
}

func TestShortReads(t *testing.T) {
	want := traffic(5)
	for _, w := range accesslogtest.Wrappers {
		log := accesslogtest.Log(accesslogtest.Formats[0], want, w)
		got, _, err := readFrom(t, iotest.DataErrReader(iotest.OneByteReader(bytes.NewReader(log))), accesslog.Options{})
		if err != nil {
			t.Fatal(w.Name, err)
		}
		checkCore(t, got, want)
	}
}

// Clients choose the names of the headers that Caddy logs.
func TestManyHeaderNames(t *testing.T) {
	var log strings.Builder
	const n = 11_000
	for i := range n {
		fmt.Fprintf(&log, `{"ts":1715940303,"request":{"headers":{"X-%d":["v"]},"client_ip":"192.0.2.1"}}`+"\n", i)
	}
	log.WriteString(`{"time":1715940303,"remote_addr":"192.0.2.2"}`)
	got, s := mustRead(t, log.String(), accesslog.Options{})
	if describe(got[n-1]) != at+` 192.0.2.1 X-10999="v"` || describe(got[n]) != at+" 192.0.2.2" || len(s.Fields) > 1010 {
		t.Errorf("%s, %s, %d fields", describe(got[n-1]), describe(got[n]), len(s.Fields))
	}
}

func TestColoredRequestLine(t *testing.T) {
	t.Parallel()
	records, _ := mustRead(t, "192.0.2.1 - - [17/May/2024 10:00:01] \"\x1b[31m\x1b[1mPOST /login HTTP/1.1\x1b[0m\" 401 -\n", accesslog.Options{})
	if r := records[0]; r.Method != http.MethodPost || r.Target != "/login" {
		t.Errorf("got %s", describe(r))
	}
}
