package accesslog_test

import (
	"strings"
	"testing"
	"time"
	_ "time/tzdata"

	"github.com/murmurate/murmurate/internal/cli/accesslog"
)

// readTimes returns, for each text, its time or the reason why it has none.
func readTimes(t *testing.T, o accesslog.Options, texts ...string) []string {
	t.Helper()
	var log string
	for _, text := range texts {
		log += `{"ip":"192.0.2.1","time":"` + text + "\"}\n"
	}
	records, s, _ := read(t, log, o)
	var got []string
	for i := range texts {
		if len(s.Unreadable) > 0 && s.Unreadable[0].Line == i+1 {
			got = append(got, s.Unreadable[0].Reason)
			s.Unreadable = s.Unreadable[1:]
		} else {
			got = append(got, records[0].Time.Format(time.RFC3339Nano))
			records = records[1:]
		}
	}
	return got
}

func TestTimes(t *testing.T) {
	for want, texts := range map[string][]string{
		at: {
			at, "2024-05-17t10:05:03z", "2024-05-17T12:05:03+02:00", "2024-05-17T04:35:03-0530", "2024-05-17 12:05:03+02",
			"2024-05-17 10:05:03", "2024/5/17 10:05:03 UTC", "2024-05-17 12:05:03 +0200 CEST", "2024-05-17T12:05:03+02:00[Europe/Paris]",
			"20240517T100503Z", "20240517100503", "[17/May/2024:10:05:03 +0000]", "17/MAY/2024:10:05:03", "17-May-2024 10:05:03",
			"Fri, 17 May 2024 10:05:03 GMT", "Fri May 17 10:05:03 2024", "Fri May 17 10:05:03 UTC 2024", "May 17, 2024 at 10:05:03 AM",
			"Fri May 17 2024 12:05:03 GMT+0200 (Central European Summer Time)", "May 17, 2024 @ 10:05:03.000",
			"17.05.2024 10:05:03", "17/05/2024 10:05:03", "5/17/2024, 10:05:03 am",
			"1715940303", "1715940303000", "1715940303000000", "1715940303000000000", "1.715940303e9",
		},
		"2024-05-17T10:05:03.25Z": {
			"2024-05-17 10:05:03,250", "2024-05-17T10:05:03.250000000001Z", "1715940303.25", "1715940303250", "1715940303250.0",
		},
		"2024-02-01T00:30:00Z":      {"01.02.2024 0:30", "2024-02-01 12:30 AM"},
		"2024-02-29T12:30:00Z":      {"29/Feb/2024:12:30:00 +0000", "2024-02-29 12:30 PM"},
		"2024-03-03T00:00:00Z":      {"03/03/2024 00:00"},
		"1995-07-01T04:00:01Z":      {"804571201"},
		"--date-order":              {"01/02/2024 10:05:03", "1-2-2024 10:05", "17/05/24 10:05"},
		"--timezone":                {"2024-05-17 10:05:03 CST"},
		"not between 1970 and 2200": {"0001-01-01T00:00:00Z", "9999-01-01T00:00:00Z"},
		"not a valid": {
			"2024-05-17", "10:05:03", "May 17 10:05:03", "2023-02-29T00:00:00Z", "2024-13-01T00:00:00Z", "2024-05-17T24:00:00Z",
			"2024-05-17T10:61:00Z", "2024-05-17T10:05:0", "2024-05-17T10:05:03+2", "2024-05-17T10:05:03+25:00", "2024-05-17 13:05 PM",
			"0", "45429.42", "202405171005", "1.71594E+09", "-1715940303", "13/13/2024 10:05",
		},
	} {
		for _, text := range texts {
			if got := readTimes(t, accesslog.Options{}, text)[0]; got != want && (want[0] == '1' || want[0] == '2' || !strings.Contains(got, want)) {
				t.Errorf("%s: got %s, want %s", text, got, want)
			}
		}
	}
}

func TestDateOrder(t *testing.T) {
	const ambiguous = "01/02/2024 10:00"
	got := readTimes(t, accesslog.Options{}, ambiguous, "01/31/2024 10:00", ambiguous, "31/01/2024 10:00")
	if !strings.Contains(got[0], "ambiguous") || got[2] != "2024-01-02T10:00:00Z" || !strings.Contains(got[3], "not a valid") {
		t.Errorf("inferred from the log: %q", got)
	}
	for order, want := range map[accesslog.DateOrder]string{accesslog.DayFirst: "2024-02-01T10:00:00Z", accesslog.MonthFirst: "2024-01-02T10:00:00Z"} {
		if got := readTimes(t, accesslog.Options{DateOrder: order}, ambiguous, "1/2/24 10:00"); got[0] != want || got[1] != want {
			t.Errorf("%s: got %q, want %s", order, got, want)
		}
	}
}

func TestLocation(t *testing.T) {
	paris, err := time.LoadLocation("Europe/Paris")
	if err != nil {
		t.Fatal(err)
	}
	o := accesslog.Options{Location: paris}
	for text, want := range map[string]string{
		"2024-05-17 12:05:03":      at,
		at:                         at,
		"1715940303":               at,
		"2024-10-27 02:30:00 CEST": "2024-10-27T00:30:00Z",
		"2024-10-27 02:30:00 CET":  "2024-10-27T01:30:00Z",
	} {
		if got := readTimes(t, o, text)[0]; got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
	// W3C logs are in UTC wherever the server is; HAProxy's are in local time.
	got, _ := mustRead(t, "#Fields: date time c-ip\n2024-05-17 10:05:03 192.0.2.1\n"+
		`192.0.2.1:1 [17/May/2024:12:05:03.000] web api/s1 0/0/0/0/0 200 5 - - ---- 1/1/0/0/0 0/0 "GET / HTTP/1.1"`, o)
	if len(got) != 2 || got[0].Time.Format(time.RFC3339) != at || !got[1].Time.Equal(got[0].Time) {
		t.Errorf("got %v", got)
	}
}
