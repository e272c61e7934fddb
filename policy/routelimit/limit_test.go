package routelimit

import (
	"encoding/json"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// The tests of the Node.js and Python packages read the same file.
func TestSharedRates(t *testing.T) {
	data, err := os.ReadFile("testdata/rates.json")
	if err != nil {
		t.Fatal(err)
	}
	var rates struct {
		Valid   map[string][][2]float64
		Invalid []string
	}
	err = json.Unmarshal(data, &rates)
	if err != nil || len(rates.Valid) == 0 || len(rates.Invalid) == 0 {
		t.Fatalf("read %v, %v", rates, err)
	}
	for rate, want := range rates.Valid {
		limit, err := new(Cache).Get(rate, "login")
		if err != nil || limit.Validate() != nil {
			t.Errorf("%q: got %+v, %v", rate, limit, err)
		}
		var got [][2]float64
		for _, l := range append([]limiter.Limit{limit.Limit}, limit.more...) {
			got = append(got, [2]float64{float64(l.Count), float64(l.Period) / float64(time.Millisecond)})
		}
		if !slices.Equal(got, want) {
			t.Errorf("%q: got %v, want %v", rate, got, want)
		}
	}
	for _, rate := range rates.Invalid {
		_, err := new(Cache).Get(rate, "login")
		if !errors.Is(err, policy.ErrInput) || !strings.HasPrefix(err.Error(), "rate: ") {
			t.Errorf("%q: got the error %v", rate, err)
		}
	}
}

func TestSpellingsOfARateGiveOneLimit(t *testing.T) {
	want := limiter.Limit{Name: "login", Algorithm: limiter.SlidingLog, Count: 5, Period: time.Minute}
	for _, rate := range []string{"5/min", "5/m", "5/60s", "5 per 1 minute"} {
		got, err := new(Cache).Get(rate, "login")
		if err != nil || got.Limit != want {
			t.Errorf("%q: got %+v, %v", rate, got, err)
		}
	}
}

// Counters are stored under these names, so they must never change.
func TestDerivedNames(t *testing.T) {
	for _, tt := range []struct{ rate, name, want string }{
		{"5/min", "shop.views.login", "shop.views.login"},
		{"5/min", "POST /login", "POST-login-dff8399cf8"},
		{"9/60s", "POST /login", "POST-login-dff8399cf8"},
		{"100/h;5/min", "POST /login", "POST-login-dff8399cf8"},
		{"100 per hour, 5 per minute", "POST /login", "POST-login-dff8399cf8"},
		{"5/h", "POST /login", "POST-login-d048c5d9e5"},
		{"5/min", "POST /login\n/srv/app.js", "POST-login-2a42b4c092"},
		{"5/min", "GET /users/{id}", "GET-users-id-2b15f3c3ff"},
		{"5/min", "/2fa", "limit-2fa-cf293fd84c"},
		{"5/min", "/вход", "limit-32185349e6"},
	} {
		got, err := new(Cache).Get(tt.rate, tt.name)
		if err != nil || got.Name != tt.want {
			t.Errorf("%s for %q: got %q, %v; want %q", tt.rate, tt.name, got.Name, err, tt.want)
		}
	}
}

func FuzzLimitName(f *testing.F) {
	for _, name := range []string{"", "\n", "-", "_a", "a\r\nSet-Cookie: x", "\xff\"", strings.Repeat("9/", 600)} {
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, name string) {
		got := limitName(name, time.Minute)
		if !policy.ValidName(got) {
			t.Errorf("%q gives the invalid name %q", name, got)
		}
	})
}
