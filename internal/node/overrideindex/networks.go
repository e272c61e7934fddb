package overrideindex

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/base/ipnet"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// networkSize is all that is stored of a network besides its fingerprint. The address
// is left out because it can identify a client. The zero value means no network.
type networkSize struct {
	addressBits int // 32 or 128
	prefixBits  int
}

func sizeOf(network netip.Prefix) networkSize {
	return networkSize{network.Addr().BitLen(), network.Bits()}
}

// String returns a text such as "ipv4/8", or "" for the zero value.
func (s networkSize) String() string {
	switch s.addressBits {
	case 32:
		return "ipv4/" + strconv.Itoa(s.prefixBits)
	case 128:
		return "ipv6/" + strconv.Itoa(s.prefixBits)
	}
	return ""
}

func (s networkSize) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

func (s *networkSize) UnmarshalText(text []byte) error {
	family, length, _ := strings.Cut(string(text), "/")
	addressBits := map[string]int{"ipv4": 32, "ipv6": 128}[family]
	prefixBits, err := strconv.Atoi(length)
	if err != nil || addressBits == 0 || prefixBits < 0 || prefixBits > addressBits {
		return fmt.Errorf("invalid network size %q", text)
	}
	*s = networkSize{addressBits, prefixBits}
	return nil
}

// networkSizes counts the overrides of one policy by the size of their network, the
// smallest network first. It is immutable.
type networkSizes []sizeCount

type sizeCount struct {
	size      networkSize
	overrides int
}

// add returns a copy of s with n more overrides of the given size.
func (s networkSizes) add(size networkSize, n int) networkSizes {
	if size == (networkSize{}) {
		return s
	}
	s = slices.Clone(s)
	i, found := slices.BinarySearchFunc(s, size, func(c sizeCount, size networkSize) int {
		return cmp.Or(cmp.Compare(size.prefixBits, c.size.prefixBits), cmp.Compare(size.addressBits, c.size.addressBits))
	})
	if !found {
		s = slices.Insert(s, i, sizeCount{size: size})
	}
	s[i].overrides += n
	if s[i].overrides == 0 {
		s = slices.Delete(s, i, i+1)
	}
	return s
}

// networkSubject is the fingerprint of a masked network. What it hashes is not valid
// UTF-8, so no key has the same fingerprint.
func networkSubject(identity cluster.Identity, policyName string, network netip.Prefix) limiter.Subject {
	b := [3 + 16]byte{0xff, byte(network.Addr().BitLen()), byte(network.Bits())}
	addr := network.Addr().As16()
	copy(b[3:], addr[:])
	return identity.Subject(policyName, string(b[:]))
}

// findByAddress returns the override of the smallest network that contains client, or nil.
// It computes one hash for each size that is in use.
func (t *snapshot) findByAddress(policyName string, client netip.Addr) *policy.CompiledOverride {
	return t.findByNetwork(policyName, client, client.BitLen())
}

// findByNetwork is findByAddress for the networks whose prefix has at most maxBits.
func (t *snapshot) findByNetwork(policyName string, client netip.Addr, maxBits int) *policy.CompiledOverride {
	keys := t.byPolicy[policyName]
	if keys == nil {
		return nil
	}
	client = ipnet.Unmap(client)
	for _, c := range keys.sizes {
		if c.size.addressBits != client.BitLen() || c.size.prefixBits > maxBits {
			continue
		}
		s := networkSubject(t.identity, policyName, netip.PrefixFrom(client, c.size.prefixBits).Masked())
		if r := keys.shards[shardIndex(s)][s]; r.compiled != nil {
			return r.compiled
		}
	}
	return nil
}
