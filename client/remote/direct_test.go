package remote

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"sync/atomic"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
)

func poolOf(t *testing.T, address string, config *tls.Config) *Pool {
	unsendable := func() *Request { return &Request{Method: "not a method"} } // so that servers see only the test's requests
	p := New(Options{
		URLs: []*url.URL{testkit.Value(url.Parse(address))}, TLS: config, Timeout: time.Minute, Probe: unsendable, Logger: slog.New(slog.DiscardHandler),
	})
	t.Cleanup(p.Close)
	return p
}

// begin sends r as a lone caller that stays for so long, and reports whether it got the response itself.
func begin(p *Pool, r *Request, stay time.Duration) (_ *Response, byItself bool, _ error) {
	response, rest := p.Begin(r, time.Now().Add(stay))
	if rest == nil {
		return response, true, nil
	}
	response, err := rest()
	return response, false, err
}

func TestLoneCallerReadsItsResponseAndAvoidsClosedConnections(t *testing.T) {
	testkit.SkipOnWindows(t, "direct connections")
	t.Parallel()
	for _, start := range []func(http.Handler) *httptest.Server{httptest.NewServer, httptest.NewTLSServer} {
		server := start(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			user, password, _ := r.BasicAuth()
			io.WriteString(w, user+":"+password+" "+string(testkit.Value(io.ReadAll(r.Body))))
		}))
		defer server.Close()
		var config *tls.Config
		if server.TLS != nil {
			config = &tls.Config{RootCAs: x509.NewCertPool()}
			config.RootCAs.AddCert(server.Certificate())
		}
		address := testkit.Value(url.Parse(server.URL))
		address.User = url.UserPassword("ann", "secret")
		p := poolOf(t, address.String(), config)

		// The first request of each round must connect, which a caller leaves to another goroutine.
		for range 3 {
			for _, hasConnection := range []bool{false, true, true} {
				response, byItself, err := begin(p, post(), time.Minute)
				if err != nil || string(response.Body) != "ann:secret x" || byItself != hasConnection {
					t.Fatalf("%s: %+v, %v; read by the caller: %v", server.URL, response, err, byItself)
				}
			}
			server.CloseClientConnections()
			testkit.Eventually(t, "the close to arrive", func() bool { return isReadable(p.endpoints[0].direct.idle[0].tcp.Conn) })
		}
	}
}

func TestRequestTakesAConnectionThatBecomesFreeWhileItsOwnOpens(t *testing.T) {
	t.Parallel()
	next := make(chan struct{})
	address, requests := scriptedServer(t, []string{"", "HTTP/1.1 204 No Content\r\n\r\n"}, next)
	var dials atomic.Int32
	p := New(Options{
		URLs: []*url.URL{testkit.Value(url.Parse(address))}, Timeout: time.Minute, Probe: post, Logger: slog.New(slog.DiscardHandler),
		Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
			if dials.Add(1) == 1 {
				return new(net.Dialer).DialContext(ctx, network, address)
			}
			close(next) // the first connection now gets its response
			select {
			case <-ctx.Done():
			case <-t.Context().Done():
			}
			return nil, errors.New("too slow")
		},
	})
	defer p.Close()
	testkit.Value(p.Do(t.Context(), post()))
	go p.Do(t.Context(), post())
	testkit.Eventually(t, "the connection to be busy", func() bool { return requests.Load() == 2 })

	if response, err := p.Do(t.Context(), post()); err != nil || string(response.Body) != "usual" || dials.Load() != 2 {
		t.Errorf("%+v, %v, after %d dials", response, err, dials.Load())
	}
}

// scriptedServer answers the first request of a connection at once, and the second in the given parts. It waits
// for next before each later part, and closes the connection at the part "close".
func scriptedServer(t *testing.T, parts []string, next <-chan struct{}) (address string, requests *atomic.Int32) {
	listener := testkit.Listen(t)
	t.Cleanup(func() { listener.Close() })
	requests = new(atomic.Int32)
	serve := func(conn net.Conn) {
		defer conn.Close()
		in := bufio.NewReader(conn)
		for {
			r, err := http.ReadRequest(in)
			if err != nil {
				return
			}
			io.Copy(io.Discard, r.Body)
			if requests.Add(1) != 2 {
				io.WriteString(conn, "HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nusual")
				continue
			}
			for i, part := range parts {
				if i > 0 {
					<-next
				}
				if part == "close" {
					return
				}
				io.WriteString(conn, part)
			}
		}
	}
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			go serve(conn)
		}
	}()
	return "http://" + listener.Addr().String(), requests
}

func TestAnotherGoroutineReadsWhatTheCallerCouldNot(t *testing.T) {
	t.Parallel()
	const head = "HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\n"
	for name, parts := range map[string][]string{
		"late":             {"", head + "whole"},
		"a divided head":   {head[:20], head[20:] + "whole"},
		"a divided body":   {head + "who", "le"},
		"chunks":           {"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nwho\r\n", "2\r\nle\r\n0\r\n\r\n"},
		"early hints":      {"HTTP/1.1 103 Early Hints\r\n\r\n", head + "whole"},
		"no length":        {"HTTP/1.1 200 OK\r\n\r\nwho", "le", "close"},
		"unasked-for data": {"", head + "whole" + head + "extra"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			next := make(chan struct{})
			address, requests := scriptedServer(t, parts, next)
			p := poolOf(t, address, nil)
			testkit.Value(p.Do(t.Context(), post()))

			response, rest := p.Begin(post(), time.Now().Add(50*time.Millisecond))
			close(next)
			if rest == nil {
				t.Fatalf("the caller has taken %q for the response", response.Body)
			}
			if got := string(testkit.Value(rest()).Body); got != "whole" {
				t.Errorf("the response is %q", got)
			}
			following, _, err := begin(p, post(), time.Minute)
			if err != nil || string(following.Body) != "usual" || requests.Load() != 3 {
				t.Errorf("the next call got %+v, %v, as request %d", following, err, requests.Load())
			}
		})
	}
}

func TestLoneRequestThatWasReadIsNotRepeated(t *testing.T) {
	t.Parallel()
	address, requests := scriptedServer(t, []string{"close"}, nil)
	p := poolOf(t, address, nil)
	testkit.Value(p.Do(t.Context(), post()))

	_, _, err := begin(p, post(), time.Minute)
	if failure, ok := errors.AsType[*Error](err); !ok || !failure.Uncertain || requests.Load() != 2 {
		t.Errorf("%#v after %d requests", err, requests.Load())
	}
}

// net/http reads the environment once, so the client runs in a process of its own.
func TestRequestsGoThroughTheProxyOfTheEnvironment(t *testing.T) {
	t.Parallel()
	const node = "node.invalid:7380"
	if os.Getenv("TEST_BEHIND_PROXY") != "" {
		p := poolOf(t, "http://"+node, nil)
		for range 2 {
			if response, _, err := begin(p, post(), time.Minute); err != nil || string(response.Body) != node {
				t.Errorf("%+v, %v", response, err)
			}
		}
		return
	}

	var requests atomic.Int32
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		io.WriteString(w, r.URL.Host)
	}))
	defer proxy.Close()
	child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
	child.Env = append(os.Environ(), "TEST_BEHIND_PROXY=1", "HTTP_PROXY="+proxy.URL, "http_proxy="+proxy.URL, "NO_PROXY=", "no_proxy=")
	if out, err := child.CombinedOutput(); err != nil || requests.Load() != 2 {
		t.Errorf("the proxy got %d requests: %v\n%s", requests.Load(), err, out)
	}
}
