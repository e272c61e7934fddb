package wire

import (
	"bytes"
	"encoding/csv"
	"net/url"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

func exampleRows() []policy.UsageRow {
	start := time.Date(2026, 11, 15, 0, 0, 0, 0, time.UTC)
	return []policy.UsageRow{
		{
			ID: "ab12", Key: "acme", Fingerprint: limiter.Subject{Hi: 1, Lo: 2}, Tier: "pro", Name: "month", Unit: "requests",
			Limit: 100, Used: 124, Excess: 24, Start: start, End: start.AddDate(0, 1, 0), Final: true,
		},
		{Name: "credits", Unit: "micro-usd", Currency: "usd", Limit: 5_000_000, Used: 105},
	}
}

func TestCSV(t *testing.T) {
	t.Parallel()
	const want = `key,fingerprint,name,unit,limit,used,excess,period_start,period_end,final,id,tier
acme,fp:00000000000000010000000000000002,month,requests,100,124,24,2026-11-15T00:00:00Z,2026-12-15T00:00:00Z,true,ab12,pro
,fp:00000000000000000000000000000000,credits,usd,5.00,0.000105,0.00,,,false,,
`
	if got := string(AppendUsageCSV([]byte(CSVHeader), exampleRows())); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
	if _, err := csv.NewReader(strings.NewReader(want + CSVIncomplete)).ReadAll(); err == nil {
		t.Error("an incomplete list can be imported")
	}
}

func TestBadEndedSinceIsRefused(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"", "yesterday", "1790000000", "2026-11-15T09:00:00", "0001-01-01T00:00:00Z"} {
		_, err := ParseUsageQuery(url.Values{"policy": {"plan"}, "ended_since": {text}})
		if err == nil || !strings.Contains(err.Error(), "ended_since: must be a day") {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestKeysStayTextInCSV(t *testing.T) {
	t.Parallel()
	for key, want := range map[string]string{
		"=1+1": "'=1+1", "+1": "'+1", "-1": "'-1", "@SUM(A1)": "'@SUM(A1)", "＝1": "'＝1", "'=1": "''=1", "  =1": `"'  =1"`,
		"\t=1": `\t=1`, "\r=1": `\r=1`, "a\n=1": `a\n=1`, "\ufeff=1": `\ufeff=1`,
		"a,=1": `"a,=1"`, "a;=1": `"a;=1"`, `",=1`: `""",=1"`,
		"\x1b[2J\u009b\u202e\xff": `\x1b[2J\u009b\u202e\xff`, "zoë@example.com": "zoë@example.com",
	} {
		line := string(AppendUsageCSV(nil, []policy.UsageRow{{Key: key}}))
		if !strings.HasPrefix(line, want+",fp:") {
			t.Errorf("%q: got %q, want the cell %q", key, line, want)
		}
		if records, err := csv.NewReader(strings.NewReader(CSVHeader + line)).ReadAll(); len(records) != 2 {
			t.Errorf("%q: read back as %q, %v", key, records, err)
		}
	}
}

func TestPageSurvivesJSON(t *testing.T) {
	t.Parallel()
	want := policy.UsagePage{Rows: exampleRows(), NextCursor: "next", Progress: 0.42}
	want.Rows[0].Key = "=\"\\\x1b\x7f\u009b\u202eé"
	data := encodePage(&want)
	if got, err := ParseUsagePage(data); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v from %s", got, err, data)
	}
	if strings.ContainsAny(string(data), "\x1b\x7f\u009b\u202e") {
		t.Errorf("a terminal would act on %q", data)
	}
	if _, err := ParseUsagePage(encodePage(&policy.UsagePage{})); err != nil {
		t.Errorf("an empty page: %v", err)
	}
	for _, other := range []string{`{}`, `null`, `<html>`, `{"rows":[{}]}`, string(data[:len(data)/2])} {
		if _, err := ParseUsagePage([]byte(other)); err == nil {
			t.Errorf("%s passes for a page", other)
		}
	}
}

func TestQuerySurvivesURL(t *testing.T) {
	t.Parallel()
	want := policy.UsageQuery{
		Policy: "plan", Key: "a&b=c d", LimitName: "month", Period: "2026-11-15T00:00:00+01:00",
		OnlyExcess: true, Sort: policy.SortByUsed, PageSize: 7, Cursor: "c/=", EndedSince: time.Date(2026, 11, 1, 2, 3, 4, 5, time.UTC),
	}
	escaped := UsageURL(&want)
	for _, target := range []string{escaped, strings.Replace(escaped, "%2B", "+", 1), strings.Replace(escaped, "page_size", "limit", 1)} {
		values, _ := url.ParseQuery(strings.TrimPrefix(target, UsagePath+"?"))
		if got, err := ParseUsageQuery(values); got != want || err != nil {
			t.Errorf("%s: got %+v, %v", target, got, err)
		}
	}
}

func encodePage(page *policy.UsagePage) []byte {
	var b bytes.Buffer
	_ = WriteUsagePage(&b, "plan", page)
	return b.Bytes()
}
