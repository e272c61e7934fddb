package config

import (
	"maps"
	"strings"

	"github.com/murmurate/murmurate/internal/access"
)

// about describes a setting for the documentation, error messages and the JSON Schema.
type about struct {
	// text describes the setting and its units, but not its default.
	text string
	// absent is the default of a policy's field, if it has a fixed one. Other settings
	// take theirs from Default.
	absent any
	// required is set if the enclosing group is invalid without the setting.
	required bool
	// choices are the valid values of a string, or of a list's elements. If pattern is
	// set, they are only suggestions for editors.
	choices []string
	// pattern matches every valid string or list element, in the syntax that Go and
	// ECMA-262 share.
	pattern string
	// min and max bound a number.
	min, max int64
	// nonempty is set if a list needs at least one element.
	nonempty bool
	// sources is set if the value lists key sources, such as "header:X-Api-Key | ip".
	sources bool
	// money is set if a number of a limit may be an amount, and weekday if it may be a weekday's name.
	money, weekday bool
	// steps is set if a cooldown's duration may be a list.
	steps bool
}

// summary describes the setting in an error.
func (a *about) summary() string {
	if a.choices != nil && a.pattern == "" {
		return "Use one of " + strings.Join(a.choices, ", ") + "."
	}
	return a.text
}

// fields describes every setting, keyed by its Go type and its name in the file: TYPE.NAME.
var fields = func() map[string]about {
	all := maps.Clone(settingFields)
	maps.Copy(all, policyFields)
	return all
}()

// The choices of settings.
var (
	dialects        = []string{"ietf", "legacy", "x", "ietf12", noDialect}
	retryAfterForms = []string{"seconds", "date"}
	clientIPHeaders = []string{"x-forwarded-for", "forwarded", "cf-connecting-ip", "true-client-ip", "x-real-ip"}
	roles           = []string{"owner", "client"}
	logLevels       = []string{"debug", "info", "warn", "error"}
	logFormats      = []string{"text", "json"}
)

// noDialect turns the rate limit headers off.
const noDialect = "none"

// httpNamePattern matches the name of a header or cookie (RFC 9110, section 5.6.2).
const httpNamePattern = "^[-!#$%&'*+.^_`|~0-9A-Za-z]+$"

// endpointPattern matches HOST:PORT.
const endpointPattern = `^(\[[^\]\s]+\]|[0-9A-Za-z._-]*):[0-9]{1,5}$`

var settingFields = map[string]about{
	"Config.node":         {text: "This node's identity and storage."},
	"Config.http":         {text: "The HTTP API: checks, gateways, administration."},
	"Config.cluster":      {text: "Node discovery and communication between nodes."},
	"Config.redis":        {text: "A listener for Redis clients. It uses http.check_tokens and http.tls."},
	"Config.grpc":         {text: "Envoy's rate limit service. It uses http.check_tokens and http.tls."},
	"Config.limiter":      {text: "The table of counters."},
	"Config.log":          {text: "Logging to standard error."},
	"Config.tracing":      {text: "OpenTelemetry traces of the HTTP API and the Envoy service."},
	"Config.webhook":      {text: "Where the node sends an event when a key's usage reaches one of a limit's notify_at thresholds."},
	"Config.top":          {text: "The lists of the busiest and the most denied keys."},
	"Config.policies_dir": {text: "A directory with one additional policy per file (.yaml, .yml, .json or .toml). A relative path starts from the directory of the configuration file."},
	"Config.policies":     {text: "The rate limit policies. If there are none, a built-in policy named default allows 100/min for each key with a sliding_window."},

	"Node.data_dir":         {text: "The directory for durable counters, cluster membership, run-time overrides and the counters saved at a graceful shutdown. It is created if needed and must not be shared with another node. If empty, only a daemon that runs alone saves its counters, in the user's state directory."},
	"Node.zone":             {text: "The node's failure domain, such as an availability zone or a rack, in at most 128 bytes of printable text. A key's owner and standby are placed in different zones where possible."},
	"Node.shutdown_timeout": {text: "The most time that a shutdown takes after http.shutdown_delay: 5s to 1h. The handoff of counters uses as much of it as it needs. Keep the sum of both below the time after which the supervisor kills the node.", pattern: durationPattern},
	"Node.name": {text: "The node's name, unique in the cluster. It may change at a restart; if it stays the same, no keys move. If empty, it is HOSTNAME-GOSSIPPORT.",
		pattern: `^([A-Za-z0-9][A-Za-z0-9._-]*)?$`},

	"HTTP.listen":       {text: "The address of the HTTP API, as HOST:PORT. Omit HOST to listen on all interfaces. A non-loopback address requires check_tokens, tokens, tls.client_ca or open.", pattern: endpointPattern},
	"HTTP.admin_listen": {text: "A separate address for the admin routes, as HOST:PORT. If empty, they are served on listen. A non-loopback address requires auth_tokens.", pattern: orEmpty(endpointPattern)},
	"HTTP.headers": {text: "The rate limit headers to send. ietf: RateLimit and RateLimit-Policy. ietf12: the same, with r and t repeated as a and w, their names in revision 12 of the draft. " +
		"legacy: RateLimit-Limit, -Remaining and -Reset. x: X-RateLimit-Limit, -Remaining and -Reset in Unix time. none, or an empty list: no headers.", choices: dialects},
	"HTTP.retry_after":      {text: "The form of Retry-After on a denial: seconds, or an HTTP date.", choices: retryAfterForms},
	"HTTP.trusted_proxies":  {text: "Addresses and CIDRs of the reverse proxies that are trusted to report the client's address. If empty, a proxy on the same host is trusted. none trusts no proxy.", pattern: `^(none|[0-9A-Fa-f.:]+(/[0-9]{1,3})?)$`},
	"HTTP.client_ip_header": {text: "The header in which trusted proxies report the client's address. It can have any name, and the proxies must write it on every request. Other headers are ignored.", choices: clientIPHeaders, pattern: httpNamePattern},
	"HTTP.shutdown_delay":   {text: "How long the node keeps serving after SIGTERM while /readyz answers 503; at most 10m. Set it longer than a load balancer needs to notice. The rest of the shutdown takes up to node.shutdown_timeout more.", pattern: durationPattern},
	"HTTP.cors_origins":     {text: "Origins, such as https://app.example.com, whose scripts may read the denials and rate limit headers that a gateway passes on. * allows every origin, without credentials."},
	"HTTP.ipv4_prefix":      {text: "The number of leading bits of a client's IPv4 address to use as its key.", min: 1, max: 32},
	"HTTP.ipv6_prefix":      {text: "The number of leading bits of a client's IPv6 address to use as its key.", min: 1, max: 128},
	"HTTP.tokens":           {text: "Bearer tokens with a name, a role and a scope. When set, every route except the health probes needs a token. So do clients of redis.listen and grpc.listen."},
	"HTTP.auth_tokens":      {text: "Bearer tokens that permit administration, at least 16 bytes each. They have the role admin, and no name or scope."},
	"HTTP.check_tokens":     {text: "Bearer tokens that permit checks, at least 16 bytes each. When set, every route except the health probes needs a check token or an admin token. So do clients of redis.listen and grpc.listen."},
	"HTTP.open":             {text: "Lets the HTTP, Redis and gRPC listeners be on other addresses than loopback although checks need neither a token nor a client certificate. Use it only on a trusted network."},
	"HTTP.inline_limits":    {text: "Whether a request may define its own limit instead of naming a policy."},
	"HTTP.tls":              {text: "TLS for http.listen, http.admin_listen, redis.listen and grpc.listen. Without cert, they serve plain text. Turning TLS on or off needs a restart."},

	"Token.name":       {text: "The name that stands for the token in the audit log.", required: true},
	"Token.token_file": {text: "A file with the token, which has at least 16 bytes. While one token replaces another, put each on a line of its own."},
	"Token.token":      {text: "The token itself, in place of token_file."},
	"Token.role": {text: "What the token permits. check: the calls of an application. read: looking up, listing and exporting. " +
		"support: what read permits, and overrides and resets that keep durable usage. admin: everything.", choices: access.RoleNames(), required: true},
	"Token.policies": {text: "The token's scope: the names of policies, inline:NAME, envoy:DOMAIN and redis:KEY, with * for any text. " +
		"The token sees and touches nothing else. Without this setting, it has everything.", nonempty: true},

	"HTTP.jwt":       {text: "How the JSON Web Tokens of clients are verified. Policies with jwt:CLAIM need one or more of secret, public_key, jwks_file and jwks_url, or else unverified. A file can list further issuers, each with its own keys, under issuers."},
	"JWT.secret":     {text: "The HMAC secret for HS256, HS384 and HS512, at least 16 bytes."},
	"JWT.public_key": {text: "PEM file of public keys or certificates: RSA, ECDSA or Ed25519."},
	"JWT.jwks_file":  {text: "File with a JSON Web Key Set."},
	"JWT.jwks_url":   {text: "URL of a JSON Web Key Set, which is fetched in the background. It must use https unless the host is loopback."},
	"JWT.unverified": {text: "Reads tokens without checking their signatures. Use it only behind a gateway that has verified them."},
	"JWT.issuer":     {text: "If set, a token's iss must equal it."},
	"JWT.audience":   {text: "If set, a token's aud must contain one of these values. For a token without aud, its client_id must be one of them."},
	"JWT.issuers":    {text: "Further issuers. A token whose iss names one of them is verified with that issuer's keys alone."},
	"JWT.leeway":     {text: "The clock difference allowed for a token's exp and nbf, at most 1h.", pattern: durationPattern},
	"JWT.header":     {text: "The header that holds the token, with or without the Bearer scheme. If empty, it is the bearer token in Authorization.", pattern: orEmpty(httpNamePattern)},
	"JWT.cookie":     {text: "The cookie that holds the token, instead of a header.", pattern: orEmpty(httpNamePattern)},

	"JWTIssuer.issuer":          {text: "The iss of this issuer's tokens.", required: true},
	"JWTIssuer.secret":          {text: "The issuer's HMAC secret, at least 16 bytes."},
	"JWTIssuer.public_key":      {text: "PEM file of the issuer's public keys or certificates."},
	"JWTIssuer.jwks_file":       {text: "File with the issuer's JSON Web Key Set."},
	"JWTIssuer.jwks_url":        {text: "URL of the issuer's JSON Web Key Set."},
	"JWTIssuer.audience":        {text: "Replaces http.jwt.audience for this issuer."},
	"JWTIssuer.shared_subjects": {text: "Whether jwt:sub is the token's sub alone, so that equal subjects of several issuers are one client. Otherwise it is ISSUER#SUB.", absent: false},

	"ServerTLS.cert":      {text: "PEM file of the certificate and its chain. Requires key."},
	"ServerTLS.key":       {text: "PEM file of the certificate's private key."},
	"ServerTLS.client_ca": {text: "PEM file of certificate authorities. If set, clients must present a certificate signed by one of them."},

	"Cluster.gossip":       {text: "The address for membership gossip (TCP and UDP), as IP:PORT. Use 0.0.0.0 for all interfaces. If neither gossip nor peer is set, a node that has a secret and joins a host other than loopback uses 0.0.0.0 for both.", pattern: endpointPattern},
	"Cluster.peer":         {text: "The address for checks forwarded by other nodes (TCP), as IP:PORT.", pattern: endpointPattern},
	"Cluster.advertise":    {text: "The IP address at which other nodes reach this one. If empty, the listen addresses are used. If both are 0.0.0.0, or with auto, the node takes the only address of its host, or else the one from which it reaches the nodes in join.", pattern: `^(auto|[0-9A-Fa-f.:]*)$`},
	"Cluster.join":         {text: "Gossip addresses of other nodes, as HOST:PORT, or names of SRV records, such as _gossip._tcp.api.example. A DNS name may resolve to several nodes and is looked up periodically.", pattern: `^\S+$`},
	"Cluster.label":        {text: "A name of 1 to 255 bytes that separates clusters on the same network."},
	"Cluster.role":         {text: "An owner holds counters. A client only forwards checks, and requires join.", choices: roles},
	"Cluster.secret":       {text: "Encrypts gossip and authenticates peers. Use the same value, of at least 16 bytes, on every node. Required when gossip or peer is not on loopback. Without it, a node that has tokens is in no cluster."},
	"Cluster.identity_key": {text: "The secret from which key fingerprints derive. Use the same value, of at least 16 bytes, on every node. If empty, secret is used. To keep counters when you change secret, first set this to the output of murmurate config identity-key."},
	"Cluster.insecure":     {text: "Allows non-loopback gossip and peer addresses, and a cluster with tokens, without a secret. Use it only on a trusted network."},
	"Cluster.tls":          {text: "Your own certificates for peer connections. Set all three files, or none to derive certificates from cluster.secret. Switching between the two needs a restart."},
	"Cluster.deadline":     {text: "A hard bound on a check's wait for another node or a disk: 1ms to 10s. After it, the policy's on_unreachable applies even if the key's owner is only slow, so a limit can be exceeded. 0s means not set: a check waits up to 800ms (2s in an overload) for an owner that may have failed, and up to 6s more for one that is only slow, after which it gets 503.", pattern: durationPattern},
	"Cluster.token_leases": {text: "Whether this node borrows tokens from busy buckets on other nodes, to admit requests without a network hop. The limit stays exact."},
	"Cluster.denied_cache": {text: "Whether this node and its clients cache denials for up to a second. A reset through another node or client can take that long to apply."},
	"Cluster.standby":      {text: "Whether nodes replicate counters and take over from a failed node. Use the same value on every node. If false, a crash loses that node's counters."},
	"Cluster.evict_after":  {text: "How long the cluster waits for a node that is down before it evicts it; at least 1s. Eviction gives up the node's counters and frees its share of the limits with on_cut: conserve. An evicted node can rejoin. A node whose disk may have the only copy of a quota is evicted only by a command. The smaller side of a network split also waits this long before it admits ordinary limits in full. 0s means not set: the cluster evicts a node after 5m, and the smaller side waits 15s.", pattern: durationPattern},

	"Cluster.secondary_secret": {text: "A second secret that this node accepts from other nodes while you rotate secret. The node never sends with it. Requires identity_key."},

	"PeerTLS.cert": {text: "PEM file of this node's certificate, with its chain."},
	"PeerTLS.key":  {text: "PEM file of the certificate's private key."},
	"PeerTLS.ca":   {text: "PEM file of the authorities that signed the certificates of all nodes."},

	"Redis.listen":                 {text: "The address for Redis clients, as HOST:PORT. If empty, the listener is off.", pattern: orEmpty(endpointPattern)},
	"Redis.max_life":               {text: "How long a counter that never gets an expiry is kept: 1s to 366d. Other keys without an expiry, including all that scripts write, are deleted after this long without use. With 0, keys without an expiry are kept while there is room.", pattern: durationPattern},
	"Redis.single_owner_databases": {text: "The databases, 0 to 15, in which one node owns all keys, so that a script can use keys with different hash tags. Use the same list on all nodes. The keys of a database start empty when it is added or removed.", max: lastRedisDatabase},

	"GRPC.listen":                {text: "The address for Envoy, as HOST:PORT. It requires domains_dir or xds.address, and adds /json and /healthcheck to the HTTP API. If empty, the service is off.", pattern: orEmpty(endpointPattern)},
	"GRPC.client_ca":             {text: "PEM file of certificate authorities. If set, gRPC clients must present a certificate signed by one of them, and http.tls.client_ca does not apply to them. It requires http.tls.cert, and does not affect /json or the other listeners."},
	"GRPC.domains_dir":           {text: "A directory of rule files in the format of envoyproxy/ratelimit. The files reload when they change. In the configuration file, a relative path starts from that file's directory."},
	"GRPC.merge_domains":         {text: "Whether several files or xDS resources may have the same domain."},
	"GRPC.hide_values":           {text: "Keeps the values in rules, such as API keys, out of metric labels, the top keys, the dashboard and error messages."},
	"GRPC.max_connection_age":    {text: "How long a connection lasts before the client is asked to reconnect. 0s means no limit.", pattern: durationPattern},
	"GRPC.shadow_mode":           {text: "Counts as usual, but allows every request."},
	"GRPC.quota_mode":            {text: "Treats every rule as if it had quota_mode."},
	"GRPC.all_or_nothing":        {text: "Charges a request's descriptors only if all of them allow it. If false, denied requests are charged too."},
	"GRPC.calendar_months":       {text: "Whether the unit month is a calendar month in UTC instead of 30 days."},
	"GRPC.dynamic_metadata":      {text: "Whether responses carry the request and its rules' metadata as dynamic metadata."},
	"GRPC.health_requires_rules": {text: "Whether gRPC health checks, /healthcheck and /readyz fail while no domain is loaded."},
	"GRPC.retry_after":           {text: "Whether Envoy is told to add a Retry-After header to denials."},
	"GRPC.response_headers":      {text: "Whether Envoy is told to add limit_header, remaining_header and reset_header to its responses."},
	"GRPC.limit_header":          {text: "The header for the limit.", pattern: httpNamePattern},
	"GRPC.remaining_header":      {text: "The header for what remains of the limit.", pattern: httpNamePattern},
	"GRPC.reset_header":          {text: "The header for the seconds until the limit resets.", pattern: httpNamePattern},
	"GRPC.xds":                   {text: "A management server that sends the rules, such as Envoy Gateway. Use it instead of domains_dir."},

	"XDS.address":       {text: "The server's address, as HOST:PORT.", pattern: orEmpty(endpointPattern)},
	"XDS.node_id":       {text: "The node ID under which the server keeps the rules.", pattern: `[\s\S]`},
	"XDS.node_metadata": {text: "The node's metadata, as KEY=VALUE,KEY=VALUE."},
	"XDS.headers":       {text: "Headers to send to the server, as NAME:VALUE,NAME:VALUE."},
	"XDS.tls":           {text: "TLS for the connection to the server. It is on if any of these settings is set. The files are read again for each connection."},

	"ClientTLS.enabled":     {text: "Turns TLS on when no other setting is needed."},
	"ClientTLS.cert":        {text: "PEM file of the client certificate and its chain. Requires key."},
	"ClientTLS.key":         {text: "PEM file of the certificate's private key."},
	"ClientTLS.ca":          {text: "PEM file of the authorities that signed the server's certificate. If empty, those of the system are used."},
	"ClientTLS.server_name": {text: "The name that the server's certificate must have. If empty, it is the host of address."},

	"Limiter.max_keys": {text: "The number of counters at which the node is full. A full node forgets the least used ordinary counters of the policy that has the most. It never forgets durable counters, and refuses new keys of a policy that has too many. Under a memory limit, the node lowers the default to the number that fits, which is smaller if it has a data directory.", min: 1, max: maxMaxKeys},
	"Limiter.max_debt": {text: "The longest time that a key must wait after a settlement has overdrawn its token or leaky bucket. Use the same value on every node. 0s means the longer of 30 days and ten periods of the limit.", pattern: durationPattern},

	"Log.level":  {text: "The lowest severity to log.", choices: logLevels},
	"Log.format": {text: "The format of log lines.", choices: logFormats},

	"Tracing.endpoint": {text: "The base URL of an OTLP/HTTP collector, such as http://collector:4318. If empty, OTEL_EXPORTER_OTLP_ENDPOINT is used; without either, tracing is off. none turns it off in any case.",
		pattern: orEmpty(whole(anyCase("none")) + `|^` + anyCase("https?") + `://[^/?#@\s]+(/[^?#]*)?$`)},
	"Tracing.sample_ratio": {text: "The fraction of requests without a traceparent header that are traced. Other requests follow their caller's decision."},

	"Webhook.url":              {text: "The http or https URL that receives each event as a POST, signed as the Standard Webhooks specification describes. If empty, no events are sent.", pattern: `^$|^` + anyCase(`https?`) + `://\S+$`},
	"Webhook.secret":           {text: "The signing secret: whsec_ followed by 24 to 64 random bytes in base64. Required with url."},
	"Webhook.secondary_secret": {text: "A second signing secret, for a rotation. Each event then has both signatures, and the receiver can verify either."},
	"Webhook.include_keys":     {text: "Whether an event has the rate-limit key beside its fingerprint."},

	"Top.enabled":     {text: "Whether the node counts the checks that it receives for GET /v1/top, murmurate top and the dashboard."},
	"Top.reveal_keys": {text: "Whether those lists show keys beside their fingerprints. The node then keeps keys in memory for about an hour, and sends them to other nodes that have this setting."},
}

// orEmpty extends pattern to match the empty string.
func orEmpty(pattern string) string { return "^$|" + pattern }
