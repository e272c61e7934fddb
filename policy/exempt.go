package policy

import (
	"fmt"
	"net/netip"

	"github.com/murmurate/murmurate/internal/base/ipnet"
)

// Exemption selects requests that a policy never charges. All of its conditions must
// hold, and at least one must be set.
type Exemption struct {
	// CIDR, if not empty, is a network such as 10.0.0.0/8 that must contain the client's
	// address.
	CIDR string `json:"cidr,omitempty" yaml:"cidr,omitempty"`
	// Match is as a policy's, but strict: it holds only where no server could read
	// the request otherwise. Letter case matters in paths, and GET does not include
	// HEAD. Every value of a repeated header or parameter must match, and so must a
	// path with and without its parameters and dot segments. Wildcards and PathRegex
	// match no path with an encoded /, %, ? or #, a backslash, a control character,
	// invalid UTF-8, or a segment that begins with two dots: to some servers
	// /static/..%2Flogin is /login. Nor does /**/*.css match /login.php/a.css, for
	// which PHP runs /login.php.
	Match `yaml:",inline"`
}

// exemption is a compiled Exemption.
type exemption struct{ matcher *matcher }

func (e *Exemption) compile(report reportFunc) exemption {
	m := e.Match.compile(true, report)
	if e.CIDR != "" {
		network, err := parseNetwork(e.CIDR)
		if err != nil {
			report("cidr", "%v", err)
		}
		m.networks = ipnet.NewTable(append(m.networks.Networks(), network))
	}
	// An empty list is not a condition. For compatibility, an exemption with only an empty
	// list of methods or fields is a warning and not an error.
	if len(m.hosts.Items)+m.networks.Len() == 0 && m.path.MatchesAll() && e.PathRegex == "" && len(m.fields) == 0 &&
		e.Method == nil && e.Header == nil && e.Query == nil && e.Attribute == nil {
		report("", "would exempt every request: give it a path, cidr, method, host, header, query or attribute")
	}
	return exemption{m}
}

// parseNetwork parses a CIDR. Unlike ParseAddressRange, it rejects a bare address and
// IPv4-mapped IPv6.
func parseNetwork(written string) (netip.Prefix, error) {
	network, err := netip.ParsePrefix(written)
	switch addr, addrErr := netip.ParseAddr(written); {
	case addrErr == nil && addr.Zone() == "":
		return network, fmt.Errorf("must be a network: write %s/%d for this one address", written, addr.BitLen())
	case err != nil:
		return network, fmt.Errorf("must be a network such as 10.0.0.0/8 or 2001:db8::/32, got %q", clip(written))
	case network.Addr().Is4In6():
		return network, fmt.Errorf("write an IPv4 network in the form 10.0.0.0/8, not %q", clip(written))
	case network != network.Masked():
		return network, fmt.Errorf("%s has host bits set: write %s", written, network.Masked())
	}
	return ipnet.UnmapNetwork(network), nil
}

// matches reports whether e exempts v. A request that the view has rewritten must match
// both as sent and as normalized.
func (e *exemption) matches(v *view) bool {
	if e.matcher.mismatch(v) != "" {
		return false
	}
	return !v.respelled() || e.matcher.mismatch(new(v.asSent())) == ""
}

// matchesOtherForm reports whether e exempts v by its application's path although the policy has
// matched the path as sent, or the other way round. The policy must match both.
func (e *exemption) matchesOtherForm(v *view) bool {
	if v.pathIndex > appPath || !v.url().hasAppPath {
		return false
	}
	other := *v
	other.pathIndex = appPath - v.pathIndex
	if v.route != nil {
		other.routed = v.route.Find(other.paths(), &other.captures)
		if other.routed == "" {
			return false
		}
	}
	return e.matches(&other)
}
