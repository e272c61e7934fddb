package replay

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"html"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/murmurate/murmurate/internal/cli/accesslog"
	"github.com/murmurate/murmurate/internal/testkit"
)

const hostile = "<script>alert(1)</script>\"'\\\x1b[2J\u009b\u202e\U000e0001\xff"

func hostileReport(t *testing.T) *Report {
	t.Helper()
	record := get(0, 1, "/", "X-Key", hostile)
	invalid := record
	invalid.Attrs = []accesslog.Field{{Name: "size", Value: hostile}}
	r := run(t, []accesslog.Record{record, record, record, invalid}, `
policies:
  - {name: p, key: [header:X-Key], cost: {attr: size}, limits: [{algorithm: sliding_log, rate: 2/min}]}
  - {name: s, key: [header:X-Key], shadow: true, limits: [{algorithm: sliding_log, rate: 1/min}]}`, "{}")
	r.Config = hostile
	r.Against.Config = hostile
	r.Logs = []Text{hostile}
	r.Warnings = append(r.Warnings, hostile)
	return r
}

func pageOf(t *testing.T, r *Report) string {
	t.Helper()
	var page strings.Builder
	if err := r.WriteHTML(&page); err != nil {
		t.Fatal(err)
	}
	return page.String()
}

func TestHostileTextStaysText(t *testing.T) {
	t.Parallel()
	r := hostileReport(t)
	var text strings.Builder
	r.WriteText(&text)
	page := pageOf(t, r)
	for form, output := range map[string]string{"text": text.String(), "HTML": html.UnescapeString(page), "JSON": string(testkit.Value(json.Marshal(r)))} {
		if !utf8.ValidString(output) || strings.ContainsFunc(output, func(r rune) bool { return r != '\n' && !strconv.IsPrint(r) }) {
			t.Errorf("%s has unprintable characters: %q", form, output)
		}
		if !strings.Contains(output, "header:x-key=") {
			t.Errorf("%s lacks the key: %s", form, output)
		}
	}
	if strings.Contains(page, "<script") || !strings.Contains(page, "x-key=&lt;script&gt;") {
		t.Errorf("the key is not escaped: %s", page)
	}
	var decoded string
	if err := json.Unmarshal(testkit.Value(json.Marshal(Text(hostile))), &decoded); err != nil {
		t.Fatal(err)
	}
	equal(t, "decoded JSON", decoded, strings.ToValidUTF8(hostile, "\ufffd"))
}

func TestPageIsSelfContained(t *testing.T) {
	t.Parallel()
	for _, r := range []*Report{hostileReport(t), run(t, []accesslog.Record{get(0, 1, "/")}, "{}")} {
		page := pageOf(t, r)
		if found := regexp.MustCompile(`(?i)\b(src|href|style)=|url\(|@import|://|NaN|ZgotmplZ|="-\d+\.\d+%`).FindString(page); found != "" {
			t.Errorf("the page contains %q", found)
		}
		hash := sha256.Sum256([]byte(regexp.MustCompile(`(?s)<style>(.*)</style>`).FindStringSubmatch(page)[1]))
		if want := "default-src 'none'; style-src 'sha256-" + base64.StdEncoding.EncodeToString(hash[:]) + "'"; !strings.Contains(html.UnescapeString(page), want) {
			t.Errorf("the page lacks the policy %s", want)
		}
	}
}

func TestPlotGeometry(t *testing.T) {
	t.Parallel()
	r := &Report{Timeline: Timeline{StepSeconds: minute, Points: []Point{{Time: noon, Admitted: 1000, Denied: 400}, {Time: at(minute)}}}}
	p := r.plots()[0]
	equal(t, "axis", p.YTicks, []tick{{At: "100.000%", Label: "0"}, {At: "66.667%", Label: "500"}, {At: "33.333%", Label: "1k"}, {At: "0.000%", Label: "1.5k"}})
	equal(t, "bars", p.Columns[0].Bars, []bar{{"admitted", "5.000%", "40.000%", "33.333%", "66.667%"}, {"denied", "5.000%", "40.000%", "6.667%", "26.667%"}})
	equal(t, "times", p.XTicks, []tick{{At: "25.000%", Label: "12:00"}, {At: "75.000%", Label: "12:01", Minor: true}})
}

func TestNumbers(t *testing.T) {
	t.Parallel()
	equal(t, "numbers", []string{number(0), number(999), number(1234567), signed(-123), signed(-123456), signed(1000)},
		[]string{"0", "999", "1,234,567", "-123", "-123,456", "+1,000"})
	equal(t, "percentages", []string{percent(0, 0), percent(1, 1e6), percent(1, 3), percent(1e6-1, 1e6), percent(5, 5)},
		[]string{"0%", "<0.1%", "33.3%", ">99.9%", "100%"})
}
