package configdiff

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"
)

// The files of TestAnySettingThatReadmitsIsReported. $FILES, $SERVER and $OTHER_SERVER come from preparePlaces.

const baseSettings = `
node: {data_dir: $DIR/data}
http: {listen: "127.0.0.1:0", auth_tokens: [` + adminToken + `], trusted_proxies: [` + proxy + `]}
cluster: {gossip: "127.0.0.1:0", peer: "127.0.0.1:0", secret: the secret of the cluster}
`

var tokenSettings = []string{
	"{" + loginKeys + ", audience: [api]}",
	"{" + loginKeys + ", issuers: [{" + partnerKeys + "}]}",
	"{issuers: [{" + loginKeys + ", shared_subjects: true}, {" + partnerKeys + ", audience: [api]}]}",
	"{unverified: true}",
}

const (
	monthly = "{name: month, algorithm: quota, rate: 1/month}"
	larger  = "{name: month, algorithm: quota, rate: 2/month}"
	yearly  = "{name: month, algorithm: quota, rate: 1/year}"
)

// basePolicies has what each policy adds to that of basePolicy.
var basePolicies = map[string]string{
	"address":  "key: [ip]",
	"network":  "key: [ip/24]",
	"keyless":  "{}",
	"subject":  "key: ['jwt:sub']",
	"fallback": "key: ['lower(jwt:sub) | ip']",
	"header":   "key: ['header:X-Customer', 'trim(query:customer)']",
	"missing":  "key: ['attr:customer']",
	"path":     "key: [path]",
	"segment":  "key: ['path:tenant']",
	"annual":   "{key: ['cookie:customer'], tiers: {by: 'jwt:plan', sets: [{name: pro, limits: [" + yearly + "]}]}}",
	"tiers":    "{key: ['query:customer'], tiers: {by: 'lower(jwt:plan)', sets: [{name: pro, limits: [" + monthly + "]}]}, limits: [" + larger + "]}",
	"seats":    "{key: ['query:customer'], limits: [{name: month, algorithm: quota, rate: 3/month, count_from: 'jwt:seats', max_count: 4}]}",
	"office":   "{key: ['query:customer'], exempt: [{cidr: " + proxy + "/32}]}",
}

// choosyPolicies take a request's limit from its token or its address.
var choosyPolicies = []string{"tiers", "seats", "office"}

func basePolicy(name string) group {
	p := parse[group]("{protect: true, limits: [" + monthly + "]}")
	p["name"] = name
	p["match"] = group{"path": "/" + name + "/{tenant}/files"}
	maps.Copy(p, parse[group](basePolicies[name]))
	return p
}

var clients = []client{
	{name: "ana", plan: "pro", address: "203.0.113.9", issuer: "login"},
	{name: " Bob", plan: "Pro", address: "2001:db8:0:1::1", issuer: "partner"},
	{name: "Cy ", plan: " pro", address: "198.51.100.7", issuer: "login", direct: true},
}

// someTiers is for the settings of tiers, in a policy that has none.
const someTiers = "{by: 'jwt:plan', sets: [{name: pro, limits: [" + yearly + "]}, {name: gold, limits: [" + larger + "]}]}"

// samplesOf returns values for f, which need not be valid in every file.
func samplesOf(f field) []any {
	switch list, found := samples[f.id]; {
	case found:
		return parse[[]any]("[" + list + "]")
	case f.typ == reflect.TypeFor[time.Duration]():
		return []any{"0s", "1s", "6s", "1h"}
	case f.typ.Kind() == reflect.Bool:
		return []any{true, false}
	case f.typ.Kind() == reflect.Int, f.typ.Kind() == reflect.Int64:
		return []any{0, 1, 2, 5, 24, 48}
	}
	return nil
}

const (
	loopback   = `"127.0.0.1:0", "localhost:0"`
	certs      = "$FILES/cert.pem, $FILES/copy/cert.pem"
	keys       = "$FILES/key.pem, $FILES/copy/key.pem"
	secrets    = loginSecret + ", " + partnerSecret
	hooks      = "whsec_YWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFh, whsec_YmJiYmJiYmJiYmJiYmJiYmJiYmJiYmJi"
	headers    = "X-Customer, X-Other"
	networks   = "203.0.113.0/24, '2001:db8::/32'"
	fields     = "[{name: customer}], [{name: X-Plan, value: pro}], [{name: plan, value: pro}]"
	regexes    = "[{name: customer, regex: a}], [{name: X-Plan, regex: '^p'}]"
	attributes = "'attr:seats', 'jwt:seats', 'trim(jwt:seats)', 'attr:other'"
	limitLists = "[" + monthly + "], [" + larger + "], [" + yearly + "]"
)

// samples lists values by field. Switches, numbers and durations need no entry.
var samples = map[string]string{
	"Config.policies_dir": "$FILES/policies",
	"Config.policies":     "[{name: address, limits: [" + monthly + "], key: [host]}], [{name: other, limits: [" + monthly + "]}]",

	"Policy.start_over": "plan-0123abcd",

	"Node.name":     "a, b",
	"Node.data_dir": "$DIR/other",
	"Node.zone":     "east, west",

	"HTTP.listen":           loopback,
	"HTTP.admin_listen":     loopback,
	"HTTP.headers":          "[x], [none]",
	"HTTP.retry_after":      "seconds, date",
	"HTTP.trusted_proxies":  "[], [10.0.0.0/8], [" + proxy + ", 203.0.113.0/24]",
	"HTTP.client_ip_header": "forwarded, x-real-ip",
	"HTTP.cors_origins":     "['https://app.test']",
	"HTTP.auth_tokens":      "[" + adminToken + ", the-token-of-a-colleague]",
	"HTTP.tokens":           "[{name: shop, token: the-token-of-the-shop, role: check}], [{name: help, token: the-token-of-the-help-desk, role: read}]",
	"Token.name":            "shop, store",
	"Token.token":           "the-token-of-the-shop, another-token-of-the-shop",
	"Token.token_file":      "$FILES/shop.token, $FILES/copy/shop.token",
	"Token.role":            "check, support",
	"Token.policies":        "['shop-*'], ['*']",
	"HTTP.check_tokens":     "[the-token-of-an-application]",
	"HTTP.shutdown_delay":   "0s, 1ms",
	"ServerTLS.cert":        certs,
	"ServerTLS.key":         keys,
	"ServerTLS.client_ca":   certs,

	"JWT.secret":           secrets,
	"JWT.public_key":       certs,
	"JWT.jwks_file":        "$FILES/keys.json",
	"JWT.jwks_url":         "'http://$SERVER/keys'",
	"JWT.issuer":           "login, partner, other",
	"JWT.audience":         "[api], [web]",
	"JWT.header":           headers,
	"JWT.cookie":           "customer, session",
	"JWT.issuers":          "[{" + partnerKeys + "}], [{" + partnerKeys + ", shared_subjects: true}], [{" + loginKeys + "}], [{issuer: login}]",
	"JWTIssuer.issuer":     "login, partner, other",
	"JWTIssuer.secret":     secrets,
	"JWTIssuer.public_key": certs,
	"JWTIssuer.jwks_file":  "$FILES/keys.json",
	"JWTIssuer.jwks_url":   "'http://$SERVER/keys'",
	"JWTIssuer.audience":   "[api], [web]",

	"Cluster.gossip":           "'[::ffff:127.0.0.1]:0', '127.0.0.1:00'",
	"Cluster.peer":             "'[::ffff:127.0.0.1]:0', '127.0.0.1:00'",
	"Cluster.advertise":        "127.0.0.1",
	"Cluster.label":            "blue, green",
	"Cluster.secret":           secrets,
	"Cluster.secondary_secret": secrets,
	"Cluster.identity_key":     secrets + ", the secret of the cluster",
	"Cluster.deadline":         "6s, 10s",
	"PeerTLS.cert":             certs,
	"PeerTLS.key":              keys,
	"PeerTLS.ca":               certs,

	"Redis.listen":                 loopback,
	"Redis.single_owner_databases": "[0], [1, 2]",
	"GRPC.listen":                  loopback,
	"GRPC.client_ca":               certs,
	"GRPC.domains_dir":             "$FILES/rules, $FILES/copy/rules",
	"GRPC.limit_header":            headers,
	"GRPC.remaining_header":        headers,
	"GRPC.reset_header":            headers,
	"XDS.address":                  "'$SERVER', '$OTHER_SERVER'",
	"XDS.node_id":                  "a, b",
	"XDS.node_metadata":            "a=b",
	"XDS.headers":                  "'a:b'",
	"ClientTLS.cert":               certs,
	"ClientTLS.key":                keys,
	"ClientTLS.ca":                 certs,
	"ClientTLS.server_name":        "rules.test",

	"Limiter.max_keys":         "10000, 100000",
	"Log.level":                "debug, error",
	"Log.format":               "text, json",
	"Tracing.endpoint":         "none, 'http://$SERVER'",
	"Tracing.sample_ratio":     "0, 0.5",
	"Webhook.url":              "'http://$SERVER/a', 'http://$SERVER/b'",
	"Webhook.secret":           hooks,
	"Webhook.secondary_secret": hooks,

	"Policy.name": "other",
	"Policy.key": `[ip], [ip/32/64], [ip/24/48], [global], [path], ['lower(path)'], ['lower(path:tenant)'], ['jwt:sub'], ['trim(jwt:sub)'],
		['jwt:sub | ip'], ['attr:customer'], ['attr:customer | ip'], ['trim(lower(attr:customer))'], ['query:customer'], ['lower(query:customer)'],
		['lower(cookie:customer)'], ['header:X-Customer', 'query:customer'], ['lower(header:X-Customer)', 'trim(query:customer)']`,
	"Policy.limits":         limitLists + ", [" + monthly + ", {name: day, algorithm: quota, rate: 5/day}]",
	"Policy.overrides":      "[{key_prefix: a, limits: [" + larger + "]}], [{cidr: 203.0.113.0/24, limits: [" + monthly + "]}]",
	"Policy.exempt":         "[{method: [POST]}], [{cidr: 203.0.113.0/24, method: [GET]}]",
	"Policy.on_unreachable": "allow, share, deny",
	"Policy.on_cut":         "available, conserve",
	"Policy.deny_status":    "403, 429",

	"Match.host":            "api.test, other.test",
	"Match.hosts":           "[api.test], [other.test]",
	"Match.path":            "'/*/{tenant}/**', '/{tenant}/**', '/*/*/FILES', /other",
	"Match.paths":           "['/{tenant}/**'], ['/other/{tenant}']",
	"Match.path_regex":      "Files, '^/(?P<tenant>[a-z]+)', other",
	"Match.method":          "[GET], [POST]",
	"Match.cidrs":           "[" + networks + "], [10.0.0.0/8]",
	"Match.header":          fields,
	"Match.query":           fields,
	"Match.attribute":       fields,
	"Match.header_regex":    regexes,
	"Match.query_regex":     regexes,
	"Match.attribute_regex": regexes,
	"Field.name":            "customer, X-Plan, plan",
	"Field.value":           "pro, ana",
	"RegexField.name":       "customer, X-Plan, plan",
	"RegexField.regex":      "a, '^P'",
	"Exemption.cidr":        networks,

	"LimitSpec.name":        "month, other, renamed",
	"LimitSpec.algorithm":   "quota, fixed_window, sliding_log",
	"LimitSpec.rate":        "1/month, 2/month, 4/month, 1/week, 1/30d",
	"LimitSpec.period":      "month, year",
	"LimitSpec.ttl":         "1s, 1h",
	"LimitSpec.align":       "epoch, first",
	"LimitSpec.timezone":    "Pacific/Kiritimati, Pacific/Pago_Pago",
	"LimitSpec.anchor":      "2, 15, 31",
	"LimitSpec.unit":        "tokens, bytes, usd",
	"LimitSpec.count_from":  attributes,
	"LimitSpec.counter":     "month, other",
	"LimitSpec.notify_at":   "[50%], [100%]",
	"LimitSpec.anchor_from": attributes,
	"LimitSpec.cycle_from":  "'jwt:seats', 'attr:other'",
	"LimitSpec.starts_at":   "'00:01', '23:59'",
	"LimitSpec.spill_to":    "other",

	"Tiers.by":       "'jwt:plan', 'lower(jwt:plan)', 'trim(jwt:plan)', 'header:X-Plan', 'jwt:plan | attr:plan'",
	"Tiers.sets":     "[{name: pro, limits: [" + larger + "]}], [{name: Pro, limits: [" + yearly + "]}], [{name: pro, unlimited: true}]",
	"TierSet.name":   "pro, Pro, gold",
	"TierSet.limits": limitLists,

	"Override.key":        "ana, 203.0.113.9",
	"Override.key_prefix": "a, C, '2'",
	"Override.cidr":       networks,
	"Override.limits":     limitLists,

	"Cost.by_method":    "[{method: GET, cost: 1}], [{method: GET, cost: 2}]",
	"Cost.attr":         "seats, other",
	"Cost.named":        "[{name: month, default: 1}], [{name: month, default: 2}]",
	"MethodCost.method": "GET, POST",
	"NamedCost.name":    "month, other",
	"NamedCost.limits":  "[month]",
	"NamedCost.attr":    "seats, other",

	"Denial.body":         "spent, 'no more'",
	"Denial.content_type": "text/plain, text/html",
	"Denial.headers":      fields,

	"Prices.by":       "'attr:plan', 'lower(attr:plan)', 'jwt:plan'",
	"Prices.default":  "pro, basic",
	"Prices.sets":     "[{name: basic, costs: {requests: 1}}], [{name: basic, costs: {requests: 2}}]",
	"PriceSet.name":   "pro, 'P*'",
	"PriceSet.costs":  "{requests: 0}, {requests: 1}, {requests: 2}",
	"PriceSet.above":  "[{input_tokens: 1, costs: {requests: 1, input_tokens: 2}}]",
	"PriceStep.costs": "{requests: 2, input_tokens: 3}",
}

const (
	withCertificate = "{cert: $FILES/cert.pem, key: $FILES/key.pem}"
	withPeerTLS     = "{cert: $FILES/cert.pem, key: $FILES/key.pem, ca: $FILES/cert.pem}"
	withCountFrom   = "{count_from: 'jwt:seats', max_count: 4}"
	withPeriod      = "{rate: null, count: 1, period: month}"
	withTokenPrice  = "{costs: {requests: 1, input_tokens: 1}}"
)

// companions has, by field, the settings that its group gets in both files. A null removes one.
var companions = map[string]string{
	"HTTP.tls":                 "{tls: " + withCertificate + "}",
	"Token.token_file":         "{token: null, token_file: $FILES/shop.token}",
	"Cluster.tls":              "{tls: " + withPeerTLS + "}",
	"Cluster.secondary_secret": "{identity_key: the secret of the cluster}",
	"Config.webhook":           "{webhook: {url: 'http://$SERVER', secret: whsec_Y2NjY2NjY2NjY2NjY2NjY2NjY2NjY2Nj}}",
	"Config.grpc":              "{grpc: {listen: '127.0.0.1:0', domains_dir: $FILES/rules}}",
	"GRPC.xds":                 "{domains_dir: null, xds: {address: '$SERVER'}}",
	"ClientTLS.cert":           withCertificate,
	"ClientTLS.key":            withCertificate,

	"Policy.prices": `{tiers: null, limits: [{name: month, algorithm: quota, rate: 3/month, unit: usd}],
		prices: {by: 'attr:plan', default: basic, sets: [{name: basic, costs: {requests: 2}}, {name: gold, costs: {requests: 1}}]}}`,
	"Policy.webhook":  "{webhook: {url: 'http://$SERVER', secret: whsec_Y2NjY2NjY2NjY2NjY2NjY2NjY2NjY2Nj}}",
	"Policy.cost":     "{limits: [{name: month, algorithm: quota, rate: 3/month}], tiers: null, cost: {default: 2}}",
	"Policy.cooldown": "{cooldown: {for: [1h, 2h]}}",
	"Policy.deny":     "{deny: {body: spent}}",

	"LimitSpec.count":      withPeriod,
	"LimitSpec.period":     withPeriod,
	"LimitSpec.align":      "{rate: 1/30d}",
	"LimitSpec.count_from": withCountFrom,
	"LimitSpec.max_count":  withCountFrom,
	"Override.key":         "{key: ana, key_prefix: null, cidr: null}",
	"NamedCost.name":       "{limits: [month]}",
	"PriceSet.above":       withTokenPrice,
}

const (
	burst = "{name: burst, algorithm: token_bucket, rate: 99/s}"
	slots = "{name: slots, algorithm: concurrency, count: 99}"
	spare = "{name: other, algorithm: quota, rate: 9/month}"
)

// surroundings has, by field, what both files get under http and in their policy. Some
// changes need settings that are further away than companions.
var surroundings = map[string]struct{ http, policy string }{
	"GRPC.client_ca":     {http: "{tls: " + withCertificate + "}"},
	"LimitSpec.burst":    {policy: besideQuota(burst)},
	"LimitSpec.ttl":      {policy: besideQuota(slots)},
	"LimitSpec.name":     {policy: "{limits: [" + monthly + ", " + spare + "]}"},
	"LimitSpec.spill_to": {policy: "{limits: [" + monthly + ", " + spare + "]}"},
}

// besideQuota returns the settings of a policy that has limit as its own, in a tier and in an override.
func besideQuota(limit string) string {
	return fmt.Sprintf("{limits: [%s, %s], tiers: {by: 'jwt:plan', sets: [{name: pro, limits: [%[2]s]}]}, overrides: [{key_prefix: a, limits: [%[2]s]}]}",
		monthly, limit)
}

// fixedAtFirst lists the fields that keep their value in the first file, so that the node has protected quotas.
var fixedAtFirst = []string{"Config.policies", "Policy.name", "Policy.protect", "Policy.durable", "LimitSpec.durable", "LimitSpec.algorithm"}

// neverRemoved lists the fields without which the node would listen on a default port, or refuse the comparison.
var neverRemoved = []string{"HTTP.listen", "HTTP.auth_tokens", "Cluster.gossip", "Cluster.peer"}

// isLeftOut reports whether s has no change that a single node with these files could run.
func isLeftOut(s setting) bool {
	path := s.String()
	needsCluster := path == "cluster.join" || path == "cluster.role"
	replacesLimit := strings.HasPrefix(path, "policies.tiers.") || strings.HasPrefix(path, "policies.overrides.")
	ownLimitsOnly := []string{"count_from", "max_count", "counter", "anchor_from", "cycle_from", "spill_to"}
	return needsCluster || (replacesLimit && slices.Contains(ownLimitsOnly, s[len(s)-1].name))
}
