package request

import (
	"errors"
	"fmt"
	"net/netip"

	"github.com/murmurate/murmurate/internal/httpsyntax"
	"github.com/murmurate/murmurate/policy"
)

// NoProxies is the only entry of a list of trusted proxies that trusts none.
const NoProxies = "none"

// ClientAddressOptions configures which proxies a [ClientAddress] trusts, and how it turns
// addresses into keys.
type ClientAddressOptions struct {
	// TrustedProxies lists the proxies that may forward a client's address, as addresses and
	// CIDRs such as 10.0.0.0/8, or is [NoProxies] alone. If it is empty, a proxy on the same host
	// is trusted: loopback addresses, and the peers of Unix sockets. A list replaces that default.
	TrustedProxies []string
	// Header is the case-insensitive name of the header that holds the client's address:
	// "x-forwarded-for" (the default), "forwarded" (RFC 7239), or any other that holds
	// addresses, such as "CF-Connecting-IP". The proxies must set or append to it on every
	// request. Other headers are ignored, since clients may have sent those.
	Header string
	// IPv4Prefix and IPv6Prefix are how many bits of an address form its key, up to 32 and
	// 128. The defaults are 32, a single address, and 64, the smallest network that a customer
	// is assigned.
	IPv4Prefix, IPv6Prefix int
}

// NewClientAddress returns a Finder for o. The error lists every invalid option, each
// on a line that starts with the option's name.
func NewClientAddress(o ClientAddressOptions) (*ClientAddress, error) {
	var errs []error
	fail := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	c := &ClientAddress{prefixes: DefaultPrefixes}
	var networks []netip.Prefix
	for i, written := range o.TrustedProxies {
		if written == NoProxies {
			if len(o.TrustedProxies) > 1 {
				fail("TrustedProxies[%d]: %q stands alone: remove it, or all the others", i, NoProxies)
			}
			continue
		}
		p, err := policy.ParseAddressRange(written)
		if err != nil {
			fail("TrustedProxies[%d]: %w", i, err)
			continue
		}
		networks = append(networks, p)
	}
	c.trusted = newProxies(networks)
	if len(o.TrustedProxies) == 0 {
		c.trusted = loopback
		c.assumesLoopback = true
	}
	if o.Header != "" && !httpsyntax.IsToken(o.Header) {
		fail(`Header: must be the name of one header, such as "x-forwarded-for" or "cf-connecting-ip", got %q`, o.Header)
	}
	c.header = forwardingHeaderNamed(o.Header)
	for _, p := range []struct {
		name       string
		bits, most int
		used       *int
	}{
		{"IPv4Prefix", o.IPv4Prefix, 32, &c.prefixes.IPv4},
		{"IPv6Prefix", o.IPv6Prefix, 128, &c.prefixes.IPv6},
	} {
		switch {
		case p.bits < 0 || p.bits > p.most:
			fail("%s: must be 1 to %d, or 0 for %d, got %d", p.name, p.most, *p.used, p.bits)
		case p.bits > 0:
			*p.used = p.bits
		}
	}
	if len(errs) > 0 {
		return nil, errors.Join(errs...)
	}
	return c, nil
}

// DirectClientAddress returns a Finder that trusts no proxy.
func DirectClientAddress(prefixes Prefixes) *ClientAddress {
	return &ClientAddress{header: xForwardedFor, prefixes: prefixes}
}

// Header returns the canonical name of the forwarding header.
func (c *ClientAddress) Header() string { return c.header.name }

// Prefixes returns the prefix lengths that turn an address into a key.
func (c *ClientAddress) Prefixes() Prefixes { return c.prefixes }
