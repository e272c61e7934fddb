package httpsyntax

import (
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"regexp"
	"strconv"
	"strings"
)

// AnyOrigin stands for every origin.
const AnyOrigin = "*"

// maxOriginBytes is room for a scheme, the longest DNS name and a port.
const maxOriginBytes = 300

var (
	hostName     = regexp.MustCompile(`^[a-z0-9_-]+(\.[a-z0-9_-]+)*\.?$`)
	defaultPorts = map[string]uint64{"http": 80, "https": 443}
)

// ParseOrigin returns [AnyOrigin], or an origin as browsers write it in the Origin header:
// in lower case and without a default port (RFC 6454, section 6.2).
func ParseOrigin(s string) (string, error) {
	switch {
	case s == AnyOrigin:
		return AnyOrigin, nil
	case len(s) > maxOriginBytes:
		return "", fmt.Errorf("must be at most %d bytes, got %d", maxOriginBytes, len(s))
	case strings.EqualFold(s, "null"):
		return "", errors.New("any site can send the origin null: name a real origin, or * for all")
	case strings.Contains(s, "@"): // not quoted, since it may hold a password
		return "", errors.New("an origin has no user name or password: remove them")
	case strings.Contains(s, "*"):
		return "", fmt.Errorf("patterns are not supported, got %q: list each origin, or * alone for all", s)
	}
	u, err := url.Parse(s)
	if err != nil || u.Scheme == "" || u.Host == "" {
		return "", fmt.Errorf("must be an origin with a scheme and a host, such as https://app.example.com, got %q", s)
	}
	host, err := parseHost(u)
	if err != nil {
		return "", fmt.Errorf("%w, got %q", err, s)
	}
	origin := u.Scheme + "://" + host
	if u.Path != "" || strings.ContainsAny(s, "?#") {
		return "", fmt.Errorf("an origin ends after its host and port: write %s, not %q", origin, s)
	}
	return origin, nil
}

// parseHost returns the host of u, with its port unless that is the default.
func parseHost(u *url.URL) (string, error) {
	host := strings.ToLower(u.Hostname())
	if addr, err := netip.ParseAddr(host); err == nil && addr.Is6() && addr.Zone() == "" {
		host = "[" + addr.String() + "]"
	} else if !hostName.MatchString(host) {
		return "", errors.New("the host must be an IP address or an ASCII name (xn--... for an international one)")
	}
	if u.Port() == "" {
		return host, nil
	}
	port, err := strconv.ParseUint(u.Port(), 10, 16)
	switch {
	case err != nil || port == 0:
		return "", errors.New("the port must be 1 to 65535")
	case port == defaultPorts[u.Scheme]:
		return host, nil
	}
	return host + ":" + strconv.FormatUint(port, 10), nil
}
