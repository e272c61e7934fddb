package replay

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/cli/accesslog"
)

const limit = `limits: [{algorithm: token_bucket, rate: 5/min}]`

// wantWarning requires exactly one warning with the given text, or none if that is empty.
func wantWarning(t *testing.T, r *Report, text string) {
	t.Helper()
	if all := fmt.Sprint(r.Warnings); len(r.Warnings) != min(len(text), 1) || !strings.Contains(all, text) {
		t.Errorf("got %s, want %q", all, text)
	}
}

func TestWarnsOfWhatTheLogLacks(t *testing.T) {
	t.Parallel()
	full := get(0, 1, "/a?q=1", "X-Key", "k", "Cookie", "id=1")
	full.Host = "example.com"
	full.Duration = time.Second
	full.Attrs = []accesslog.Field{{Name: "n", Value: "1"}, {Name: "jwt.sub", Value: "ana"}, {Name: "body.user", Value: "ana"}}
	for _, c := range []struct{ settings, field string }{
		{limit, "ip"},
		{`key: [ip/24], ` + limit, "ip"},
		{`key: [global], exempt: [{cidr: 10.0.0.0/8}], ` + limit, "ip"},
		{`key: [lower(header:x-key)], ` + limit, "header:X-Key"},
		{`key: [global], exempt: [{header_regex: [{name: x-key, regex: z}]}], ` + limit, "header:X-Key"},
		{`key: [cookie:id], ` + limit, "header:Cookie"},
		{`key: [query:q], ` + limit, "path"},
		{`key: [path], ` + limit, "path"},
		{`key: [host], ` + limit, "host"},
		{`key: [global], cost: {by_method: [{method: POST, cost: 2}]}, ` + limit, "method"},
		{`key: [global], cost: {attr: "n"}, ` + limit, "attr:n"},
		{`key: [global], tiers: {by: "attr:n", sets: [{name: a, ` + limit + `}]}, ` + limit, "attr:n"},
		{`key: [global], limits: [{algorithm: token_bucket, rate: 5/min, count_from: "jwt:sub", max_count: 9}]`, "attr:jwt.sub"},
		{`key: [body:user], ` + limit, "attr:body.user"},
		{`key: [global], limits: [{algorithm: concurrency, count: 1}]`, "duration"},
	} {
		t.Run(c.field, func(t *testing.T) {
			policies := "policies: [{name: p, " + c.settings + "}]"
			bare := accesslog.Record{Time: noon}
			r := run(t, []accesslog.Record{bare}, policies)
			wantWarning(t, r, "policy p: no request in the log has")
			wantWarning(t, r, "--field "+c.field+"=FIELD")
			wantWarning(t, run(t, []accesslog.Record{full}, policies), "")
		})
	}
}

func TestMappedClaimsAndBodyFieldsMakeKeys(t *testing.T) {
	t.Parallel()
	record := get(0, 1, "/")
	record.Attrs = []accesslog.Field{{Name: "jwt.sub", Value: "ana"}, {Name: "body.to", Value: "bo"}}
	r := run(t, []accesslog.Record{record, record}, `policies: [{name: p, key: [jwt:sub, body:to], limits: [{algorithm: sliding_log, rate: 1/min}]}]`)
	equal(t, "key", r.Top[0].Key, "jwt:sub=ana&body:to=bo")
}

func TestOtherWarnings(t *testing.T) {
	t.Parallel()
	proxy := netip.MustParseAddr("10.0.0.1")
	forwarded := func(i int, r *accesslog.Record) {
		r.Addr = proxy
		r.Headers = []accesslog.Field{{Name: "X-Forwarded-For", Value: fmt.Sprint("198.51.100.", i)}}
	}
	for _, c := range []struct {
		name, config string
		change       func(i int, r *accesslog.Record)
		want         string
	}{
		{name: "no match", config: `policies: [{name: p, match: {path: /x}, ` + limit + `}]`, want: "policy p matched no request"},
		{name: "tokens", config: `policies: [{name: p, limits: [{algorithm: token_bucket, rate: 5/min, unit: tokens}]}]`, want: "set cost.attr to NAME"},
		{name: "named cost", config: `policies: [{name: p, cost: {named: [{name: x, limits: [p]}]}, ` + limit + `}]`, want: "set cost.named[0].attr to NAME"},
		{
			name: "invalid", config: `policies: [{name: p, cost: {attr: size}, ` + limit + `}]`,
			change: func(i int, r *accesslog.Record) {
				r.Attrs = []accesslog.Field{{Name: "size", Value: fmt.Sprint(i % 2)}}
			},
			want: "policy p: a node would refuse 50 requests as invalid",
		},
		{name: "untrusted proxy", config: "{}", change: forwarded, want: "such as 10.0.0.1 although X-Forwarded-For names another client"},
		{name: "trusted proxy", config: "http: {trusted_proxies: [10.0.0.1]}", change: forwarded},
		{name: "other header", config: "http: {trusted_proxies: [10.0.0.1], client_ip_header: x-real-ip}", change: forwarded, want: "check http.client_ip_header"},
		{name: "addresses unused", config: `policies: [{name: p, key: [path], ` + limit + `}]`, change: forwarded},
		{
			name: "some without path", config: `policies: [{name: p, match: {path: /**}, ` + limit + `}]`, want: "50.0% of requests have no readable path",
			change: func(i int, r *accesslog.Record) { r.Target = []string{"", "/a"}[i%2] },
		},
		{name: "header not logged", config: "{}", change: func(_ int, r *accesslog.Record) { r.Addr = proxy }, want: "nearly all requests come from 10.0.0.1"},
		{
			name: "some without address", config: "{}", want: "no client address for 1 request;",
			change: func(i int, r *accesslog.Record) {
				if i == 7 {
					r.Addr = netip.Addr{}
				}
			},
		},
		{name: "full node", config: "limiter: {max_keys: 99}", want: "more than limiter.max_keys (99)"},
		{name: "expired counters", config: "limiter: {max_keys: 5}", change: func(i int, r *accesslog.Record) { r.Time = at(i * hour) }},
	} {
		t.Run(c.name, func(t *testing.T) {
			records := make([]accesslog.Record, 100)
			for i := range records {
				records[i] = get(0, byte(i), "/")
				if c.change != nil {
					c.change(i, &records[i])
				}
			}
			r := run(t, records, c.config)
			wantWarning(t, r, c.want)
			equal(t, "admitted and denied", r.Admitted+r.Denied, 100)
		})
	}
}
