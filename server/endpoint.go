package server

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"sync/atomic"
)

// URL returns the base URL of the HTTP API, such as http://127.0.0.1:7380. It is empty
// with Options.NoListen.
func (s *Server) URL() string { return s.urlOf(s.http) }

// AdminURL returns the base URL for administration. Without http.admin_listen it equals URL.
func (s *Server) AdminURL() string { return s.urlOf(s.admin) }

func (s *Server) urlOf(e *endpoint) string {
	switch {
	case e == nil:
		return ""
	case s.certificates != nil:
		return "https://" + e.Addr().String()
	}
	return "http://" + e.Addr().String()
}

// listen opens the configured listeners.
func (s *Server) listen(ctx context.Context) (err error) {
	s.front.setTokens(&s.cfg.HTTP)
	if s.options.NoListen && len(s.services) == 0 {
		return nil
	}
	s.certificates, err = newCertificates(s.cfg)
	if err != nil {
		return err
	}
	if err := s.bindServices(ctx); err != nil || s.options.NoListen {
		return err
	}
	s.http, err = s.newEndpoint(ctx, s.cfg.HTTP.Listen, "http.listen or --http")
	if err != nil {
		return err
	}
	s.admin = s.http
	if addr := s.cfg.HTTP.AdminListen; addr != "" {
		s.admin, err = s.newEndpoint(ctx, addr, "http.admin_listen")
	}
	return err
}

// abortListeners closes the listeners of a server that did not start.
func (s *Server) abortListeners() {
	ctx, cancel := context.WithTimeout(context.Background(), finishWithin)
	defer cancel()
	close(s.stopping)
	_ = s.front.shutdown(ctx) // the caller reports why the start failed
	for _, v := range s.services {
		if v.socket != nil {
			_ = v.socket.Close()
		}
	}
}

// endpoint is a listener that serves from before the node has started. Until then it
// answers the health probes itself, and other requests wait.
type endpoint struct {
	*listener
	handler atomic.Pointer[http.Handler] // nil until open
	opened  chan struct{}
	aborted <-chan struct{}
}

func (s *Server) newEndpoint(ctx context.Context, addr, setting string) (*endpoint, error) {
	l, err := bind(ctx, "http", addr, setting)
	if err != nil {
		return nil, err
	}
	e := &endpoint{listener: l, opened: make(chan struct{}), aborted: s.stopping}
	s.front.serve(l, e, s.certificates.config())
	return e, nil
}

func (e *endpoint) open(h http.Handler) {
	e.handler.Store(&h)
	close(e.opened)
}

func (e *endpoint) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if h := e.handler.Load(); h != nil {
		(*h).ServeHTTP(w, r)
		return
	}
	probe := r.Method == http.MethodGet || r.Method == http.MethodHead
	switch {
	case probe && r.URL.Path == "/livez":
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("Cache-Control", "no-store")
		_, _ = io.WriteString(w, `{"live":true}`+"\n")
		return
	case probe && r.URL.Path == "/readyz":
		unavailable(w, "not ready: the node is starting")
		return
	}
	select {
	case <-e.opened:
	case <-e.aborted:
	case <-r.Context().Done():
	}
	if h := e.handler.Load(); h != nil {
		(*h).ServeHTTP(w, r)
	} else {
		unavailable(w, "the node has not started; nothing was charged") // clients look for this ending
	}
}

// unavailable answers 503 with a problem (RFC 9457), as package httpapi does.
func unavailable(w http.ResponseWriter, detail string) {
	const status = http.StatusServiceUnavailable
	w.Header().Set("Content-Type", "application/problem+json")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(map[string]any{
		"type": "about:blank", "title": http.StatusText(status), "status": status, "detail": detail,
	})
}
