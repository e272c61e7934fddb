package envoy_test

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"

	commonv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/common/ratelimit/v3"
	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	health "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/servertest"
	"github.com/murmurate/murmurate/server"
	_ "github.com/murmurate/murmurate/server/envoy"
)

func TestMain(m *testing.M) {
	testkit.RaiseParallelism() // closing a server waits for late connections
	os.Exit(testkit.RunChecked(m))
}

const listen = "grpc: {listen: '127.0.0.1:0', domains_dir: rules}\n"

func ruleFile(perYear int) string {
	return fmt.Sprintf("domain: edge\ndescriptors:\n  - {key: user, rate_limit: {unit: year, requests_per_unit: %d}}\n", perYear)
}

// withRules returns a server that allows each user one request.
func withRules(t *testing.T, config string) *servertest.Server {
	s := servertest.New(t, config)
	s.Write("rules/edge.yaml", ruleFile(1))
	return s
}

func dial(t *testing.T, s *servertest.Server, config *tls.Config) *grpc.ClientConn {
	t.Helper()
	security := insecure.NewCredentials()
	if config != nil {
		security = credentials.NewTLS(config)
	}
	conn, err := grpc.NewClient(s.GRPCAddr(), grpc.WithTransportCredentials(security))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return conn
}

func check(ctx context.Context, conn *grpc.ClientConn) (*rls.RateLimitResponse, error) {
	return rls.NewRateLimitServiceClient(conn).ShouldRateLimit(ctx, &rls.RateLimitRequest{
		Domain:      "edge",
		Descriptors: []*commonv3.RateLimitDescriptor{{Entries: []*commonv3.RateLimitDescriptor_Entry{{Key: "user", Value: "ann"}}}},
	})
}

// limit returns the limit in force.
func limit(t *testing.T, conn *grpc.ClientConn) uint32 {
	t.Helper()
	r, err := check(t.Context(), conn)
	if err != nil {
		t.Fatal(err)
	}
	return r.GetStatuses()[0].GetCurrentLimit().GetRequestsPerUnit()
}

func expectStatus(t *testing.T, url, token string, want int) {
	t.Helper()
	const body = `{"domain":"edge","descriptors":[{"entries":[{"key":"user","value":"bob"}]}]}`
	r, _ := http.NewRequestWithContext(t.Context(), http.MethodPost, url, strings.NewReader(body))
	r.Header.Set("Authorization", "Bearer "+token)
	r.Close = true
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	response.Body.Close()
	if response.StatusCode != want {
		t.Errorf("%s: status %d, want %d", url, response.StatusCode, want)
	}
}

func TestTokensReload(t *testing.T) {
	t.Parallel()
	const first, second = "the-first-check-token", "the-second-check-token"
	s := withRules(t, listen+"http: {admin_listen: '127.0.0.1:0', check_tokens: ["+first+"]}").Start()
	conn := dial(t, s, nil)
	expect := func(token string, want codes.Code) {
		t.Helper()
		if _, err := check(metadata.AppendToOutgoingContext(t.Context(), "authorization", "Bearer "+token), conn); status.Code(err) != want {
			t.Errorf("with token %q: got %v, want %v", token, err, want)
		}
	}
	expect("", codes.Unauthenticated)
	expect(first, codes.OK)
	expectStatus(t, s.URL()+"/healthcheck", "", http.StatusOK)
	expectStatus(t, s.URL()+"/json", "", http.StatusUnauthorized)
	expectStatus(t, s.URL()+"/json", first, http.StatusOK)
	expectStatus(t, s.URL()+"/v1/check", "", http.StatusUnauthorized)

	s.Write("murmurate.yaml", listen+"http: {check_tokens: ["+second+"]}")
	s.MustReload()
	expect(first, codes.Unauthenticated)
	expect(second, codes.OK)
	expectStatus(t, s.URL()+"/json", first, http.StatusUnauthorized)
	expectStatus(t, s.AdminURL()+"/json", servertest.AdminToken, http.StatusTooManyRequests)
}

func TestCertificatesReload(t *testing.T) {
	t.Parallel()
	s := withRules(t, listen)
	first := s.NewCertificate("http.tls", "client_ca")
	open := dial(t, s.Start(), first)
	limit(t, open)

	second := s.NewCertificate("http.tls", "client_ca")
	s.MustReload()
	limit(t, open)
	limit(t, dial(t, s, second))
	for name, config := range map[string]*tls.Config{
		"plain text":          nil,
		"no certificate":      {RootCAs: second.RootCAs},
		"the old certificate": {RootCAs: second.RootCAs, Certificates: first.Certificates},
	} {
		if _, err := check(t.Context(), dial(t, s, config)); status.Code(err) != codes.Unavailable {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestRulesAndSettingsReloadTogether(t *testing.T) {
	t.Parallel()
	s := withRules(t, listen).Start()
	conn := dial(t, s, nil)
	limit(t, conn)
	expect := func(code rls.RateLimitResponse_Code, amount uint32) {
		t.Helper()
		r, err := check(t.Context(), conn)
		if err != nil || r.GetOverallCode() != code || r.GetStatuses()[0].GetCurrentLimit().GetRequestsPerUnit() != amount {
			t.Errorf("got %v, %v, want %v with a limit of %d", r, err, code, amount)
		}
	}
	shadow := strings.Replace(listen, "}", ", shadow_mode: true}", 1)
	s.Write("rules/edge.yaml", strings.Replace(ruleFile(2), "year", "fortnight", 1))
	s.Write("murmurate.yaml", shadow)
	if err := s.Reload(t.Context(), "test"); err == nil || !strings.Contains(err.Error(), "edge.yaml:3: ") {
		t.Errorf("got %v", err)
	}
	s.Expect("/readyz?verbose", `"ready":true`, "edge.yaml:3: ")
	s.Expect("/metrics", "murmurate_config_last_reload_successful 0")
	expect(rls.RateLimitResponse_OVER_LIMIT, 1)

	s.Write("murmurate.yaml", shadow+"unknown: 1")
	s.Write("rules/edge.yaml", ruleFile(2))
	if err := s.Reload(t.Context(), "test"); err == nil {
		t.Error("an invalid configuration was loaded")
	}
	expect(rls.RateLimitResponse_OVER_LIMIT, 1)

	s.Write("murmurate.yaml", shadow)
	s.MustReload()
	expect(rls.RateLimitResponse_OK, 2)
	s.Expect("/metrics", "murmurate_config_last_reload_successful 1")
}

func TestRuleFilesAreWatchedWithoutAConfigurationFile(t *testing.T) {
	t.Parallel()
	s := servertest.New(t, "")
	s.Options.File = ""
	s.Options.Settings["grpc.listen"] = servertest.AnyPort
	s.Options.Settings["grpc.domains_dir"] = strings.TrimSuffix(s.Write("rules/edge.yaml", ruleFile(1)), "edge.yaml")
	conn := dial(t, s.Start(), nil)
	s.Write("rules/edge.yaml", ruleFile(7))
	testkit.Eventually(t, "the rules reload", func() bool { return limit(t, conn) == 7 })
}

func TestBadRuleFileStopsTheStart(t *testing.T) {
	t.Parallel()
	s := withRules(t, listen)
	s.Write("rules/bad\x1b.yaml", "domain: bad\ndescriptors: [{value: v}]\n")
	_, err := server.Start(t.Context(), s.Options)
	if faults, ok := errors.AsType[*config.Faults](err); !ok || faults.List[0].Line != 2 || !strings.Contains(err.Error(), `bad\x1b.yaml`) {
		t.Errorf("got %q", err)
	}
}

func TestMetricsAndTopKeys(t *testing.T) {
	t.Parallel()
	s := withRules(t, listen).Start()
	conn := dial(t, s, nil)
	limit(t, conn)
	limit(t, conn)
	s.MustReload() // the series outlast it
	s.Expect("/metrics", "murmurate_grpc_connections 1", "murmurate_envoy_domains 1", "murmurate_envoy_rules 1",
		`murmurate_decisions_total{policy="envoy:edge",result="allowed",source="owner"} 1`,
		`murmurate_denials_total{limit="user",policy="envoy:edge"} 1`, "murmurate_decision_duration_seconds_count 2")
	s.Expect("/v1/top?policy=envoy:edge", `"count":2`, `"limit":"user"`)
	s.ExpectDocumentedMetrics("(?:grpc|envoy)")
}

func TestHealthFailsFirstWhenDraining(t *testing.T) {
	t.Parallel()
	s := withRules(t, listen+"http: {shutdown_delay: 300ms}").Start()
	conn := dial(t, s, nil)
	serving := func() bool {
		r, err := health.NewHealthClient(conn).Check(t.Context(), &health.HealthCheckRequest{Service: "ratelimit"})
		return err == nil && r.GetStatus() == health.HealthCheckResponse_SERVING
	}
	testkit.Eventually(t, "the node is healthy", serving)
	go s.Drain()
	testkit.Eventually(t, "the node is not ready", func() bool { return !s.Readiness().Ready })
	if serving() {
		t.Error("a draining node is healthy")
	}
	expectStatus(t, s.URL()+"/healthcheck", "", http.StatusInternalServerError)
	if err := s.Drain(); err != nil {
		t.Fatal(err)
	}
	limit(t, conn)
	limit(t, dial(t, s, nil))
	if err := s.Close(); err != nil {
		t.Error(err)
	}
	if _, err := check(t.Context(), conn); status.Code(err) != codes.Unavailable {
		t.Errorf("after Close: %v", err)
	}
}
