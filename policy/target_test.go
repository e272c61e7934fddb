package policy_test

import (
	"errors"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

func setKeyedBy(t *testing.T, key ...string) *policy.Set {
	t.Helper()
	set, err := policy.NewSet(policy.Policy{Name: "p", Key: key, Limits: []limiter.Limit{limiter.PerMinute(1)}})
	if err != nil {
		t.Fatal(err)
	}
	return set
}

func TestTargetKeysEndWithTheKeyOfRequests(t *testing.T) {
	t.Parallel()
	narrow := policy.AddressBits{IPv4: 24, IPv6: 56}
	for _, c := range []struct {
		policyKey, given string
		bits             policy.AddressBits
		want             string
	}{
		{"ip", "203.0.113.9", policy.AddressBits{}, "ip=203.0.113.9/32"},
		{"ip", "::ffff:203.0.113.9", narrow, "ip=203.0.113.0/24"},
		{"ip", "2001:DB8:1:2ff::1", policy.AddressBits{}, "ip=2001:db8:1:2ff::/64"},
		{"ip", "fe80::1%eth0", policy.AddressBits{}, "ip=fe80::/64"},
		{"ip", "ip=2001:db8:1:2ff::1", narrow, "ip=2001:db8:1:200::/56"},
		{"ip", "ip=2001:db8::1/128", narrow, "ip=2001:db8::1/128"}, // a written length is kept
		{"ip/16", "203.0.113.9", narrow, "ip=203.0.0.0/16"},
		{"ip/16", "2001:db8:1:2ff::1", narrow, "ip=2001:db8:1:200::/56"},
		{"ip/128", "2001:db8::1", narrow, "ip=2001:db8::1/128"},
		{"", "2001:db8::1", policy.AddressBits{}, "ip=2001:db8::/64"},
		{"", "ana", narrow, "ana"},
		{"attr:user | ip", "203.0.113.9", narrow, "ip=203.0.113.0/24"},
		{"attr:user | ip", "ip=203.0.113.9", narrow, "ip=203.0.113.0/24"},
		{"lower(attr:user),ip", "attr:user=Ana&ip=2001:db8::1", narrow, "attr:user=ana&ip=2001:db8::/56"},
		{"header:Authorization", "bearer k", narrow, "header:authorization=Bearer k"},
	} {
		set := setKeyedBy(t, strings.FieldsFunc(c.policyKey, func(r rune) bool { return r == ',' })...)
		keys, err := set.TargetKeys(&policy.Target{Policy: "p", Key: c.given, AddressBits: c.bits})
		if err != nil || keys[0] != c.given || keys[len(keys)-1] != c.want {
			t.Errorf("key [%s], %q: got %q, %v, want the given key first and %q last", c.policyKey, c.given, keys, err, c.want)
		}
	}
}

func TestInvalidTargets(t *testing.T) {
	t.Parallel()
	set := setKeyedBy(t, "ip")
	for field, target := range map[string]policy.Target{
		"policy":       {Policy: "q", Key: "k"},
		"key":          {Policy: "p"},
		"cidr":         {Policy: "p", Key: "k", Network: netip.MustParsePrefix("10.0.0.0/8")},
		"address_bits": {Policy: "p", Key: "10.0.0.1", AddressBits: policy.AddressBits{IPv4: 33}},
	} {
		_, err := set.TargetKeys(&target)
		if input, ok := errors.AsType[*policy.InputError](err); !ok || input.Field != field {
			t.Errorf("got %v, want an error in %s", err, field)
		}
	}
}

func TestTargetHintAsksForEveryPart(t *testing.T) {
	t.Parallel()
	set := setKeyedBy(t, "attr:user", "ip")
	for key, want := range map[string][]string{
		"ana":                                 {"attr:user", "ip"},
		"ana&bob":                             {"attr:user", "ip"},
		"attr:user=ana":                       {"attr:user", "ip"},
		"attr:user=ana&ip=203.0.113.9":        nil,
		"fp:0123456789abcdeffedcba9876543210": nil,
	} {
		hint, needs := set.TargetHint(&policy.Target{Policy: "p", Key: key})
		if !slices.Equal(needs, want) || strings.Contains(hint, "attr:user=VALUE&ip=VALUE") != (want != nil) || strings.Contains(hint, "ana") {
			t.Errorf("%s: got %q, %q, want %q", key, hint, needs, want)
		}
	}
}
