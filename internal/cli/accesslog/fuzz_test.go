package accesslog_test

import (
	"encoding/json"
	"math/rand/v2"
	"strings"
	"testing"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/murmurate/murmurate/internal/cli/accesslog"
	"github.com/murmurate/murmurate/internal/testkit"
)

func FuzzRead(f *testing.F) {
	for _, c := range allCases() {
		if len(c.log) < 2000 {
			f.Add(c.log)
		}
	}
	f.Fuzz(checkAnyLog)
}

func checkAnyLog(t *testing.T, log string) {
	checkAnyLogWith(t, log, mapped(t, "attr:a=extra1", "header:B=capture2"))
}

// checkAnyLogWith checks what must hold for every input.
func checkAnyLogWith(t *testing.T, log string, o accesslog.Options) {
	records, s, _ := read(t, log, o)
	for _, r := range records {
		if r.Time.Year() < 1969 || r.Time.Year() > 2201 || r.Duration < 0 || r.Status < 0 || r.Status > 999 || r.Addr.Zone() != "" {
			t.Errorf("implausible record %s", describe(r))
		}
	}
	for _, bad := range s.Unreadable {
		if text := bad.Text + bad.Reason; !utf8.ValidString(text) || strings.ContainsFunc(text, unicode.IsControl) || len(text) > 2000 {
			t.Errorf("unsafe to print: %q", text)
		}
	}
}

// FuzzJSON compares the reader with encoding/json.
func FuzzJSON(f *testing.F) {
	f.Add(`{"a": [1e3, {"b": null}, "\\"]}`, `"\"\\\/\b\u0041\ud83d\ude00\ud83d"`)
	f.Add(`[ ]`, `"é\\"`)
	f.Fuzz(func(t *testing.T, value, text string) {
		var want string
		if !json.Valid([]byte(value)) || !utf8.ValidString(text) || json.Unmarshal([]byte(text), &want) != nil || want == "" || want == "-" ||
			strings.ContainsAny(value+text, "\r\n") || strings.Count(value, "[")+strings.Count(value, "{") > 60 {
			t.Skip()
		}
		got, _ := mustRead(t, `{"ts":1715940303,"ip":"192.0.2.1","other":`+value+`,"text":`+text+`}`, mapped(t, "attr:text=text"))
		if len(got[0].Attrs) != 1 || got[0].Attrs[0].Value != want {
			t.Errorf("got %s, want %q", describe(got[0]), want)
		}
	})
}

// FuzzTime compares the reader with package time.
func FuzzTime(f *testing.F) {
	f.Add(uint32(1_715_940_303), uint16(250), int8(22))
	f.Add(uint32(951_782_400), uint16(0), int8(-40))
	f.Fuzz(func(t *testing.T, seconds uint32, millis uint16, quarters int8) {
		want := time.Unix(int64(seconds)+86400, int64(millis)*1e6).In(time.FixedZone("", int(quarters%56)*900))
		for _, layout := range []string{time.RFC3339Nano, "02/Jan/2006:15:04:05.000 -0700", "Mon, 2 January 2006 3:04:05,000 PM -07:00"} {
			if got := readTimes(t, accesslog.Options{}, want.Format(layout))[0]; got != want.UTC().Format(time.RFC3339Nano) {
				t.Errorf("%s: got %s", want.Format(layout), got)
			}
		}
	})
}

// TestDamagedLines feeds many random edits of every fixture to one call of Read, which covers
// far more lines in a second than FuzzRead does.
func TestDamagedLines(t *testing.T) {
	rng := rand.New(rand.NewPCG(5, 6))
	for _, c := range allCases() {
		if len(c.log) > 2000 {
			continue
		}
		var log strings.Builder
		for range 200 {
			log.WriteString(damage(rng, c.log) + "\n")
		}
		checkAnyLog(t, log.String())
	}
}

// TestDamagedLogFormats does the same for each format string, and damages the string too.
func TestDamagedLogFormats(t *testing.T) {
	t.Parallel()
	rng := rand.New(rand.NewPCG(7, 8))
	for _, c := range formatCases {
		var log strings.Builder
		for range 100 {
			log.WriteString(damage(rng, c.log) + strings.Repeat(" ", 30*rng.IntN(2)) + "\n")
		}
		o := mapped(t, strings.Fields(c.fields)...)
		format := c.format
		for range testkit.Pick(t, 2, 20) {
			var err error
			o.LogFormat, err = accesslog.ParseLogFormat([]string{format}, o.Fields)
			if err == nil {
				checkAnyLogWith(t, log.String(), o)
			}
			format = damage(rng, c.format)
		}
	}
}

// damage makes up to three random edits.
func damage(rng *rand.Rand, text string) string {
	const alphabet = " \"\\[]{}<>,;:|=#-./09aT\t\x00\x1b\xff"
	for range 1 + rng.IntN(3) {
		i := rng.IntN(len(text) + 1)
		k := rng.IntN(len(alphabet))
		removed := []int{0, 1, 1, 8, len(text)}[rng.IntN(5)]
		text = text[:i] + alphabet[k:k+rng.IntN(2)] + text[min(i+removed, len(text)):]
	}
	return text
}
