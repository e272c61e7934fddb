package policy

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
)

func TestAGivenKeyHasTheFormerKeyOfARequest(t *testing.T) {
	attr := func(value string) Values { return Values{Attrs: map[string]string{"c": value, "d": "X"}} }
	header := func(name, value string) Values { return Values{Headers: map[string]string{name: value}} }
	for _, c := range []struct {
		entries, given string
		request        Values
		former         string
	}{
		{"attr:c", "Big", attr("Big"), ""},
		{"lower(attr:c)", "big", attr("big"), ""},
		{"lower(attr:c)", "Big", attr("Big"), "attr:c=Big"},
		{"lower(attr:c)", "attr:c=Big", attr("Big"), "attr:c=Big"},
		{"lower(attr:c) | ip", "A&B", attr("A&B"), "attr:c=A%26B"},
		{"trim(attr:c)", "Big ", attr("Big "), "attr:c=Big "},
		{"trim(lower(attr:c))", " Big", attr(" Big"), "attr:c= Big"},
		{"lower(attr:c),attr:d", "attr:c=Big&attr:d=X", attr("Big"), "attr:c=Big&attr:d=X"},
		{"lower(header:X-C)", "header:X-C=Big", header("X-C", "Big"), "header:x-c=Big"},
		{"header:X-C", "Big ", header("X-C", "Big "), ""},
		{"header:Authorization", "bearer k", header("Authorization", "bearer k"), "header:authorization=bearer k"},
	} {
		s := keyedBy(t, strings.Split(c.entries, ",")...)
		built := testkit.Value(s.Apply(nil, &Request{Policy: "p", Attributes: c.request}, MatchOptions{}))[0]
		for _, r := range []Request{{Policy: "p", Key: c.given}, {Policy: "p", Key: c.given, Attributes: Values{}}} {
			given := testkit.Value(s.Apply(nil, &r, MatchOptions{}))[0]
			if given.Key != built.Key || given.FormerKey != built.FormerKey || given.FormerKey != c.former {
				t.Errorf("[%s] gives %q the keys %q and %q, and a request %q and %q", c.entries, c.given, given.Key, given.FormerKey, built.Key, built.FormerKey)
			}
		}
	}
}

func TestAddressKeyIsThatOfARequestWithoutTheKey(t *testing.T) {
	s := keyedBy(t, "attr:team")
	for _, address := range []string{"192.0.2.1", "2001:db8::1"} {
		r := Request{Policy: "p", Attributes: Values{IP: netip.MustParseAddr(address)}}
		want := testkit.Value(s.Apply(nil, &r, MatchOptions{}))[0].Key
		if got := s.AddressKey(&Target{Policy: "p", Key: address}); got != want {
			t.Errorf("%s: got %q, want %q", address, got, want)
		}
	}
	for _, entry := range []string{"ip", "global", "attr:team | ip", "attr:team | global"} {
		if got := keyedBy(t, entry).AddressKey(&Target{Policy: "p", Key: "192.0.2.1"}); got != "" {
			t.Errorf("[%s] has the second key %q", entry, got)
		}
	}
}

func TestOverrideOfABareAddressSaysHowToNameTheAddress(t *testing.T) {
	s := keyedBy(t, "attr:team")
	for key, want := range map[string]string{
		"192.0.2.9": "write ip=ADDRESS", "2001:db8::1": "write ip=ADDRESS",
		"ip=192.0.2.9": "", "attr:team=192.0.2.9": "", "attr:team": "", "red": "",
	} {
		got := strings.Join(s.OverrideWarnings("p", &Override{Key: key, Blocked: true}, AddressBits{32, 64}), "\n")
		if (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", key, got, want)
		}
	}
}

func TestAFormerKeyNeedsNoAllocation(t *testing.T) {
	s := mustSet(t, Policy{Name: "p", Key: []string{"trim(attr:c)"}, Limits: []limiter.Limit{perMinute("", 5)}})
	applied := make([]Applied, 0, 1)
	memory := make([]byte, 0, 64)
	r := Request{Policy: "p", Key: "acme "}
	allocations := testing.AllocsPerRun(10, func() {
		memory = memory[:0]
		_, _ = s.Apply(applied, &r, MatchOptions{KeyMemory: &memory})
	})
	if allocations > 0 {
		t.Errorf("the check takes %v allocations", allocations)
	}
}
