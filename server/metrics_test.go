package server

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
)

// sample returns the value of a series, or -1 if a scrape does not have it.
func sample(t *testing.T, s *Server, series string) float64 {
	t.Helper()
	_, rest, found := strings.Cut(serve(s.metrics.Handler(), http.MethodGet, "/metrics").Body.String(), "\nmurmurate_"+series+" ")
	if !found {
		return -1
	}
	text, _, _ := strings.Cut(rest, "\n")
	value, err := strconv.ParseFloat(text, 64)
	if err != nil {
		t.Fatal(err)
	}
	return value
}

func TestCertificateExpiryFollowsReloads(t *testing.T) {
	t.Parallel()
	files := map[string]*pems{"http": newPEMs(t, 1), "http_client_ca": newPEMs(t, 2), "peer": newPEMs(t, 3), "peer_ca": newPEMs(t, 4)}
	f, _, _ := followed(t, fmt.Sprintf("%shttp: {tls: {%s, client_ca: %s}}\ncluster: {tls: {%s, ca: %s}}\n",
		onePolicy, files["http"].settings(), files["http_client_ca"].cert, files["peer"].settings(), files["peer_ca"].cert))
	lifetime := time.Hour
	for range 2 {
		for label, p := range files {
			series := `certificate_expiry_timestamp_seconds{certificate="` + label + `"}`
			if got, want := sample(t, f.Server, series), p.own.Leaf.NotAfter.Unix(); got != float64(want) {
				t.Errorf("%s expires at %v, want %d", label, got, want)
			}
			lifetime += time.Hour
			p.issue(5, lifetime)
		}
		if err := f.reload("test"); err != nil {
			t.Fatal(err)
		}
	}
}

func TestJWKSFailuresAreCounted(t *testing.T) {
	t.Parallel()
	var repaired atomic.Bool
	issuer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if !repaired.Load() {
			w.WriteHeader(http.StatusBadGateway)
		}
		fmt.Fprint(w, `{"keys":[{"kty":"OKP","crv":"Ed25519","x":"O2onvM62pC1io6jQKm8Nc2UyFXcd4kOmOsBIoYtZ2ik"}]}`)
	}))
	defer issuer.Close()
	const ok, failed = `jwks_fetches_total{result="ok"}`, `jwks_fetches_total{result="failed"}`
	f, _, put := followed(t, "http: {jwt: {jwks_url: '"+issuer.URL+"'}}\n"+bySubject)
	s := f.Server
	testkit.Eventually(t, "a fetch fails", func() bool { return sample(t, s, "jwks_failing") == 1 })
	repaired.Store(true)
	testkit.Eventually(t, "a fetch succeeds", func() bool { return sample(t, s, "jwks_failing") == 0 })

	put("http: {jwt: {jwks_url: '" + issuer.URL + "/moved'}}\n" + bySubject)
	if err := f.reload("test"); err != nil {
		t.Fatal(err)
	}
	testkit.Eventually(t, "the fetches of both URLs are counted", func() bool { return sample(t, s, ok) == 2 && sample(t, s, failed) >= 1 })
}

func TestReloadsDropTheSeriesOfOldPolicies(t *testing.T) {
	t.Parallel()
	config := func(prefix string) string {
		text := "policies:\n"
		for i := range 100 {
			text += fmt.Sprintf("  - {name: %s%d, limits: [{algorithm: token_bucket, rate: 5/s}]}\n", prefix, i)
		}
		return text
	}
	f, _, put := followed(t, config("a"))
	for _, prefix := range []string{"b", "c"} {
		put(config(prefix))
		if err := f.reload("test"); err != nil {
			t.Fatal(err)
		}
	}
	for name, want := range map[string]float64{"a7": -1, "b7": 0, "c7": 0} {
		if got := sample(t, f.Server, `decisions_total{policy="`+name+`",result="denied",source="share"}`); got != want {
			t.Errorf("%s: %v, want %v", name, got, want)
		}
	}
}

func TestReadyMetricFallsWithTheShutdownDelay(t *testing.T) {
	t.Parallel()
	s := startTestServer(t, "  shutdown_delay: 1s")
	testkit.Eventually(t, "the node is ready", func() bool { return sample(t, s, "ready") == 1 })
	go s.Close()
	<-s.stopping
	testkit.Eventually(t, "the server is not ready", func() bool { return !s.Readiness().Ready })
	if got := sample(t, s, "ready"); got != 0 {
		t.Errorf("ready is %v", got)
	}
}
