package httpapi

import (
	"errors"
	"fmt"

	"github.com/murmurate/murmurate/policy"

	"github.com/murmurate/murmurate/internal/web/httpsyntax"
)

// NoProxies means that clients connect directly, so forwarding headers are ignored. It must be the
// only element of TrustedProxies.
const NoProxies = "none"

// ClientAddressOptions configures which proxies a [ClientAddress] trusts, and how it turns
// addresses into keys.
type ClientAddressOptions struct {
	// TrustedProxies lists the proxies that may forward a client's address, as addresses and
	// CIDRs such as 10.0.0.0/8, or is [NoProxies] alone. It is required because no default is
	// safe: if no proxy is trusted, all clients behind one share a key, and if all are, each
	// client can choose its own.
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

// NewClientAddress returns a ClientAddress for o. The error lists every invalid option, each
// on a line that starts with the option's name.
func NewClientAddress(o ClientAddressOptions) (*ClientAddress, error) {
	var errs []error
	fail := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	c := &ClientAddress{prefixes: defaultPrefixes}
	if len(o.TrustedProxies) == 0 {
		fail("TrustedProxies: must be stated: the addresses or CIDRs of the proxies in front, or %q where clients connect directly", NoProxies)
	}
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
		c.trusted = append(c.trusted, p)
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
		{"IPv4Prefix", o.IPv4Prefix, 32, &c.prefixes.ipv4},
		{"IPv6Prefix", o.IPv6Prefix, 128, &c.prefixes.ipv6},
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
