package envoy_test

import (
	"crypto/tls"
	"net/http"
	"strings"
	"testing"

	commonv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/common/ratelimit/v3"
	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/servertest"
)

// listenWith adds settings to those of the listener.
func listenWith(settings string) string { return strings.Replace(listen, "}", ", "+settings+"}", 1) }

func TestRetryAfterReloads(t *testing.T) {
	t.Parallel()
	s := withRules(t, listen).Start()
	conn := dial(t, s, nil)
	limit(t, conn)
	s.Write("murmurate.yaml", listenWith("retry_after: true"))
	s.MustReload()
	r, err := check(t.Context(), conn)
	if h := r.GetResponseHeadersToAdd(); err != nil || len(h) != 1 || h[0].GetKey() != "Retry-After" {
		t.Errorf("got %v, %v", r, err)
	}
}

func TestHideValues(t *testing.T) {
	t.Parallel()
	const rule = "  - {key: user, value: ann, rate_limit: {unit: year, requests_per_unit: 0}}\n"
	for config, label := range map[string]string{listen: "user_ann", listenWith("hide_values: true"): "user_(hidden)"} {
		s := servertest.New(t, config)
		s.Write("rules/edge.yaml", "domain: edge\ndescriptors:\n"+rule)
		limit(t, dial(t, s.Start(), nil))
		s.Expect("/metrics", `murmurate_denials_total{limit="`+label+`",policy="envoy:edge"} 1`)
		s.Expect("/v1/top?policy=envoy:edge", `"limit":"`+label+`"`)

		s.Write("rules/edge.yaml", "domain: edge\ndescriptors:\n"+rule+rule)
		if err := s.Reload(t.Context(), "test"); err == nil || !strings.Contains(err.Error(), "'edge."+label+"'") {
			t.Errorf("the reload: %v", err)
		}
	}
}

func TestAPIKeysInRulesAreHiddenByDefault(t *testing.T) {
	t.Parallel()
	s := servertest.New(t, listen)
	s.Write("rules/edge.yaml", "domain: edge\ndescriptors:\n  - {key: api_key, value: s3cret, rate_limit: {unit: year, requests_per_unit: 0}}\n")
	request := &rls.RateLimitRequest{Domain: "edge", Descriptors: []*commonv3.RateLimitDescriptor{
		{Entries: []*commonv3.RateLimitDescriptor_Entry{{Key: "api_key", Value: "s3cret"}}},
	}}
	testkit.Value(rls.NewRateLimitServiceClient(dial(t, s.Start(), nil)).ShouldRateLimit(t.Context(), request))
	for _, path := range []string{"/metrics", "/v1/top?policy=envoy:edge"} {
		s.Expect(path, "api_key_(hidden)")
	}
	for _, path := range []string{"/metrics", "/v1/top?policy=envoy:edge", "/ui/api/activity", "/v1/doctor"} {
		if page := s.Get(path); strings.Contains(page, "s3cret") {
			t.Errorf("%s shows the key: %s", path, page)
		}
	}
}

func TestClientCAForGRPCOnly(t *testing.T) {
	t.Parallel()
	s := withRules(t, "")
	own := s.NewCertificate("http.tls", "client_ca")
	httpCA := s.Options.Settings["http.tls.client_ca"].(string)
	delete(s.Options.Settings, "http.tls.client_ca")
	newProxy := func() (client *tls.Config, config string) {
		cert, key := testkit.SelfSigned(t)
		pair, err := tls.X509KeyPair(cert, key)
		if err != nil {
			t.Fatal(err)
		}
		return &tls.Config{RootCAs: own.RootCAs, Certificates: []tls.Certificate{pair}}, listenWith("client_ca: '" + s.Write("proxies.pem", string(cert)) + "'")
	}
	expect := func(who string, client *tls.Config, wantGRPC, wantHTTP bool) {
		t.Helper()
		if _, err := check(t.Context(), dial(t, s, client)); (err == nil) != wantGRPC || (err != nil && status.Code(err) != codes.Unavailable) {
			t.Errorf("%s over gRPC: %v", who, err)
		}
		probe := http.Client{Transport: &http.Transport{TLSClientConfig: client.Clone(), DisableKeepAlives: true}}
		response, err := probe.Get(s.URL() + "/livez")
		if err == nil {
			response.Body.Close()
		}
		if (err == nil) != wantHTTP {
			t.Errorf("%s over HTTP: %v", who, err)
		}
	}
	anonymous := &tls.Config{RootCAs: own.RootCAs}
	first, config := newProxy()
	s.Write("murmurate.yaml", config)
	s.Start()
	expect("a probe", anonymous, false, true)
	expect("a proxy", first, true, true)
	s.Expect("/metrics", `murmurate_certificate_expiry_timestamp_seconds{certificate="grpc_client_ca"}`)

	second, _ := newProxy()
	s.Write("murmurate.yaml", config+"http: {tls: {client_ca: '"+httpCA+"'}}")
	s.MustReload()
	expect("a proxy of the old authority", first, false, false)
	expect("a proxy of the new authority", second, true, false)
	expect("a client of the API", own, false, true)

	s.Write("murmurate.yaml", listen+"http: {tls: {client_ca: ''}}")
	if err := s.Reload(t.Context(), "test"); err == nil || !strings.Contains(err.Error(), "grpc.client_ca is no longer set") {
		t.Errorf("a reload without the setting: %v", err)
	}
	s.Write("murmurate.yaml", listenWith("client_ca: ''")+"http: {tls: {client_ca: ''}}")
	s.MustReload()
	expect("anyone", anonymous, true, true)
}
