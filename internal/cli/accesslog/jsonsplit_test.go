package accesslog_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/murmurate/murmurate/internal/cli/accesslog"
	"github.com/murmurate/murmurate/internal/cli/accesslog/accesslogtest"
)

const (
	object       = `{"time":"` + at + `","ip":"192.0.2.1"}`
	prettyObject = "{\n    \"time\": \"" + at + "\",\n    \"ip\":\n      \"192.0.2.1\"\n  }"
	objectRecord = at + " 192.0.2.1\n"
)

var arrayCases = []logCase{
	{name: "array with brackets in strings", log: `[ {"time":"` + at + `","path":"/a},{\"]\\","tags":[[],{"a":[1]}]} ,` + object + `]`,
		want: at + ` /a},{"]\` + "\n" + objectRecord},
	{name: "pretty array", log: "[\n  " + prettyObject + ", " + prettyObject + ",\n\n  " + object + "\n  , " + object + ",\n]\n", want: strings.Repeat(objectRecord, 4)},
	{name: "pretty objects", log: prettyObject + "\n" + prettyObject, want: objectRecord + objectRecord},
	{name: "arrays among other lines", log: plain + "\n[" + object + "]\n[]\n\ufeff[" + object + "][[" + object + "],[]]\n" + object + "\n" +
		envoyHead + `0 DC 0 0 0 - "-" "-" "-" "-" "-"` + "\ntime\tip\tpath\n" + at + "\t192.0.2.1\t",
		want: plainRecord + "\n" + strings.Repeat(objectRecord, 4) + "2024-05-17T10:05:03.25Z POST /a?b=1\n" + objectRecord},
	{name: "array of other values", log: "[" + object + `,null,"a,]",` + object + ",7]", want: objectRecord + objectRecord + strings.Repeat("!not in a known\n", 3)},
	{name: "array of wrapped lines", log: `[{"message":"` + strings.ReplaceAll(plain, `"`, `\"`) + `"}]`, want: plainRecord},
	{name: "a cut entry takes no other", log: "[\n{\"time\":\"2024\n" + object + ",\n{\"ip\":\"192.0.2.9\",\n" + object + ",\n{\"a\":[1\n" + plain + "\n]",
		want: objectRecord + objectRecord + plainRecord + "\n" + strings.Repeat("!incomplete\n", 3)},
	{name: "array under a key", log: "{\n  \"logs\": [\n    " + object + "\n  ]\n}", want: "!jq .KEY"},
	{name: "array after a prefix", log: "web-1 | [" + object + "]", want: "!beginning of a line"},
}

// jsonArray returns records as an array on one line.
func jsonArray(records []accesslog.Record) []byte {
	caddy := accesslogtest.Formats[slices.IndexFunc(accesslogtest.Formats, func(f accesslogtest.Format) bool { return f.Name == "caddy" })]
	lines := bytes.TrimSpace(accesslogtest.Log(caddy, records))
	return slices.Concat([]byte("["), bytes.ReplaceAll(lines, []byte("\n"), []byte(",")), []byte("]\n"))
}

func TestJSONArrayInEveryEncoding(t *testing.T) {
	t.Parallel()
	want := traffic(20)
	var pretty bytes.Buffer
	if err := json.Indent(&pretty, jsonArray(want), "", "\t"); err != nil {
		t.Fatal(err)
	}
	for _, array := range [][]byte{jsonArray(want), pretty.Bytes()} {
		logs := map[string][]byte{"plain": array, "cr": bytes.ReplaceAll(array, []byte("\n"), []byte("\r"))}
		for _, w := range accesslogtest.Wrappers {
			if slices.Contains(strings.Fields("gzip crlf bom utf-16le no-final-newline nul-padding"), w.Name) {
				logs[w.Name] = w.Wrap(array)
			}
		}
		for name, log := range logs {
			for _, r := range []io.Reader{bytes.NewReader(log), iotest.DataErrReader(iotest.OneByteReader(bytes.NewReader(log)))} {
				got, s, err := readFrom(t, r, accesslog.Options{Format: accesslog.JSON})
				if err != nil || s.Skipped != 0 || len(s.Warnings) != 0 {
					t.Fatalf("%s: %v, %+v", name, err, s)
				}
				checkCore(t, got, want)
			}
		}
	}
}

func TestJSONArrayKeepsLineNumbers(t *testing.T) {
	t.Parallel()
	bad := strings.Replace(prettyObject, "192.0.2.1", "nobody", 1)
	log := "[\n  " + prettyObject + ",\n  " + bad + ", " + bad + "\n]\njunk\n"
	_, s := mustRead(t, log, accesslog.Options{})
	var numbers []int
	for _, line := range s.Unreadable {
		numbers = append(numbers, line.Line)
	}
	if !slices.Equal(numbers, []int{7, 11, 17}) || s.Lines != strings.Count(log, "\n") {
		t.Errorf("%+v", s)
	}
}

func TestEmptyAndTruncatedJSONArrays(t *testing.T) {
	t.Parallel()
	for _, log := range []string{"[]", "[ ]\r\n", "[\n\n]\n"} {
		if _, s, err := read(t, log, accesslog.Options{}); !errors.Is(err, accesslog.ErrNoRequests) || s.Lines != 0 {
			t.Errorf("%q: %v, %+v", log, err, s)
		}
	}
	for log, skipped := range map[string]int{"[" + object: 0, "[" + object + ",\n": 0, "[" + object + `,{"time":"20`: 1, "[" + object + ",\n{\n": 1} {
		got, s := mustRead(t, log, accesslog.Options{})
		if len(got) != 1 || s.Skipped != skipped || len(s.Warnings) != 1 || !strings.Contains(s.Warnings[0], "truncated") {
			t.Errorf("%q: %+v", log, s)
		}
	}
	zipped := accesslogtest.Gzip.Wrap(jsonArray(traffic(500)))
	if got, s := mustRead(t, string(zipped[:len(zipped)/2]), accesslog.Options{}); len(got) < 100 || s.Skipped > 1 || len(s.Warnings) != 1 {
		t.Errorf("truncated gzip: %+v", s)
	}
}

// The array is one line of 11 MB, and one entry in it is too long.
func TestJSONArrayIsStreamed(t *testing.T) {
	const blocks, perBlock = 100, 100
	block := strings.Repeat(`{"pad":"`+strings.Repeat("x", 850)+`",`+object[1:]+",", perBlock)
	parts := []io.Reader{strings.NewReader("[")}
	for range blocks {
		parts = append(parts, strings.NewReader(block))
	}
	parts = append(parts, strings.NewReader(`{"pad":"`+strings.Repeat("x", 2<<20)+`"},`+object+"]"))
	heap := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	before := heap()
	seen := 0
	s, err := accesslog.Read(io.MultiReader(parts...), accesslog.Options{}, func(*accesslog.Record) error {
		seen++
		if seen == 1 || seen == blocks*perBlock {
			if grown := heap() - before; grown > 5<<20 {
				t.Errorf("%d bytes are in use at entry %d", grown, seen)
			}
		}
		return nil
	})
	if err != nil || s.Requests != blocks*perBlock+1 || s.Skipped != 1 || !strings.Contains(s.Unreadable[0].Reason, "1 MiB") {
		t.Errorf("%v, %+v", err, s)
	}
}
