package config

import (
	"path/filepath"
	"regexp"
	"time"
)

// Redis configures the listener for Redis clients. A program that uses package server must
// import package server/redis for it.
type Redis struct {
	// Listen is the address, as HOST:PORT. Empty: off.
	Listen string `yaml:"listen"`
	// MaxLife is how long a counter without an expiry is kept, and how long any other key
	// without one may be unused. 0: they are kept while there is room.
	MaxLife time.Duration `yaml:"max_life"`
	// SingleOwnerDatabases lists the databases, 0 to 15, in which all keys have the same owner.
	// Nil: none. It is a pointer so that Redis is comparable.
	SingleOwnerDatabases *[]int `yaml:"single_owner_databases"`
}

// SingleOwner returns the elements of SingleOwnerDatabases.
func (r Redis) SingleOwner() []int {
	if r.SingleOwnerDatabases == nil {
		return nil
	}
	return *r.SingleOwnerDatabases
}

// GRPC configures Envoy's rate limit service. A program that uses package server must import
// package server/envoy for it.
type GRPC struct {
	// Listen is the address, as HOST:PORT. Empty: off. It needs DomainsDir or XDS.
	Listen string `yaml:"listen"`
	// ClientCA names a PEM file of authorities. If it is set, this listener requires a client
	// certificate from one of them, instead of one from HTTP.TLS.ClientCA.
	ClientCA string `yaml:"client_ca"`
	// DomainsDir holds rule files in the format of envoyproxy/ratelimit. If the configuration
	// file has a relative path, Load resolves it against that file's directory.
	DomainsDir string `yaml:"domains_dir"`
	// MergeDomains lets several files or xDS resources have the same domain.
	MergeDomains bool `yaml:"merge_domains"`
	// HideValues keeps the values in rules, such as API keys, out of metrics, the dashboard and logs.
	HideValues bool `yaml:"hide_values"`
	// MaxConnectionAge is when a client is asked to reconnect. 0: never.
	MaxConnectionAge time.Duration `yaml:"max_connection_age"`
	// ShadowMode counts as usual, but allows every request.
	ShadowMode bool `yaml:"shadow_mode"`
	// QuotaMode treats every rule as if it had quota_mode.
	QuotaMode bool `yaml:"quota_mode"`
	// AllOrNothing charges a request's descriptors only if all of them allow it.
	AllOrNothing bool `yaml:"all_or_nothing"`
	// CalendarMonths makes the unit month a calendar month in UTC instead of 30 days.
	CalendarMonths bool `yaml:"calendar_months"`
	// DynamicMetadata returns the request and its rules' metadata to Envoy.
	DynamicMetadata bool `yaml:"dynamic_metadata"`
	// HealthRequiresRules fails health and readiness checks while no domain is loaded.
	HealthRequiresRules bool `yaml:"health_requires_rules"`
	// RetryAfter has Envoy add a Retry-After header to denials.
	RetryAfter bool `yaml:"retry_after"`
	// ResponseHeaders has Envoy add the next three headers to its responses.
	ResponseHeaders bool   `yaml:"response_headers"`
	LimitHeader     string `yaml:"limit_header"`
	RemainingHeader string `yaml:"remaining_header"`
	ResetHeader     string `yaml:"reset_header"`
	// XDS is the alternative to DomainsDir.
	XDS XDS `yaml:"xds"`
}

// XDS names a management server that sends the rules, such as Envoy Gateway.
type XDS struct {
	// Address is the server's HOST:PORT. Empty: none.
	Address string `yaml:"address"`
	// NodeID selects the rules on the server.
	NodeID string `yaml:"node_id"`
	// NodeMetadata is sent to the server, and written as KEY=VALUE,KEY=VALUE.
	NodeMetadata string `yaml:"node_metadata"`
	// Headers are sent to the server, and written as NAME:VALUE,NAME:VALUE.
	Headers string `yaml:"headers" secret:"true"`
	// TLS secures the connection. The zero value connects in plain text.
	TLS ClientTLS `yaml:"tls"`
}

// ClientTLS configures a connection to a server. TLS is on if any field is set.
type ClientTLS struct {
	// Enabled turns TLS on when no other field is needed.
	Enabled bool `yaml:"enabled"`
	// Cert and Key name the PEM files of a client certificate.
	Cert string `yaml:"cert"`
	Key  string `yaml:"key"`
	// CA names a PEM file of authorities. Empty: those of the system.
	CA string `yaml:"ca"`
	// ServerName is the name in the server's certificate. Empty: the host of its address.
	ServerName string `yaml:"server_name"`
}

const (
	domainsDirPath   = "grpc.domains_dir"
	grpcClientCAPath = "grpc.client_ca"
)

// Bounds of redis.max_life.
const (
	minMaxLife = time.Second
	maxMaxLife = 366 * 24 * time.Hour
)

const lastRedisDatabase = 15

func (v *validator) redis() {
	if d := v.Redis.MaxLife; d != 0 && (d < minMaxLife || d > maxMaxLife) {
		v.report("redis.max_life", "must be 1s to 366d, or 0 to keep keys while there is room, got %v", d)
	}
	for i, n := range v.Redis.SingleOwner() {
		if n < 0 || n > lastRedisDatabase {
			v.report(indexed("redis.single_owner_databases", i), "must be a database number from 0 to %d, got %d", lastRedisDatabase, n)
		}
	}
}

func (v *validator) grpc() {
	g := &v.GRPC
	v.ruleSource()
	v.xds()
	if g.ClientCA != "" && v.HTTP.TLS.Cert == "" {
		v.report(grpcClientCAPath, "needs http.tls.cert and http.tls.key: client certificates require TLS")
	}
	if d := g.MaxConnectionAge; d != 0 && d < time.Second {
		v.report("grpc.max_connection_age", "must be at least 1s, or 0s for no limit, got %v", d)
	}
	for _, h := range []struct{ path, name string }{
		{"grpc.limit_header", g.LimitHeader}, {"grpc.remaining_header", g.RemainingHeader}, {"grpc.reset_header", g.ResetHeader},
	} {
		if !httpName.MatchString(h.name) {
			v.report(h.path, "must be the name of a header, such as X-RateLimit-Limit, got %q", printable(h.name))
		}
	}
}

// ruleSource requires exactly one source of rules for the listener.
func (v *validator) ruleSource() {
	if !v.sound("grpc.listen", domainsDirPath, "grpc.xds.address") {
		return
	}
	const unused = "has no effect, because the Envoy service is off: set grpc.listen or --grpc"
	on := v.GRPC.Listen != ""
	files := v.GRPC.DomainsDir != ""
	xds := v.GRPC.XDS.Address != ""
	switch {
	case files && xds:
		v.report("grpc.xds.address", "cannot be combined with grpc.domains_dir: remove one of the two")
	case on && !files && !xds:
		v.report("grpc.listen", "needs rules: set grpc.domains_dir (--domains-dir) or grpc.xds.address")
	case !on && files:
		v.warn(domainsDirPath, unused)
	case !on && xds:
		v.warn("grpc.xds.address", unused)
	}
}

var xdsMetadata = regexp.MustCompile(`^([^=,]+=[^,]*(,[^=,]+=[^,]*)*)?$`)

// xdsHeaders matches NAME:VALUE,NAME:VALUE with the names and values that gRPC can send.
var xdsHeaders = regexp.MustCompile(`^( *[0-9A-Za-z_.-]+ *:[\x20-\x2b\x2d-\x7e]*(,|$))*$`)

func (v *validator) xds() {
	x := &v.GRPC.XDS
	if e, err := parseEndpoint(x.Address); x.Address != "" && (err != nil || e.host == "" || e.port == 0) {
		v.report("grpc.xds.address", "must be HOST:PORT such as envoy-gateway:18001, got %q", printable(x.Address))
	}
	if x.NodeID == "" {
		v.report("grpc.xds.node_id", "must not be empty: set the ID under which the server keeps the rules")
	}
	if !xdsMetadata.MatchString(x.NodeMetadata) {
		v.report("grpc.xds.node_metadata", "must be KEY=VALUE pairs separated by commas, such as region=eu,tier=edge")
	}
	if x.Headers == Hidden {
		v.report("grpc.xds.headers", maskedSecret)
	} else if !xdsHeaders.MatchString(x.Headers) {
		v.report("grpc.xds.headers", "must be NAME:VALUE pairs in printable ASCII, separated by commas")
	}
	switch {
	case x.TLS.Cert == "" && x.TLS.Key != "":
		v.report("grpc.xds.tls.cert", "is required with key")
	case x.TLS.Key == "" && x.TLS.Cert != "":
		v.report("grpc.xds.tls.key", "is required with cert")
	}
}

// resolveDomainsDir makes a relative path in the file start from the file's directory. One
// from a flag or a variable starts from the working directory.
func (c *Config) resolveDomainsDir(o *origin) {
	dir := c.GRPC.DomainsDir
	if dir == "" || filepath.IsAbs(dir) || o.locate(domainsDirPath).Var != "" {
		return
	}
	c.GRPC.DomainsDir = filepath.Join(filepath.Dir(o.doc.file), dir)
	if abs, err := filepath.Abs(c.GRPC.DomainsDir); err == nil { // so that Print writes a path that is valid anywhere
		c.GRPC.DomainsDir = abs
	}
}
