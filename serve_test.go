package murmurate_test

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// startReady starts a node whose policy "api" allows each key one call a day.
func startReady(t *testing.T, o murmurate.Options) *murmurate.Node {
	t.Helper()
	node := startDaily(t, o)
	testkit.Eventually(t, "the node is ready", func() bool { return node.Readiness().Ready })
	return node
}

// startDaily starts a node that admits each key once a day.
func startDaily(t *testing.T, o murmurate.Options) *murmurate.Node {
	t.Helper()
	o.Policies = testkit.Value(policy.NewSet(policy.Policy{Name: "api", Limits: []limiter.Limit{limiter.PerDay(1)}}))
	node, err := murmurate.Start(t.Context(), o)
	testkit.Must(t, err)
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), testkit.Timeout)
		defer cancel()
		testkit.Must(t, node.Close(ctx))
	})
	return node
}

// checkKeys checks enough keys that every node owns some, and expects the same answer for all.
func checkKeys(t *testing.T, node *murmurate.Node, wantAllowed bool) {
	t.Helper()
	for key := range 30 {
		d, err := node.Allow(t.Context(), "api", fmt.Sprint(key))
		if err != nil || d.Allowed != wantAllowed {
			t.Errorf("key %d: allowed %v, want %v; error %v", key, d.Allowed, wantAllowed, err)
		}
	}
}

func wantClosed(t *testing.T, node *murmurate.Node) {
	t.Helper()
	_, err := node.Allow(t.Context(), "api", "key")
	if !errors.Is(err, murmurate.ErrClosed) {
		t.Errorf("a check after Serve returned %v, want ErrClosed", err)
	}
}

func TestServeFinishesRequestsAndKeepsCounters(t *testing.T) {
	t.Parallel()
	o := murmurate.Options{Gossip: "127.0.0.1:0", Peer: "127.0.0.1:0"}
	staying := startReady(t, o)
	o.Join = []string{staying.GossipAddr().String()}
	leaving := startReady(t, o)
	checkKeys(t, leaving, true)

	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	shuttingDown := make(chan struct{})
	srv := &http.Server{Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		stop()
		<-shuttingDown
		if leaving.Readiness().Ready {
			t.Error("the server was shut down before the node was drained")
		}
		checkKeys(t, leaving, false)
	})}
	srv.RegisterOnShutdown(func() { close(shuttingDown) })
	listener := testkit.Listen(t)
	served := make(chan error, 1)
	go func() { served <- leaving.Serve(ctx, srv, murmurate.ServeOptions{Listener: listener}) }()

	resp, err := http.Get("http://" + listener.Addr().String())
	testkit.Must(t, err)
	testkit.Must(t, resp.Body.Close(), <-served)
	wantClosed(t, leaving)
	checkKeys(t, staying, false)
}

func TestServeSavesCountersDespiteAnEndlessHTTPSRequest(t *testing.T) {
	t.Parallel()
	o := murmurate.Options{Alone: true, DataDir: t.TempDir()}
	node := startReady(t, o)
	checkKeys(t, node, true)

	trusted := httptest.NewTLSServer(nil) // for its certificate and client
	defer trusted.Close()
	srv := &http.Server{
		TLSConfig: &tls.Config{Certificates: trusted.TLS.Certificates},
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			http.NewResponseController(w).Flush()
			<-r.Context().Done()
		}),
	}
	ctx, stop := context.WithCancel(t.Context())
	options := murmurate.ServeOptions{Listener: testkit.Listen(t), ShutdownTimeout: time.Millisecond}
	served := make(chan error, 1)
	go func() { served <- node.Serve(ctx, srv, options) }()
	resp, err := trusted.Client().Get("https://" + options.Listener.Addr().String())
	stop()
	testkit.Must(t, err)
	defer resp.Body.Close()

	if _, err := io.ReadAll(resp.Body); err == nil {
		t.Error("the interrupted response looks complete")
	}
	if err := <-served; !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("Serve returned %v, want a timeout", err)
	}
	checkKeys(t, startReady(t, o), false)
}

func TestServeClosesTheNodeIfItCannotServe(t *testing.T) {
	t.Parallel()
	taken := testkit.Listen(t).Addr().String()
	for want, c := range map[string]struct {
		srv     *http.Server
		timeout time.Duration
	}{
		"listen tcp " + taken:  {srv: &http.Server{Addr: taken}},
		"needs an http.Server": {},
		"must not be negative": {srv: &http.Server{Addr: taken}, timeout: -1},
		"has no certificate":   {srv: &http.Server{Addr: taken, TLSConfig: new(tls.Config)}},
	} {
		node := startReady(t, murmurate.Options{Alone: true})
		err := node.Serve(t.Context(), c.srv, murmurate.ServeOptions{ShutdownTimeout: c.timeout})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
		wantClosed(t, node)
	}
}
