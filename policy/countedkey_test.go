package policy

import (
	"slices"
	"strings"
	"testing"
)

func keyedBy(t *testing.T, entries ...string) *Set {
	t.Helper()
	p := Default()
	p.Name = "p"
	p.Key = entries
	return mustSet(t, p)
}

func TestCountedKey(t *testing.T) {
	long := strings.Repeat("&", MaxKeyBytes)
	for _, c := range []struct{ entries, written, want string }{
		{"", "acme", "acme"},
		{"attr:customer", "acme", "attr:customer=acme"},
		{"attr:customer", "attr:customer=acme", "attr:customer=acme"},
		{"attr:customer", "a&b=100%", "attr:customer=a%26b=100%25"},
		{"attr:customer", "host:eu", "attr:customer=host:eu"},
		{"attr:customer", "203.0.113.9", "attr:customer=203.0.113.9"},
		{"attr:customer", "attr:customer", "attr:customer"},
		{"attr:customer", long, JoinKey(KeyPart{Kind: KeyAttr, Name: "customer", Value: long})},
		{"attr:team | global", "global", "global"},
		{"trim(lower(attr:user))", " Ana", "attr:user=ana"},
		{"header:Authorization", "bearer k", "header:authorization=Bearer k"},
		{"jwt:sub", "ana", "jwt:sub=ana"},
		{"header:X-Api-Key | ip", "k1", "header:x-api-key=k1"},
		{"header:X-Api-Key | ip", "header:X-Api-Key=k1", "header:x-api-key=k1"},
		{"header:X-Api-Key | ip", "203.0.113.9", "ip=203.0.113.9/32"},
		{"header:X-Api-Key | ip", "::ffff:203.0.113.9", "ip=203.0.113.9/32"},
		{"header:X-Api-Key | ip", "2001:DB8::1", "ip=2001:db8::/64"},
		{"header:X-Api-Key | ip", "header:x-api-key=203.0.113.9", "header:x-api-key=203.0.113.9"},
		{"header:X-Api-Key | ip/24", "ip=203.0.113.9/32", "ip=203.0.113.0/24"},
		{"ip", "user:42", "user:42"},
		{"ip", "2001:db8::/56", "ip=2001:db8::/56"},
		{"lower(attr:team),ip", "attr:team=Red&ip=203.0.113.9", "attr:team=red&ip=203.0.113.9/32"},
		{"attr:team,ip", "red", "red"},
	} {
		s := keyedBy(t, strings.FieldsFunc(c.entries, func(r rune) bool { return r == ',' })...)
		for _, written := range []string{c.written, c.want} {
			if got := s.CountedKey("p", written, AddressBits{}); got != c.want {
				t.Errorf("[%s] counts %.40q as %.60q, want %.60q", c.entries, written, got, c.want)
			}
		}
	}
}

func TestOtherSpellingsNameNoOtherClient(t *testing.T) {
	s := keyedBy(t, "header:X-Api-Key | ip")
	for counted, want := range map[string][]string{
		"header:x-api-key=k1":                  {"k1"},
		"ip=203.0.113.9/32":                    {"203.0.113.9"},
		"header:x-api-key=203.0.113.9":         nil,
		"header:x-api-key=ip=203.0.113.9/32":   nil,
		"header:x-api-key=header:x-api-key=k1": nil,
	} {
		if got := s.OtherSpellings("p", counted, AddressBits{}, "k2"); !slices.Equal(got, want) {
			t.Errorf("%s has the spellings %q, want %q", counted, got, want)
		}
	}
}

func TestACountedKeyNeedsNoAllocation(t *testing.T) {
	s := keyedBy(t, "header:X-Api-Key | ip")
	applied := make([]Applied, 0, 1)
	memory := make([]byte, 0, 64)
	for _, key := range []string{"k1", "203.0.113.9", "2001:db8::1", "header:x-api-key=k1"} {
		r := Request{Policy: "p", Key: key}
		allocations := testing.AllocsPerRun(10, func() {
			memory = memory[:0]
			_, _ = s.Apply(applied, &r, MatchOptions{KeyMemory: &memory})
		})
		if allocations > 0 {
			t.Errorf("%s takes %v allocations", key, allocations)
		}
	}
}
