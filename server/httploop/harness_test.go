package httploop

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/budget"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/memnet"
)

const get = "GET /v1/check HTTP/1.1\r\nHost: h\r\n\r\n"

// post returns a request with a body and further header lines.
func post(target, body string, headers ...string) string {
	return "POST " + target + " HTTP/1.1\r\nHost: h\r\n" + strings.Join(append(headers, ""), "\r\n") +
		"Content-Length: " + strconv.Itoa(len(body)) + "\r\n\r\n" + body
}

// site is a server on a network in memory. It must be used in a synctest bubble.
type site struct {
	t        *testing.T
	listener net.Listener
	client   *memnet.Host
	server   *Server

	mu    sync.Mutex
	paths string // for each call of the handler: F for the fast path, S for net/http
	log   testkit.Log
}

func newSite(t *testing.T) *site {
	network := memnet.New(1)
	listener, err := network.Host(netip.MustParseAddr("10.0.0.1")).Listen(80)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { time.Sleep(time.Minute) }) // net/http lingers on some connections
	return &site{t: t, listener: listener, client: network.Host(netip.MustParseAddr("10.0.0.2"))}
}

// newHTTP configures net/http as the daemon does.
func newHTTP(h http.Handler, log *slog.Logger) *http.Server {
	server := httpapi.NewServer(nil, log)
	server.Handler = h
	return server
}

// startReference serves h with net/http alone.
func startReference(t *testing.T, h http.Handler) *site {
	s := newSite(t)
	server := newHTTP(h, slog.New(slog.DiscardHandler))
	go server.Serve(s.listener)
	t.Cleanup(func() { server.Close() })
	return s
}

func start(t *testing.T, h http.Handler) *site { return startTLS(t, h, nil) }

func startTLS(t *testing.T, h http.Handler, config *tls.Config) *site {
	return startWithin(t, h, config, nil)
}

func startWithin(t *testing.T, h http.Handler, config *tls.Config, b *budget.Budget) *site {
	s := newSite(t)
	log := slog.New(slog.NewTextHandler(&s.log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	s.server = New(s.listener, Options{
		HTTP: newHTTP(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			s.note(w)
			h.ServeHTTP(w, r)
		}), log),
		TLS: config, Limiter: budget.NewConnLimiter(10_000, log), Budget: b,
		Hot: func(path string, bodyPending bool) bool {
			return strings.HasPrefix(path, "/v1/check") || (strings.HasPrefix(path, "/gateway") && !bodyPending)
		},
	})
	go s.server.Serve()
	t.Cleanup(func() { s.server.Close() })
	return s
}

func (s *site) note(w http.ResponseWriter) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, fast := w.(*response); fast {
		s.paths += "F"
	} else {
		s.paths += "S"
	}
}

func (s *site) dialContext(ctx context.Context, _, _ string) (net.Conn, error) {
	return s.client.DialContext(ctx, "tcp", s.listener.Addr().String())
}

// send connects and writes text.
func (s *site) send(text string) net.Conn {
	c, err := s.dialContext(s.t.Context(), "", "")
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { c.Close() })
	io.WriteString(c, text)
	synctest.Wait()
	return c
}

// converse writes each piece when the server has dealt with the one before. It returns all that
// the server sends until it closes the connection, and when that was. Unless the client stalls,
// it ends its own stream after the last piece.
func (s *site) converse(pieces []string, stall bool) (answers string, closed time.Duration) {
	c := s.send("")
	began := time.Now()
	done := make(chan struct{})
	go func() {
		defer close(done)
		all, _ := io.ReadAll(c)
		answers = string(all)
		closed = time.Since(began)
	}()
	for _, piece := range pieces {
		io.WriteString(c, piece)
		synctest.Wait()
	}
	if !stall {
		c.(interface{ CloseWrite() error }).CloseWrite()
	}
	<-done
	return answers, closed
}

// echo answers with all that it can see of the request. The query changes how it answers.
func echo(w http.ResponseWriter, r *http.Request) {
	query := r.URL.Query()
	h := w.Header()
	var body []byte
	var err error
	if !query.Has("unread") {
		body, err = io.ReadAll(r.Body)
	}
	if query.Has("close") {
		h.Set("Connection", "close")
	}
	if query.Has("length") {
		h.Set("Content-Length", "4")
	}
	h["X-Values"] = query["value"]
	h["X-None"] = nil
	h["Bad Name"] = []string{"x"}
	if status, _ := strconv.Atoi(query.Get("status")); status >= 200 && status <= 999 {
		w.WriteHeader(status)
		h.Set("X-Late", "not sent")
	}
	if query.Has("flush") {
		http.NewResponseController(w).Flush()
	}
	switch {
	case query.Has("panic"):
		panic("in the handler")
	case query.Has("length"):
		io.WriteString(w, query.Get("length"))
	case !query.Has("empty"):
		fmt.Fprintf(w, "%q %q %#v %s %d.%d host=%q %q length=%d %q close=%t %q from=%s to=%v body=%t %q %v",
			r.Method, r.RequestURI, *r.URL, r.Proto, r.ProtoMajor, r.ProtoMinor, r.Host, r.Header, r.ContentLength, r.TransferEncoding,
			r.Close, r.Trailer, r.RemoteAddr, r.Context().Value(http.LocalAddrContextKey), r.Body != http.NoBody, body, err)
	}
}
