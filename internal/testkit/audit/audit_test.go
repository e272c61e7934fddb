package audit

import (
	"go/build"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
)

var (
	user = Account{Policy: "user", Limit: "spend", Key: "ann", Period: 100 * time.Second}
	team = Account{Policy: "team", Limit: "spend", Key: "red"}
	now  = time.Unix(199, 0)
)

// at is an attempt that takes two seconds. The user's current period begins at second 0.
func at(second int64, outcome Outcome) Attempt {
	return Attempt{Start: time.Unix(100+second, 0), End: time.Unix(102+second, 0), Outcome: outcome}
}

func TestOnlyPossibleUsageIsAccepted(t *testing.T) {
	type attempts = []Attempt
	const ok = Acknowledged
	open := Attempt{Start: time.Unix(101, 0)}
	// Each check costs 5. The first settlement is at 2, and the second at 9.
	for name, test := range map[string]struct {
		id                          string
		checks, settlements, resets attempts
		skew                        time.Duration
		want                        []int64
	}{
		"no calls":                 {want: []int64{0}},
		"no id":                    {checks: attempts{at(0, ok), at(5, Shared), at(9, Denied), at(9, Refused)}, want: []int64{10}},
		"unanswered":               {checks: attempts{at(1, Unanswered), at(5, Unanswered)}, want: []int64{0, 5, 10}},
		"repeat admitted":          {id: "a", checks: attempts{open, at(5, ok), at(9, ok)}, want: []int64{5}},
		"repeat denied":            {id: "a", checks: attempts{at(1, Unanswered), at(5, Denied)}, want: []int64{0}},
		"denied while in flight":   {id: "a", checks: attempts{open, at(5, Denied)}, want: []int64{0, 5}},
		"repeat refused":           {id: "a", checks: attempts{at(1, Unanswered), at(5, Refused)}, want: []int64{0, 5}},
		"shared, then denied":      {id: "a", checks: attempts{at(1, Shared), at(5, Denied)}, want: []int64{5}},
		"settled twice":            {checks: attempts{at(1, ok)}, settlements: attempts{at(5, ok), at(9, ok)}, want: []int64{2}},
		"settlement unanswered":    {checks: attempts{at(1, ok)}, settlements: attempts{at(5, Unanswered)}, want: []int64{2, 5}},
		"settlement changed":       {checks: attempts{at(1, ok)}, settlements: attempts{at(5, Unanswered), at(9, ok)}, want: []int64{2, 9}},
		"settlement refused":       {checks: attempts{at(1, ok)}, settlements: attempts{at(5, Refused)}, want: []int64{5}},
		"settled in next period":   {checks: attempts{at(-5, ok)}, settlements: attempts{at(5, ok)}, want: []int64{0}},
		"settled after a reset":    {checks: attempts{at(1, ok)}, resets: attempts{at(5, ok)}, settlements: attempts{at(9, ok)}, want: []int64{0}},
		"repeated after a reset":   {id: "a", checks: attempts{at(1, ok), at(9, ok)}, resets: attempts{at(5, ok)}, want: []int64{0}},
		"in doubt across a reset":  {id: "a", checks: attempts{at(1, Unanswered), at(9, ok)}, resets: attempts{at(5, ok)}, want: []int64{0, 5}},
		"overlaps a reset":         {checks: attempts{at(1, ok), at(4, ok), at(9, ok)}, resets: attempts{at(5, ok)}, want: []int64{5, 10}},
		"reset unanswered":         {checks: attempts{at(1, ok), at(2, ok)}, resets: attempts{at(5, Unanswered)}, want: []int64{0, 10}},
		"reset refused":            {checks: attempts{at(1, ok)}, resets: attempts{at(5, Refused)}, want: []int64{5}},
		"overlaps a period's end":  {checks: attempts{at(-1, ok)}, want: []int64{0, 5}},
		"within the skew of clock": {checks: attempts{at(1, ok), at(5, ok)}, skew: 2 * time.Second, want: []int64{5, 10}},
	} {
		books := Books{Skew: test.skew}
		var call *Call
		for _, attempt := range test.checks {
			call = books.Check(test.id, Amounts{user: 5}, attempt)
		}
		for i, attempt := range test.settlements {
			books.Settle(call, Amounts{user: int64(2 + 7*i)}, attempt)
		}
		for _, attempt := range test.resets {
			books.Reset(attempt, user)
		}
		var accepted []int64
		for used := int64(-1); used <= 25; used++ {
			if books.Compare(now, Amounts{user: used}) == nil {
				accepted = append(accepted, used)
			}
		}
		least, most := books.Bounds(now, user)
		if !slices.Equal(accepted, test.want) || least != slices.Min(test.want) || most != slices.Max(test.want) {
			t.Errorf("%s: accepted %v within %d to %d, want %v", name, accepted, least, most, test.want)
		}
	}
}

func TestUnansweredCallsCountInAllAccountsOrNone(t *testing.T) {
	for seed := range uint64(10) {
		random := rand.New(rand.NewPCG(seed, 0))
		var books Books
		possible := [][2]int64{{0, 0}}
		for range 5 {
			charges := Amounts{user: random.Int64N(5), team: random.Int64N(5)}
			books.Check("", charges, at(1, Unanswered))
			for _, sum := range possible {
				possible = append(possible, [2]int64{sum[0] + charges[user], sum[1] + charges[team]})
			}
		}
		for i := range int64(400) {
			sum := [2]int64{i / 20, i % 20}
			differences := books.Compare(now, Amounts{user: sum[0], team: sum[1]})
			if (differences == nil) != slices.Contains(possible, sum) {
				t.Fatalf("seed %d: %v of the possible %v gave %v", seed, sum, possible, differences)
			}
		}
	}
}

// A check of two policies is unanswered in one period, and denied in the next. Only a third attempt
// can make it count, and whether that attempt's answer arrives does not change how.
func TestAttemptAfterDenialDecides(t *testing.T) {
	for third, want := range map[Outcome][][2]int64{
		Acknowledged: {{0, 5}, {5, 5}},
		Unanswered:   {{0, 0}, {0, 5}, {5, 5}},
		Refused:      {{0, 0}},
		Denied:       {{0, 0}},
	} {
		var books Books
		for _, attempt := range []Attempt{at(-5, Unanswered), at(1, Denied), at(5, third)} {
			books.Check("a", Amounts{user: 5, team: 5}, attempt)
		}
		var accepted [][2]int64
		for i := range int64(400) {
			sum := [2]int64{i / 20, i % 20}
			if books.Compare(now, Amounts{user: sum[0], team: sum[1]}) == nil {
				accepted = append(accepted, sum)
			}
		}
		if !slices.Equal(accepted, want) {
			t.Errorf("third attempt %v: accepted %v, want %v", third, accepted, want)
		}
	}
}

func TestDifferenceShowsTheHistory(t *testing.T) {
	var books Books
	call := books.Check("a", Amounts{user: 5}, Attempt{Start: time.Unix(101, 0), Note: "timeout"})
	books.Check("a", Amounts{user: 5}, at(3, Acknowledged))
	books.Check("other", Amounts{team: 1}, at(3, Acknowledged))
	books.Settle(call, nil, at(6, Acknowledged))
	const want = "user/spend \"ann\": reported 5, want 0 (+5)\n" +
		"  00:01:41.000000 (open) check a for [5]: unanswered timeout\n" +
		"  00:01:43.000000 (2s) check a for [5]: acknowledged \n" +
		"  00:01:46.000000 (2s) settle a at [0]: acknowledged \n"
	differences := books.Compare(now, Amounts{user: 5, team: 1})
	if len(differences) != 1 || differences[0].String() != want {
		t.Errorf("got %v, want %s", differences, want)
	}
}

func TestImportsOnlyTheStandardLibrary(t *testing.T) {
	pkg, err := build.ImportDir(".", 0)
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range pkg.Imports {
		if strings.Contains(path, ".") {
			t.Errorf("the auditor imports %s", path)
		}
	}
}
