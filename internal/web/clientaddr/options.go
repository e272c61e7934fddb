package clientaddr

import (
	"errors"
	"fmt"
	"net/netip"

	"github.com/murmurate/murmurate/internal/httpsyntax"
	"github.com/murmurate/murmurate/policy"
)

// noProxies is httpapi.NoProxies.
const noProxies = "none"

// Options configures a [Finder]. httpapi.ClientAddressOptions documents the fields.
type Options struct {
	TrustedProxies         []string
	Header                 string
	IPv4Prefix, IPv6Prefix int
}

// New returns a Finder for o. The error lists every invalid option, each
// on a line that starts with the option's name.
func New(o Options) (*Finder, error) {
	var errs []error
	fail := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	c := &Finder{prefixes: DefaultPrefixes}
	var networks []netip.Prefix
	for i, written := range o.TrustedProxies {
		if written == noProxies {
			if len(o.TrustedProxies) > 1 {
				fail("TrustedProxies[%d]: %q stands alone: remove it, or all the others", i, noProxies)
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

// Direct returns a Finder that trusts no proxy.
func Direct(prefixes Prefixes) *Finder { return &Finder{header: xForwardedFor, prefixes: prefixes} }

// Header returns the canonical name of the forwarding header.
func (c *Finder) Header() string { return c.header.name }

// Prefixes returns the prefix lengths that turn an address into a key.
func (c *Finder) Prefixes() Prefixes { return c.prefixes }
