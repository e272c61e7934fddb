package httploop

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
)

// bothPaths are a request for the fast path and one for net/http.
var bothPaths = []string{get, line("GET /livez HTTP/1.1")}

func readResponse(t *testing.T, c io.Reader) *http.Response {
	t.Helper()
	response, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil {
		t.Fatal(err)
	}
	io.Copy(io.Discard, response.Body)
	response.Body.Close()
	return response
}

// waitASecond answers after a second, and reports how the wait ended.
func waitASecond(ended chan<- error) http.Handler {
	return http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), time.Second)
		defer cancel()
		<-ctx.Done()
		ended <- ctx.Err()
	})
}

func TestDisconnectCancelsAWaitingHandler(t *testing.T) {
	t.Parallel()
	for _, request := range bothPaths {
		synctest.Test(t, func(t *testing.T) {
			ended := make(chan error, 1)
			c := start(t, waitASecond(ended)).send(request)
			// The watch must not take the next request, nor disturb the connection.
			time.Sleep(time.Second / 2)
			io.WriteString(c, request)
			responses := bufio.NewReader(c)
			for range 2 {
				if err := <-ended; !errors.Is(err, context.DeadlineExceeded) {
					t.Errorf("%q with a connected client: %v", request, err)
				}
				readResponse(t, responses)
			}
			io.WriteString(c, request)
			c.Close()
			if err := <-ended; !errors.Is(err, context.Canceled) {
				t.Errorf("%q after a disconnect: %v", request, err)
			}
		})
	}
}

func TestShutdownFinishesRequestsAndClosesIdleConnections(t *testing.T) {
	t.Parallel()
	for _, request := range bothPaths {
		synctest.Test(t, func(t *testing.T) {
			s := start(t, waitASecond(make(chan error, 2)))
			idle := s.send(request)
			readResponse(t, idle)
			busy := s.send(request)
			began := time.Now()
			done := make(chan error)
			go func() { done <- s.server.Shutdown(t.Context()) }()
			if _, err := io.ReadAll(idle); err != nil || time.Since(began) != 0 {
				t.Errorf("%q: the idle connection ended after %v with %v", request, time.Since(began), err)
			}
			if err := <-done; err != nil || time.Since(began) < time.Second {
				t.Errorf("%q: Shutdown returned %v after %v", request, err, time.Since(began))
			}
			if response := readResponse(t, busy); response.StatusCode != http.StatusOK || !response.Close {
				t.Errorf("%q: got %+v", request, response)
			}
		})
	}
}

func TestCloseCutsRequestsOff(t *testing.T) {
	t.Parallel()
	for _, request := range bothPaths {
		synctest.Test(t, func(t *testing.T) {
			ended := make(chan error, 1)
			s := start(t, waitASecond(ended))
			c := s.send(request)
			ctx, cancel := context.WithTimeout(t.Context(), time.Second/10)
			defer cancel()
			if err := s.server.Shutdown(ctx); !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("%q: Shutdown returned %v", request, err)
			}
			s.server.Close()
			answer, _ := io.ReadAll(c)
			if err := <-ended; len(answer) > 0 || !errors.Is(err, context.Canceled) {
				t.Errorf("%q: got %q, and the handler saw %v", request, answer, err)
			}
		})
	}
}

func TestBusyConnectionOutlivesTheTimeouts(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := start(t, http.HandlerFunc(echo)).send("")
		for _, pause := range []time.Duration{0, time.Second / 4, 115 * time.Second, 30 * time.Second, 115 * time.Second, 0} {
			time.Sleep(pause)
			io.WriteString(c, get)
			readResponse(t, c)
		}
	})
}

func TestClientThatDoesNotReadIsDropped(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := start(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Write(make([]byte, maxUnsent)) }))
		c := s.send("")
		began := time.Now()
		for err := error(nil); err == nil; {
			_, err = io.WriteString(c, strings.Repeat(get, 100))
		}
		if took := time.Since(began); took != s.server.opts.HTTP.WriteTimeout {
			t.Errorf("dropped after %v", took)
		}
	})
}

func TestPanicIsLogged(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := start(t, http.HandlerFunc(echo))
		s.send(line("GET /gateway?panic HTTP/1.1"))
		readResponse(t, s.send(get))
		if log := s.log.String(); !strings.Contains(log, "panic serving") || !strings.Contains(log, "in the handler") {
			t.Errorf("log: %s", log)
		}
	})
}

func TestHandlersMayKeepStrings(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var kept []string
		s := start(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			kept = append(kept, r.URL.Path, r.Header.Get("X-Key"))
		}))
		s.converse([]string{post("/gateway/a", "", "X-Key: 1"), post("/gateway/b", "", "X-Key: 2")}, false)
		if got := strings.Join(kept, " "); got != "/gateway/a 1 /gateway/b 2" || s.paths != "FF" {
			t.Errorf("kept %q on paths %q", got, s.paths)
		}
	})
}

func TestPipelinedResponsesAreSentTogether(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := start(t, waitASecond(make(chan error, 3))).send(get + get + get)
		first := make([]byte, 4096)
		n, _ := c.Read(first)
		if got := strings.Count(string(first[:n]), "200 OK"); got != 3 {
			t.Errorf("the first write has %d responses", got)
		}
	})
}

func TestTLS(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cert, key := testkit.SelfSigned(t)
		pair, err := tls.X509KeyPair(cert, key)
		if err != nil {
			t.Fatal(err)
		}
		pairs := []tls.Certificate{pair}
		roots := x509.NewCertPool()
		roots.AddCert(pair.Leaf)
		s := startTLS(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			fmt.Fprintln(w, r.Proto, len(r.TLS.VerifiedChains), r.RemoteAddr)
		}), &tls.Config{Certificates: pairs, ClientCAs: roots, ClientAuth: tls.RequireAndVerifyClientCert, NextProtos: []string{"h2", "http/1.1"}})

		for _, proto := range []string{"HTTP/1.1", "HTTP/2.0"} {
			client := &http.Client{Transport: &http.Transport{
				DialContext: s.dialContext, ForceAttemptHTTP2: proto == "HTTP/2.0",
				TLSClientConfig: &tls.Config{RootCAs: roots, Certificates: pairs},
			}}
			answers := make(map[string]bool)
			for _, path := range []string{"/v1/check", "/livez", "/v1/check"} {
				response, err := client.Get("https://127.0.0.1" + path)
				if err != nil {
					t.Fatal(err)
				}
				body, _ := io.ReadAll(response.Body)
				response.Body.Close()
				synctest.Wait()
				answers[string(body)] = true
				if !strings.HasPrefix(string(body), proto+" 1 ") || len(answers) > 1 {
					t.Errorf("%s: want one verified connection of %s, got %v", path, proto, answers)
				}
			}
		}
		if s.paths != "FSFSSS" {
			t.Errorf("paths %q", s.paths)
		}
		if got, _ := s.converse([]string{get}, true); !strings.Contains(got, "HTTP request to an HTTPS server") {
			t.Errorf("plain HTTP got %q", got)
		}
		if _, closed := s.converse(nil, true); closed != s.server.opts.HTTP.ReadHeaderTimeout {
			t.Errorf("a stalled handshake ended after %v", closed)
		}
		if err := s.server.Shutdown(t.Context()); err != nil {
			t.Error(err)
		}
	})
}
