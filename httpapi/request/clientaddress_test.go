package request

import (
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
)

var behindProxies = ClientAddressOptions{TrustedProxies: []string{"10.0.0.0/8"}}

func newAddress(t testing.TB, o ClientAddressOptions) *ClientAddress {
	t.Helper()
	c, err := NewClientAddress(o)
	testkit.Must(t, err)
	return c
}

func TestAddressKeyAgreesWithJoinKey(t *testing.T) {
	t.Parallel()
	for peer, value := range map[string]string{"203.0.113.9": "203.0.113.9/32", "[fe80::1%eth0]:80": "fe80::/64", "@": "unknown"} {
		addr, _ := ParseAddress(peer)
		want := policy.JoinKey(policy.KeyPart{Kind: policy.KeyIP, Value: value})
		if got := DefaultPrefixes.joinedKey(addr); string(got) != want || got.Value() != value {
			t.Errorf("%s has the key %q, want %q", peer, got, want)
		}
	}
}
