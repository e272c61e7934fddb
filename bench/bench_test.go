package main

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

// upTo returns n, n-1 and so on down to 1.
func upTo(n int) (s series) {
	for i := range n {
		s = append(s, float64(n-i))
	}
	return s
}

func TestIntervalOfTheMedian(t *testing.T) {
	// The ranks are those of the sign test at the 5% level.
	for n, want := range map[int][2]float64{1: {1, 1}, 6: {1, 6}, 8: {1, 8}, 9: {2, 8}, 20: {6, 15}, 45: {16, 30}, 100: {40, 61}} {
		if low, high := upTo(n).interval(); [2]float64{low, high} != want {
			t.Errorf("%d values: got %v to %v, want %v", n, low, high, want)
		}
	}
}

func TestFiguresHaveOnlyTheDigitsThatTheirIntervalSupports(t *testing.T) {
	for want, s := range map[string]series{
		"1.73 (1.7 to 1.78)":        {1.701, 1.7312, 1.779},
		"5 (2 to 11)":               {2.19, 4.96, 11.1},
		"42,000 (34,000 to 48,000)": {34_000, 42_300, 47_600},
		"3 (0.4 to 90)":             {0.42, 3.3, 88},
		"77.8":                      {77.77},
	} {
		if got := s.String(); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestVerdictGoesByTheWholeInterval(t *testing.T) {
	const reached, missed, noise = "reached", "**missed**", "within the noise"
	for _, c := range []struct {
		aim  aim
		s    series
		want string
	}{
		{aim{side: atLeast, bound: 6}, upTo(20), reached},
		{aim{side: atLeast, bound: 7}, upTo(20), noise},
		{aim{side: atLeast, bound: 15}, upTo(20), noise},
		{aim{side: atLeast, bound: 16}, upTo(20), missed},
		{aim{side: atMost, bound: 15}, upTo(20), reached},
		{aim{side: atMost, bound: 6}, upTo(20), noise},
		{aim{side: atMost, bound: 5}, upTo(20), missed},
		{aim{side: atMost, bound: 9}, upTo(5), "unknown"},
		{aim{side: atMost, total: true}, series{0}, reached},
		{aim{side: atMost, total: true}, series{1}, missed},
		{aim{side: atMost, total: true}, nil, "unknown"},
	} {
		if got := c.aim.verdict(c.s); got != c.want {
			t.Errorf("%+v of %v: got %s, want %s", c.aim, c.s, got, c.want)
		}
	}
}

func TestGroupsThatWereNotMeasuredKeepTheirRecords(t *testing.T) {
	file := filepath.Join(t.TempDir(), "figures.json")
	if _, err := update(file, map[string]record{"hot": {"Monday", figures{"a": {1}}}, "redis": {"Monday", figures{"b": {2}}}}); err != nil {
		t.Fatal(err)
	}
	records, err := update(file, map[string]record{"redis": {"Tuesday", figures{"c": {3}}}})
	if err != nil {
		t.Fatal(err)
	}
	got := merge(records).String() + listSetups(records)
	if want := "a = 1\nc = 3\n- Monday. Groups: `hot`.\n- Tuesday. Groups: `redis`."; got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestPageIsCurrentAndComplete(t *testing.T) {
	records, err := readRecords(dataFile)
	if err != nil {
		t.Fatal(err)
	}
	pages, err := render(records)
	if err != nil {
		t.Fatal(err)
	}
	for file, want := range pages {
		if got, err := os.ReadFile(file); err != nil || string(got) != want {
			t.Errorf("%s is out of date (%v): run go run . -groups ''", file, err)
		}
		if strings.Contains(want, "not measured") {
			t.Errorf("%s lacks figures: run go run .", file)
		}
	}
}

func TestPageNamesOnlyTheGroupsThatItShows(t *testing.T) {
	p := &pageData{shown: make(map[string]record), records: map[string]record{
		"frameworks": {"Monday", figures{"a" + addedCPU: {-1}, "a" + storeCPU: {4}}},
		"hot":        {"Tuesday", figures{"b": {2}}},
	}}
	// What a limiter adds to the application alone may be below the noise.
	if got, err := p.added("a"); got != "3" || err != nil {
		t.Errorf("got a total of %q, %v, want 3", got, err)
	}
	if got := p.shownGroups(); got != "frameworks" {
		t.Errorf("got the groups %q", got)
	}
	if got := p.shownSetups(); got != "- Monday. Groups: `frameworks`." {
		t.Errorf("got the setups %q", got)
	}
}

// The page would show either of two figures with one name.
func TestNoTwoGroupsHaveTheSameFigure(t *testing.T) {
	records, err := readRecords(dataFile)
	if err != nil {
		t.Fatal(err)
	}
	groupOf := make(map[string]string)
	for group, r := range records {
		for name := range r.Figures {
			if other, taken := groupOf[name]; taken {
				t.Errorf("the groups %s and %s both have %q", group, other, name)
			}
			groupOf[name] = group
		}
	}
}

func TestEachStartGivesOneValueAndNoFailureIsLost(t *testing.T) {
	got := make(figures)
	got.addStart(figures{"a" + rate: {1, 2, 9}, overloadLost: {1}, overloadRefused: {2}})
	got.addStart(figures{"a" + rate: {7, 5}, overloadLost: {0}, overloadRefused: {3}, overloadRates: {3, 1, 2}})
	want := figures{"a" + rate: {2, 6}, overloadLost: {1}, overloadRefused: {5}, overloadRates: {3, 1, 2}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %#v, want %#v", got, want)
	}
}

func TestOnlyFiguresOutsideTheirEarlierIntervalHaveMoved(t *testing.T) {
	earlier := figures{"down": {3, 5}, "same": {3, 5}, "up": {3, 5}}
	got := figures{"down": {2}, "same": {5, 9}, "up": {6}, "new": {1}}.movedFrom(earlier)
	if want := "moved: down = 2, was 4 (3 to 5)\nmoved: up = 6, was 4 (3 to 5)\n"; got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}
