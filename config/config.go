package config

import (
	"time"

	"github.com/murmurate/murmurate/policy"
)

// Config is the whole configuration of a node. Get one from [Default] or
// [Load]; the zero value is not usable.
type Config struct {
	Node    Node    `yaml:"node"`
	HTTP    HTTP    `yaml:"http"`
	Cluster Cluster `yaml:"cluster"`
	Redis   Redis   `yaml:"redis"`
	GRPC    GRPC    `yaml:"grpc"`
	Limiter Limiter `yaml:"limiter"`
	Log     Log     `yaml:"log"`
	Tracing Tracing `yaml:"tracing"`
	Top     Top     `yaml:"top"`
	Webhook Webhook `yaml:"webhook"`
	// PoliciesDir, if not empty, is a directory with one more policy in each file. Load
	// appends them to Policies, in the order of the file names.
	PoliciesDir string   `yaml:"policies_dir"`
	Policies    []Policy `yaml:"policies"`

	warnings   []Fault // see Warnings
	serverPEM  PEM     // see ServerPEM
	peerPEM    PEM     // see PeerPEM
	validities []validity
	jwtFiles   JWTFiles // see JWTFiles

	grpcClientCA []byte // see GRPCClientCA
}

// Node is the node's identity and storage.
type Node struct {
	// Name is the node's stable id, unique in the cluster. Empty:
	// HOSTNAME-GOSSIPPORT.
	Name string `yaml:"name"`
	// DataDir is the directory for state that survives a restart. If it is empty, nothing
	// is stored.
	DataDir string `yaml:"data_dir"`
	// Zone is the node's failure domain. A key's owner and standby are placed
	// in different zones where possible.
	Zone string `yaml:"zone"`
	// ShutdownTimeout bounds the shutdown that follows HTTP.ShutdownDelay. 0 means
	// DefaultShutdownTimeout.
	ShutdownTimeout time.Duration `yaml:"shutdown_timeout"`
}

// DefaultShutdownTimeout is the default of Node.ShutdownTimeout.
const DefaultShutdownTimeout = 10 * time.Second

// HTTP configures the HTTP API.
type HTTP struct {
	// Listen is the address of the HTTP API, as HOST:PORT.
	Listen string `yaml:"listen"`
	// AdminListen is a separate address for the admin routes, as HOST:PORT. If it is
	// empty, they are served on Listen. A non-loopback address requires AuthTokens.
	AdminListen string `yaml:"admin_listen"`
	// Headers selects the rate limit headers to send: any of ietf, legacy, x and ietf12.
	// An empty list, or none alone, sends no headers.
	Headers []string `yaml:"headers"`
	// RetryAfter is the form of Retry-After: seconds or date.
	RetryAfter string `yaml:"retry_after"`
	// TrustedProxies are the addresses and CIDRs of the proxies that are trusted to
	// report the client's address. Empty trusts a proxy on the same host, and none alone trusts no proxy.
	TrustedProxies []string `yaml:"trusted_proxies"`
	// ClientIPHeader is the header in which they report it: x-forwarded-for, forwarded
	// (RFC 7239) or any other, such as cf-connecting-ip.
	ClientIPHeader string `yaml:"client_ip_header"`
	// CORSOrigins are the origins whose scripts may read denials and rate limit
	// headers that pass through a gateway.
	CORSOrigins []string `yaml:"cors_origins"`
	// IPv4Prefix and IPv6Prefix are the number of leading bits of a client's address that
	// form its key: 1 to 32 and 1 to 128.
	IPv4Prefix int `yaml:"ipv4_prefix"`
	IPv6Prefix int `yaml:"ipv6_prefix"`
	// Tokens are bearer tokens with a name, a role and a scope. If there are any, every route except the
	// health probes needs a token.
	Tokens []Token `yaml:"tokens,omitempty"`
	// AuthTokens are the bearer tokens that permit administration.
	AuthTokens []string `yaml:"auth_tokens" secret:"true"`
	// CheckTokens are the bearer tokens that permit checks. If there are any, every route
	// except the health probes needs a check token or an admin token.
	CheckTokens []string `yaml:"check_tokens" secret:"true"`
	// Open lets Listen, AdminListen and the Redis and gRPC listeners be beyond loopback although
	// checks need neither a token nor a client certificate.
	Open bool `yaml:"open"`
	// InlineLimits lets a request define its own limit instead of naming a
	// policy. Default sets it to true.
	InlineLimits bool `yaml:"inline_limits"`
	// ShutdownDelay is how long the node keeps serving after it has begun to report
	// not ready, so that load balancers notice before it stops.
	ShutdownDelay time.Duration `yaml:"shutdown_delay"`
	// TLS serves HTTPS. The zero value serves plain HTTP.
	TLS ServerTLS `yaml:"tls"`
	// JWT says how the tokens of clients are verified, for jwt:CLAIM.
	JWT JWT `yaml:"jwt"`

	pinned *pinnedAccess // nil unless the tokens are from Watch.WithTokens
}

// JWT says where a request's JSON Web Token is and how it is verified. Policies
// with jwt:CLAIM need one or more of Secret, PublicKey, JWKSFile and JWKSURL, or
// else Unverified.
type JWT struct {
	// Secret is an HMAC secret.
	Secret string `yaml:"secret" secret:"true"`
	// PublicKey names a PEM file of public keys or certificates.
	PublicKey string `yaml:"public_key"`
	// JWKSFile and JWKSURL are the locations of JSON Web Key Sets.
	JWKSFile string `yaml:"jwks_file"`
	JWKSURL  string `yaml:"jwks_url"`
	// Unverified reads tokens without checking their signatures.
	Unverified bool `yaml:"unverified"`
	// Issuer, if not empty, must equal the token's iss.
	Issuer string `yaml:"issuer"`
	// Audience, if not empty, lists the accepted values of the aud claim. For a token without aud,
	// client_id is checked instead.
	Audience []string `yaml:"audience"`
	// Issuers are further issuers, each with its own keys.
	Issuers []JWTIssuer `yaml:"issuers,omitempty"`
	// Leeway is the clock difference allowed for exp and nbf.
	Leeway time.Duration `yaml:"leeway"`
	// Header or Cookie holds the token. If both are empty, it is the bearer
	// token in Authorization.
	Header string `yaml:"header"`
	Cookie string `yaml:"cookie"`
}

// ServerTLS names the PEM files of an HTTPS server.
type ServerTLS struct {
	// Cert and Key must be set together.
	Cert string `yaml:"cert"`
	Key  string `yaml:"key"`
	// ClientCA, if set, requires client certificates signed by one of its authorities.
	ClientCA string `yaml:"client_ca"`
}

// Cluster configures node discovery and communication between nodes.
type Cluster struct {
	// Gossip is where to listen for membership traffic (TCP and UDP), as
	// IP:PORT.
	Gossip string `yaml:"gossip"`
	// Peer is where to listen for forwarded checks, as IP:PORT.
	Peer string `yaml:"peer"`
	// Advertise is the IP address at which others reach this node, or auto. Empty:
	// the addresses listened on.
	Advertise string `yaml:"advertise"`
	// Join lists the gossip addresses of other nodes, as HOST:PORT. DNS names are
	// resolved periodically.
	Join []string `yaml:"join"`
	// Label separates clusters that share a network.
	Label string `yaml:"label"`
	// Role is owner or client. A client owns no keys and forwards its checks.
	Role string `yaml:"role"`
	// Secret encrypts gossip and authenticates peers.
	Secret string `yaml:"secret" secret:"true"`
	// SecondarySecret is accepted from other nodes in addition to Secret, during
	// a rotation. It requires IdentityKey.
	SecondarySecret string `yaml:"secondary_secret" secret:"true"`
	// IdentityKey is the secret from which key fingerprints derive. If it is empty,
	// Secret is used.
	IdentityKey string `yaml:"identity_key" secret:"true"`
	// Insecure permits listening beyond loopback without a Secret.
	Insecure bool `yaml:"insecure"`
	// TLS names the operator's own certificates for peer connections. The zero value uses
	// certificates derived from Secret.
	TLS PeerTLS `yaml:"tls"`
	// Deadline is a hard bound on a check's wait for another node or a disk. 0 means
	// not set: a check waits up to 800 ms for one that is alive, or 2 s in an overload.
	Deadline time.Duration `yaml:"deadline"`
	// Standby replicates counters to a second node, which takes over if the owner fails.
	Standby bool `yaml:"standby"`
	// TokenLeases lets the node borrow tokens from busy buckets on other nodes.
	TokenLeases bool `yaml:"token_leases"`
	// DeniedCache lets the node and its clients cache an owner's denial for up to a second.
	DeniedCache bool `yaml:"denied_cache"`
	// EvictAfter is how long a node may be unreachable from the majority before it is
	// evicted. If it is set, a minority also waits this long, instead of 15 s, before it admits
	// ordinary limits in full. 0 means not set: a node is evicted after 5 minutes.
	EvictAfter time.Duration `yaml:"evict_after"`
}

// PeerTLS names the PEM files of the peer connections, all three or none.
type PeerTLS struct {
	Cert string `yaml:"cert"`
	Key  string `yaml:"key"`
	CA   string `yaml:"ca"`
}

// Limiter bounds the table of counters.
type Limiter struct {
	// MaxKeys bounds the live counters. If it is not set, Load lowers the default
	// to what fits the memory, as murmurate.Options.MaxKeys describes.
	MaxKeys int `yaml:"max_keys"`
	// MaxDebt is the longest wait that a settlement can cause in a bucket. 0: the
	// longer of 30 days and ten periods.
	MaxDebt time.Duration `yaml:"max_debt"`
}

// Log configures the node's log.
type Log struct {
	// Level is debug, info, warn or error.
	Level string `yaml:"level"`
	// Format is text or json.
	Format string `yaml:"format"`
}

// defaultGossipPort is the default port of Cluster.Gossip and of the entries of
// Cluster.Join.
const defaultGossipPort = 7381

// Default returns the default configuration: a single node on loopback, with the built-in
// policy.
func Default() *Config {
	return &Config{
		Node: Node{ShutdownTimeout: DefaultShutdownTimeout},
		HTTP: HTTP{
			Listen:         "127.0.0.1:7380",
			Headers:        []string{"ietf12", "legacy"},
			RetryAfter:     "seconds",
			TrustedProxies: []string{},
			CORSOrigins:    []string{},
			ClientIPHeader: "x-forwarded-for",
			IPv4Prefix:     32,
			IPv6Prefix:     64,
			AuthTokens:     []string{},
			CheckTokens:    []string{},
			InlineLimits:   true,
			JWT:            JWT{Audience: []string{}, Leeway: 30 * time.Second},
		},
		Cluster: Cluster{
			Gossip:      "127.0.0.1:7381",
			Peer:        "127.0.0.1:7382",
			Join:        []string{},
			Label:       "murmurate",
			Role:        "owner",
			Standby:     true,
			TokenLeases: true,
			DeniedCache: true,
		},
		GRPC: GRPC{
			MaxConnectionAge: 24 * time.Hour,
			LimitHeader:      "RateLimit-Limit",
			RemainingHeader:  "RateLimit-Remaining",
			ResetHeader:      "RateLimit-Reset",
			XDS:              XDS{NodeID: "default"},
		},
		Limiter: Limiter{MaxKeys: 10_000_000},
		Log:     Log{Level: "info", Format: "text"},
		Tracing: Tracing{SampleRatio: 1},
		Top:     Top{Enabled: true},
		Policies: []Policy{{
			Name:   policy.DefaultName,
			Limits: []policy.LimitSpec{{Algorithm: "sliding_window", Rate: "100/min"}},
		}},
	}
}
