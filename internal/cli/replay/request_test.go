package replay

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http/httptest"
	"net/netip"
	"testing"

	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/cli/accesslog"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/server"
)

// describe returns all that policies can read of a.
func describe(a policy.Attributes, defaultKey string) string {
	text := fmt.Sprintf("%q %q %q %v %q %q %q", a.Method(), a.Host(), a.Path(), a.Addr(), a.IPKey(), defaultKey, a.(interface{ RawQuery() string }).RawQuery())
	for _, name := range []string{"a", "b", "X-Api-Key", "Cookie"} {
		text += fmt.Sprintf("\n%s: %q %q, %q %q, %q %q", name, a.Header(name), a.Repeats(policy.KeyHeader, name),
			a.Cookie(name), a.Repeats(policy.KeyCookie, name), a.Query(name), a.Repeats(policy.KeyQuery, name))
	}
	return text
}

// recorder is a node that describes what the gateway asks it.
type recorder struct {
	httpapi.Node
	seen string
}

func (n *recorder) Check(_ context.Context, r policy.Request) (d policy.Decision, _ error) {
	n.seen = describe(r.Attributes, r.DefaultKey)
	d.Allowed = true
	return d, nil
}

func TestMatchesGateway(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	pick := func(from ...string) string { return from[random.IntN(len(from))] }
	for _, c := range []config.HTTP{
		config.Default().HTTP,
		{TrustedProxies: []string{"none"}, IPv4Prefix: 24, IPv6Prefix: 48},
		{TrustedProxies: []string{"10.0.0.0/8", "fd00::/8"}, ClientIPHeader: "x-forwarded-for"},
		{TrustedProxies: []string{"10.0.0.0/8"}, ClientIPHeader: "forwarded", IPv6Prefix: 128},
	} {
		client, err := server.ClientAddress(&c)
		if err != nil {
			t.Fatal(err)
		}
		node := new(recorder)
		gateway := httpapi.New(httpapi.Options{Node: node, Client: client}).Handler()
		request, err := NewRequest(&c)
		if err != nil {
			t.Fatal(err)
		}
		for range 300 {
			record := accesslog.Record{Method: pick("GET", "post"), Target: pick("/", "/a/../%zz", "http://u@example.org/x", "*") +
				pick("", "?a=1&b=x+y&a=%32", "?a=%zz&b=1;c&%62=2&a", "?a=1#b=2", "#?a=1")}
			if record.Target[0] != 'h' {
				record.Host = pick("", "Example.com:80")
			}
			record.Addr, _ = netip.ParseAddr(pick("", "10.0.0.1", "::ffff:10.0.0.1", "192.0.2.7", "fd00::1", "2001:db8:1:2:3::4"))
			for range random.IntN(5) {
				name := pick("X-Forwarded-For", "Forwarded", "Cookie", "X-Api-Key")
				record.Headers = append(record.Headers, accesslog.Field{Name: name,
					Value: pick("", "198.51.100.1, 10.0.0.2", "10.0.0.3", "for=203.0.113.9", "2001:db8::9", `a=1; b="2"; a=3`, `a=\; b`)})
			}
			asked := httptest.NewRequest(record.Method, "/gateway", nil)
			asked.Host = record.Host
			asked.RemoteAddr = ""
			asked.Header.Set("X-Forwarded-Uri", record.Target)
			if record.Target[0] == 'h' {
				asked.Host = "example.org" // a server takes the host from an absolute target
			}
			for _, h := range record.Headers {
				asked.Header.Add(h.Name, h.Value)
			}
			asked.Header.Add("X-Forwarded-For", record.Addr.String()) // the log is the gateway's own
			gateway.ServeHTTP(httptest.NewRecorder(), asked)
			request.Set(&record)
			if got := describe(request, request.DefaultKey()); got != node.seen {
				t.Fatalf("%+v\ngot %s\nthe gateway has %s", record, got, node.seen)
			}
		}
	}
}
