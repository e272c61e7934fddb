package ipnet

import (
	"net/netip"
	"testing"
)

func TestUnmap(t *testing.T) {
	t.Parallel()
	for given, want := range map[string]string{
		"64:ff9b::203.0.113.9":   "203.0.113.9",
		"64:ff9b::cb00:7109":     "203.0.113.9",
		"::ffff:203.0.113.9":     "203.0.113.9",
		"203.0.113.9":            "203.0.113.9",
		"64:ff9b::127.0.0.1":     "64:ff9b::7f00:1",
		"64:ff9b::1:203.0.113.9": "64:ff9b::1:cb00:7109",
		"2001:db8::203.0.113.9":  "2001:db8::cb00:7109",
	} {
		if got := Unmap(netip.MustParseAddr(given)); got.String() != want {
			t.Errorf("%s: got %s, want %s", given, got, want)
		}
	}
	if got := Unmap(netip.Addr{}); got.IsValid() {
		t.Errorf("no address became %s", got)
	}
}

func TestUnmapNetwork(t *testing.T) {
	t.Parallel()
	for given, want := range map[string]string{
		"64:ff9b::203.0.113.0/120": "203.0.113.0/24",
		"64:ff9b::203.0.113.9/128": "203.0.113.9/32",
		"64:ff9b::/96":             "64:ff9b::/96",
		"64:ff9b::/64":             "64:ff9b::/64",
		"2001:db8::/120":           "2001:db8::/120",
		"10.0.0.0/8":               "10.0.0.0/8",
	} {
		if got := UnmapNetwork(netip.MustParsePrefix(given)); got.String() != want {
			t.Errorf("%s: got %s, want %s", given, got, want)
		}
	}
}
