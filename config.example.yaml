# yaml-language-server: $schema=./config.schema.json

# Every setting of murmurate with its default, and a few policies as examples.
#
#   murmurate serve --config config.example.yaml
#   murmurate config validate config.example.yaml     lists errors with their lines
#
# Flags win over environment variables, those over this file. A variable is
# named after its setting: MURMURATE_HTTP_LISTEN is http.listen; separate
# list elements with commas. The secrets can be kept in files of their
# own, whose names go to MURMURATE_CLUSTER_SECRET_FILE,
# MURMURATE_CLUSTER_SECONDARY_SECRET_FILE,
# MURMURATE_CLUSTER_IDENTITY_KEY_FILE, MURMURATE_HTTP_AUTH_TOKENS_FILE,
# MURMURATE_HTTP_CHECK_TOKENS_FILE and MURMURATE_HTTP_JWT_SECRET_FILE.
#
# A duration has a unit (50ms). A size may end in k, M or G (10M).
# With --expand-env, values may contain ${VAR} and ${VAR:-default}.
#
# Policies, policies_dir, tokens, http.jwt, log.level, top and certificates change
# without a restart: on SIGHUP, or when a file has changed.

node:
  name: ""                  # unique in the cluster; keep it at a restart and no keys move; "" is HOSTNAME-GOSSIPPORT
  data_dir: ""              # where this node stores quotas and run-time overrides; "" stores nothing
  zone: ""                  # failure domain; a key's owner and standby are in different zones where possible
  shutdown_timeout: 10s     # the most that a shutdown takes after http.shutdown_delay, including the handoff

http:
  listen: 127.0.0.1:7380    # address of the HTTP API; ":7380" listens on all interfaces, and needs check_tokens
  admin_listen: ""          # separate address for the admin routes; "" uses listen; a non-loopback one needs auth_tokens
  headers: [ietf12, legacy] # any of ietf12 (RateLimit and RateLimit-Policy), ietf (the same without the parameters of revision 12),
                            # legacy (RateLimit-Limit, -Remaining and -Reset) and x (the same with X-, and Reset in Unix time); or none
  retry_after: seconds      # the form of Retry-After: seconds or date
  trusted_proxies: []       # addresses and CIDRs of reverse proxies, such as 10.0.0.0/8; only they may report
                            # a client's address. If empty, a proxy on the same host may; [none] trusts no proxy
  client_ip_header: x-forwarded-for   # or forwarded (RFC 7239), or any other header, such as cf-connecting-ip
  shutdown_delay: 0s        # keep serving this long after SIGTERM, while /readyz answers 503
  cors_origins: []          # origins whose scripts may read denials and rate limit headers, such as https://app.example.com
  ipv4_prefix: 32           # how many bits of a client's address make its key: 32 is one address,
  ipv6_prefix: 64           # 64 the smallest network that a customer is given
  # tokens:                 # each with a name, a role (check, read, support or admin) and a scope; all calls then need one
  #   - {name: shop, token_file: /run/secrets/shop, role: check, policies: [shop-*, "inline:shop-*"]}
  auth_tokens: []           # admin tokens, sent as "Authorization: Bearer TOKEN"; at least 16 bytes each
  check_tokens: []          # when set, every route except the health probes needs one of these or an admin token
  open: false               # true allows listeners beyond loopback although checks need no token; only for a trusted network
  inline_limits: true       # false: requests must use a policy and cannot define their own limit
  tls:
    cert: ""                # PEM files; with both, listen and admin_listen speak HTTPS
    key: ""
    client_ca: ""           # clients must then show a certificate signed by one of these
  jwt:                      # verifies the tokens of clients, for policies with jwt:CLAIM; see docs/reference/policies.md#identifying-clients
    secret: ""              # HMAC secret of at least 16 bytes
    public_key: ""          # PEM file of public keys or certificates: RSA, ECDSA or Ed25519
    jwks_file: ""           # file with a JSON Web Key Set
    jwks_url: ""            # https URL of a JSON Web Key Set, fetched in the background
    unverified: false       # true, instead of keys: trust tokens that a gateway has already verified
    issuer: ""              # if set, iss must equal it
    audience: []            # if set, aud must contain one of these; without aud, client_id must be one
    # issuers:              # further issuers, each with its own keys
    #   - {issuer: "https://partner.example.com/", jwks_url: "https://partner.example.com/keys"}
    leeway: 30s             # clock difference allowed for exp and nbf
    header: ""              # the header with the token; "" is "Authorization: Bearer TOKEN"
    cookie: ""              # or the cookie with the token

cluster:
  # With join and secret, remove gossip and peer: the node then listens on every interface and finds its own address.
  gossip: 127.0.0.1:7381    # where nodes find each other (TCP and UDP); an IP address, 0.0.0.0 is every one
  peer: 127.0.0.1:7382      # where nodes send each other checks (TCP)
  advertise: ""             # the IP address at which the others reach this node; "" is the address listened on, auto finds it
  join: []                  # gossip addresses of other nodes, or a DNS name (A, AAAA or SRV) for all of them, looked up periodically
  label: murmurate          # clusters with different labels never mix
  role: owner               # or client, which forwards checks and holds no counters
  secret: ""                # the same on every node; needed as soon as gossip or peer is not on loopback
  secondary_secret: ""      # also accepted from other nodes, while you rotate secret; requires identity_key
  identity_key: ""          # makes the fingerprints of keys; "" derives it from secret; pin it before changing the secret
  insecure: false           # true allows non-loopback addresses without a secret; only for a trusted network
  tls:
    cert: ""                # PEM files of your own for peer connections, all three; "" derives certificates from secret
    key: ""
    ca: ""
  deadline: 0s              # a hard bound on the wait for another node (1ms to 10s); 0s waits up to 800ms for a live one
  standby: true             # nodes replicate counters and take over from a failed node
  token_leases: true        # borrow tokens of hot buckets, and admit from them without a hop
  denied_cache: true        # this node and its clients cache denials for up to a second
  evict_after: 0s           # evict a node that most others cannot reach for this long; 0s evicts it after 5m
                            # any other value also makes the smaller side of a network split wait that long before it admits whole limits

redis:                      # for Redis clients, with the tokens and TLS of http; see docs/reference/redis.md
  listen: ""                # such as 127.0.0.1:6379; "" is off
  max_life: 0s              # of keys without an expiry; 0s keeps them while there is room
  single_owner_databases: [] # such as [1]; one node owns all their keys, so scripts can mix hash tags

grpc:                       # Envoy's rate limit service, with the tokens and TLS of http; see docs/reference/envoy.md
  listen: ""                # such as 127.0.0.1:8081; "" is off
  client_ca: ""             # gRPC clients must then show a certificate signed by one of these
  domains_dir: ""           # rule files of envoyproxy/ratelimit; relative to this file
  merge_domains: false      # true: several files may have the same domain
  hide_values: false        # true: values in rules stay out of metrics and logs
  max_connection_age: 24h   # then a client is asked to reconnect; 0s is never
  shadow_mode: false        # true: count, but allow every request
  quota_mode: false         # true: every rule has quota_mode
  all_or_nothing: false     # true: a denied request is not charged
  calendar_months: false    # true: a month is a calendar month in UTC, not 30 days
  dynamic_metadata: false   # true: return the request and its rules' metadata to Envoy
  health_requires_rules: false # true: not ready while no domain is loaded
  retry_after: false        # true: Envoy adds Retry-After to denials
  response_headers: false   # true: Envoy adds the next three headers
  limit_header: RateLimit-Limit
  remaining_header: RateLimit-Remaining
  reset_header: RateLimit-Reset
  xds:                      # rules from a management server, instead of domains_dir; see docs/reference/envoy.md#xds
    address: ""             # such as envoy-gateway:18001
    node_id: default
    node_metadata: ""       # KEY=VALUE,KEY=VALUE
    headers: ""             # NAME:VALUE,NAME:VALUE
    tls:                    # on if any of these is set
      enabled: false
      cert: ""
      key: ""
      ca: ""                # "" is the system's authorities
      server_name: ""       # "" is the host of address

limiter:
  max_keys:                 # most counters held at once; empty is 10M, or what fits the memory limit
  max_debt: 0s              # longest wait that a settlement causes in a bucket; 0s is 30 days or ten periods

log:
  level: info               # debug, info, warn or error
  format: text              # or json

tracing:                    # OpenTelemetry; see docs/reference/monitoring.md#tracing
  endpoint: ""              # OTLP/HTTP collector, such as http://collector:4318; "" is OTEL_EXPORTER_OTLP_ENDPOINT, or off
  sample_ratio: 1           # fraction of the requests without a traceparent that are traced

top:                        # the busiest and the most denied keys; see docs/reference/monitoring.md#top-keys
  enabled: true
  reveal_keys: false        # true: keep keys in memory, and show them beside their fingerprints

webhook:                    # receives an event when usage reaches a limit's notify_at
  url: ""                   # such as https://billing.example.com/hooks/limits; "" sends none
  secret: ""                # signs the events: echo "whsec_$(openssl rand -base64 32)"
  secondary_secret: ""      # adds a second signature while you rotate the secret
  include_keys: false       # true: an event has the key beside its fingerprint

policies_dir: ""            # one more policy per .yaml, .yml, .json or .toml file; relative to this file

# A policy selects requests and says what they are charged. A check that names
# a policy is charged by that one. Other requests are charged by every policy
# that selects them, and pass if all limits admit them; only then is any charged.
#
# Without policies there is one, called default: sliding_window, 100/min.
#
# rate is COUNT/PERIOD. A period is a duration (250ms, 20s, 5m, 24h, 7d) or one
# of s, second, min, minute, h, hour, d, day, week, month, quarter, year. count and
# period may also stand apart.
policies:
  # Allow bursts, stop floods, and give paying customers more.
  - name: api
    match:                            # all conditions must match
      path: /v1/**                    # * is one segment, ** any number, "{name}" one for path:NAME in key (in quotes)
      method: [GET, POST, PUT, DELETE]
    key: [header:X-Api-Key | ip]      # the first of these that a request has; several entries make one key. Left out: the
                                      # check's key. Also ip/24, cookie:NAME, query:NAME, path, path:NAME, method, host, attr:NAME,
                                      # jwt:CLAIM, body:FIELD, lower(SOURCE), trim(SOURCE) and global, one counter for all
    limits:
      - name: burst
        algorithm: token_bucket       # holds up to burst, refills at rate
        rate: 20/s
        burst: 40                     # default: the count, here 20
      - name: minute
        algorithm: sliding_window     # smooths the window boundaries; stores two numbers per key
        rate: 600/min
        count_from: attr:per_minute   # a request may bring its own count, instead of 600
        max_count: 60k                # required with count_from
        counter: per-minute           # the limit's former name: a renamed limit keeps its counts
      - name: monthly
        algorithm: quota              # a plan's long counter: denied with 403, and on disk unless durable says false
        rate: 1M/month                # windows named day and longer follow the calendar
        timezone: America/Sao_Paulo   # default: UTC
        anchor: 5                     # the day on which the month begins; default: 1
        durable: false                # true needs node.data_dir; default: true for quotas
        unit: requests                # or bytes, or tokens; shown in answers, and the name of a cost
    durable: false                    # the default for the limits above; default: true for quotas
    tiers:
      by: header:X-Plan               # or attr:NAME; let only your own gateway set it
      sets:
        - name: pro                   # other limits instead of those of the same name
          limits:
            - {name: burst, algorithm: token_bucket, rate: 200/s, burst: 400}
            - {name: minute, algorithm: sliding_window, rate: 6000/min}
        - {name: internal, unlimited: true}   # admitted without counting
    overrides:                        # of single keys; the whole key, or the value of the first of its sources
      - {key: partner-1, unlimited: true}
      - {key: leaked-key, blocked: true}
      - {cidr: 198.51.100.0/24, blocked: true}   # every client in a network
      - key_prefix: test-
        limits:
          - {name: burst, algorithm: token_bucket, rate: 5/s}
    exempt:                           # never charged; each has the conditions of match
      - {path: /v1/status}
      - {cidr: 10.0.0.0/8}
    cost:                             # what a request costs that does not say; or cost: 1
      default: 1
      by_method:
        - {method: POST, cost: 5}
      attr: units                     # the attribute that holds it, if there is one
      named:                          # separate costs for some limits; a check gives them as costs: {credits: 7}
        - name: credits               # limits with this name or unit take it
          limits: [monthly]           # and so do these
          attr: credits               # the attribute that holds it, if the check does not give it
          default: 1                  # may be 0
          max: 1000                   # a check that costs more is denied; default: none

  # Against password guessing: exact, and denies while the key's owner is unreachable.
  - name: login
    match: {host: [example.com, "*.example.com"], path: [/login, /oauth/token*], method: [POST]}
    key: [cookie:device | ip]
    limits:
      - {algorithm: sliding_log, rate: 5/15m}   # never more than 5 in any 15 minutes
    cooldown:                         # keep denying a key for this long; or cooldown: 30m; default: not at all
      for: 30m
      extend: true                    # each attempt restarts the cooldown; default: false
    on_unreachable: deny              # default: local, this node's share of the limit; share: of durable limits too; allow: pass uncounted
    on_cut: conserve                  # keep the total within the limit during a partition; default: available

  # Ten uploads at once for each user: POST /v1/acquire, /v1/renew, /v1/release.
  - name: uploads
    match: {path: /v1/uploads, method: [PUT]}
    key: [header:X-Api-Key]
    require_key: true                 # refuse requests without it; default: see docs/reference/policies.md#missing-keys
    limits:
      - {algorithm: concurrency, count: 10, ttl: 1m}   # default: 30s without a renewal

  # Calls to a slow backend, evenly spaced: an admitted caller is told how long to wait.
  - name: reports
    match:
      host: reports.example.com
      path_regex: ^/v1/reports/[0-9]+$   # RE2
      case_sensitive: true            # of paths; default: false
      cidr: [192.0.2.0/24]            # the client's address
      header: [{name: X-Report-Kind, value: full}, {name: Accept, regex: "csv|pdf"}]
      query: [{name: from}, {name: to, regex: "^20"}]   # without value or regex, any value matches
      attribute: [{name: region, value: eu}, {name: team, regex: "^sales-"}]
    key: [attr:user, query:account]
    limits:
      - algorithm: leaky_bucket
        rate: 2/s
        burst: 10                     # how many may wait; default: none
    deny_status: 503                  # the HTTP status of a denial; default: 429
    deny:                             # default: a problem document
      body: '{"error": "busy", "retry_in": {{retry_after}}}'
      content_type: application/json
      headers: [{name: X-Error, value: busy}]

  # A monthly budget in dollars. Checks and settlements give token counts, which are priced.
  - name: llm
    match: {path: /v1/chat, method: [POST]}
    key: [attr:team]
    durable: false                    # remove this once node.data_dir is set
    limits:
      - name: budget
        algorithm: quota
        rate: 249.50/month            # 249.50/lifetime never resets
        unit: usd                     # a currency code; any other word is a label
        notify_at: [80%, 100%]        # each causes one event for each key and period
        soft: false                   # true: never denies, and reports the excess
        anchor_from: attr:billing_day # the customer's own first day of the month
        starts_at: "09:00"            # local time; default: midnight
    prices:
      by: attr:model
      per: 1M                         # default: 1
      default: large                  # for other models; default: they are refused
      sets:
        - {name: small, costs: {input_tokens: $0.15, output_tokens: $0.60}}
        - {name: large, costs: {input_tokens: 2.50, output_tokens: 10}}
        - name: long-*                # * matches any text; an exact name wins
          costs: {input_tokens: $3, cached_input_tokens: $0.30, output_tokens: $15}
          above:                      # the prices of a whole call with a longer input
            - {input_tokens: 200k, costs: {input_tokens: $6, cached_input_tokens: $0.60, output_tokens: $22.50}}

  # A client that probes for secrets is banned from the whole site, for longer each time.
  - name: probes
    match: {path: /.env}
    key: [ip]
    limits:
      - {algorithm: sliding_log, rate: 2/h}
    cooldown:
      for: [1min, 10min, 1d]
      forget_after: 7d                # the list starts over after this quiet time; default: 1d
      covers: {path: /**}             # denied during a ban, but not counted

  # A dry run: counts and reports what it would deny, but denies nothing.
  - name: signup
    shadow: true
    match: {path: /signup}
    key: [global]
    limits:
      - algorithm: fixed_window
        count: 3000
        period: 24h
        align: first                  # the window begins with the first call; epoch: at multiples of the period; calendar

  # A billed plan. Set node.data_dir before you uncomment it.
  # - name: plan
  #   key: [attr:customer]
  #   protect: true                   # refuse edits and resets that would lose its durable counts
  #   start_over: plan-3f9a1c2e       # allow one edit that restarts a used quota; copy it from the refusal
  #   store_keys: true                # lists of usage show each key; default: only its fingerprint
  #   keep_usage: 400d                # the default with a soft or money limit; otherwise only the previous period
  #   webhook:                        # gets this policy's events in place of the top-level webhook, and inherits nothing from it
  #     url: https://shop.example.com/hooks/limits
  #     secret: whsec_ZXhhbXBsZS1vbmx5LWRvLW5vdC1kZXBsb3ktdGhpcw==
  #     secondary_secret: whsec_dGhlLXNlY3JldC1iZWZvcmUtYS1yb3RhdGlvbg==
  #     include_keys: true
  #   limits:
  #     - {name: allowance, algorithm: quota, rate: 100k/month, cycle_from: attr:billing_cycle_anchor, spill_to: credits}   # the periods of a Stripe subscription
  #     - {name: credits, algorithm: quota, rate: 0/lifetime, count_from: attr:credits_bought, max_count: 1M}   # used once the allowance is spent
