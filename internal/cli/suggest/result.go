package suggest

import (
	"time"

	"github.com/murmurate/murmurate/config"
)

// Result is a suggested configuration and the figures behind it. It holds no key, and its
// text is safe to print.
type Result struct {
	Key      []string  `json:"key"`
	Spare    Percent   `json:"spare_percent"`
	Headroom Percent   `json:"headroom_percent"`
	From     time.Time `json:"from"`
	To       time.Time `json:"to"`
	Requests int       `json:"requests"`
	Clients  int       `json:"clients"`
	// Skipped is the number of unreadable lines. The caller sets it.
	Skipped int `json:"skipped"`
	// Denied is what all policies together would have denied.
	Denied   Denied          `json:"denied"`
	HTTP     AddressSettings `json:"http,omitzero"`
	Policies []Policy        `json:"policies"`
	Warnings []string        `json:"warnings"`
}

// Policy is the suggestion for one route.
type Policy struct {
	Name string `json:"name"`
	// Path is the pattern to match. Empty means all paths.
	Path   string   `json:"path,omitempty"`
	Exempt []string `json:"exempt,omitempty"`
	Limit
	// Tightest is the limit without headroom.
	Tightest Limit  `json:"without_headroom"`
	Requests int    `json:"requests"`
	Clients  int    `json:"clients"`
	Denied   Denied `json:"denied"`
	Use      []Use  `json:"percentiles"`
}

// Limit is a token bucket, as a configuration writes it.
type Limit struct {
	Rate  string `json:"rate"`
	Burst int64  `json:"burst"`
}

func (l limit) export() Limit { return Limit{l.rate.simplified().String(), l.burst} }

// Denied counts denied requests, and the clients that had at least one.
type Denied struct {
	Clients  int `json:"clients"`
	Requests int `json:"requests"`
}

// Use is one percentile of the clients' requests: the most in any second, minute and hour,
// and in all. Each column is ranked on its own.
type Use struct {
	Percentile Percent `json:"percentile"`
	Second     int     `json:"second"`
	Minute     int     `json:"minute"`
	Hour       int     `json:"hour"`
	Total      int     `json:"total"`
}

// AddressSettings are the settings that decide a client's address key, where they differ
// from the defaults.
type AddressSettings struct {
	TrustedProxies []string `json:"trusted_proxies,omitempty"`
	ClientIPHeader string   `json:"client_ip_header,omitempty"`
	IPv4Prefix     int      `json:"ipv4_prefix,omitempty"`
	IPv6Prefix     int      `json:"ipv6_prefix,omitempty"`
}

func addressSettings(c *config.HTTP) (s AddressSettings) {
	defaults := config.Default().HTTP
	if len(c.TrustedProxies) > 0 {
		s.TrustedProxies = c.TrustedProxies
	}
	if c.ClientIPHeader != defaults.ClientIPHeader {
		s.ClientIPHeader = c.ClientIPHeader
	}
	if c.IPv4Prefix != defaults.IPv4Prefix {
		s.IPv4Prefix = c.IPv4Prefix
	}
	if c.IPv6Prefix != defaults.IPv6Prefix {
		s.IPv6Prefix = c.IPv6Prefix
	}
	return s
}
