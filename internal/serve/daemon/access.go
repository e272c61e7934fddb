package daemon

import (
	"log/slog"
	"net"
	"net/http"

	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/internal/base/token"
	"github.com/murmurate/murmurate/internal/serve/fromconfig"
)

// warnIfOpen warns about a listener that other machines can use without a token
// or a client certificate.
func warnIfOpen(log *slog.Logger, h *config.HTTP, addr net.Addr) {
	if len(h.CheckTokens) == 0 && h.TLS.ClientCA == "" && !isLoopback(addr) {
		log.Warn("listener is not on loopback and requires no token, so anyone who reaches it can spend any key's limit; set http.check_tokens",
			"address", addr.String())
	}
}

// isLoopback reports whether only this host can reach addr.
func isLoopback(addr net.Addr) bool {
	tcp, ok := addr.(*net.TCPAddr)
	return ok && tcp.IP.IsLoopback()
}

// setTokens gives hasToken the tokens of h.
func (f *front) setTokens(h *config.HTTP) {
	var callers *token.List
	if len(h.CheckTokens) > 0 {
		callers = new(token.NewList(h.CheckTokens, h.AuthTokens))
	}
	f.callers.Store(callers)
}

// hasToken reports whether r has a token, if checks need one. It only decides whether the body is
// worth buffering: the API makes its own check.
func (f *front) hasToken(r *http.Request) bool {
	callers := f.callers.Load()
	return callers == nil ||
		callers.Contains(new(token.Hash(token.Bearer(r.Header.Get("Authorization"))))) ||
		callers.Contains(new(token.Hash(r.Header.Get("X-Murmurate-Token"))))
}

// setJWT applies http.jwt. Without that section no policy asks for a claim, so it is
// enough to stop fetching keys.
func (s *Server) setJWT(cfg *config.Config) error {
	if !cfg.HTTP.JWT.Enabled() {
		s.jwt.Close()
		return nil
	}
	o := fromconfig.JWT(cfg)
	o.Logger = s.log
	return s.jwt.Update(o)
}

// setAccess applies the tokens and the inline-limit switch of next.
func (f *reloader) setAccess(next *config.HTTP) {
	f.front.setTokens(next)
	for _, api := range f.apis {
		api.SetTokens(next.AuthTokens, next.CheckTokens)
		api.SetInlineLimits(next.InlineLimits)
	}
	if len(next.CheckTokens) == 0 && len(f.inForce.HTTP.CheckTokens) > 0 {
		f.log.Warn("http.check_tokens is now empty: checks no longer require a token")
	}
	if len(next.AuthTokens) == 0 && len(f.inForce.HTTP.AuthTokens) > 0 {
		f.log.Warn("http.auth_tokens is now empty: administration is open on a loopback listener without check tokens, and disabled otherwise")
	}
}
