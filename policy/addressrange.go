package policy

import (
	"fmt"
	"net/netip"

	"github.com/murmurate/murmurate/internal/base/ipnet"
)

// ParseAddressRange parses a CIDR, or a single address as a range of one. An IPv4-mapped
// IPv6 range, or one inside 64:ff9b::/96, is converted to IPv4. The error does not name a field.
func ParseAddressRange(written string) (netip.Prefix, error) {
	if addr, err := netip.ParseAddr(written); err == nil && addr.Zone() == "" {
		addr = ipnet.Unmap(addr)
		return netip.PrefixFrom(addr, addr.BitLen()), nil
	}
	p, err := netip.ParsePrefix(written)
	if err != nil {
		return p, fmt.Errorf("must be an address without zone, or a CIDR such as 10.0.0.0/8, got %q", clip(written))
	}
	if p != p.Masked() {
		return p, fmt.Errorf("%s has host bits set: write %s for the range, or %s for the one address", p, p.Masked(), p.Addr())
	}
	if p.Addr().Is4In6() {
		return netip.PrefixFrom(p.Addr().Unmap(), p.Bits()-96), nil
	}
	return ipnet.UnmapNetwork(p), nil
}
