package server

import (
	"context"
	"log/slog"
	"net"
	"net/http"

	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/internal/access"
	"github.com/murmurate/murmurate/internal/auditlog"
)

// isLoopback reports whether only this host can reach addr.
func isLoopback(addr net.Addr) bool {
	tcp, ok := addr.(*net.TCPAddr)
	return ok && tcp.IP.IsLoopback()
}

// setTokens gives hasToken the tokens of h.
func (f *front) setTokens(h *config.HTTP) { f.tokens.Store(TokenTable(h)) }

// hasToken reports whether r has a token, if checks need one. It only decides whether the body is
// worth buffering: the API makes its own check.
func (f *front) hasToken(r *http.Request) bool {
	tokens := f.tokens.Load()
	return tokens.Anonymous().May(access.View) || tokens.IdentifyRequest(r.Header).May(access.View)
}

// setJWT applies http.jwt. Without that section no policy asks for a claim, so it is
// enough to stop fetching keys.
func (s *Server) setJWT(cfg *config.Config) error {
	if !cfg.HTTP.JWT.Enabled() {
		s.jwt.Close()
		return nil
	}
	o := JWTOptions(cfg)
	o.Logger = s.log
	return s.jwt.Update(o)
}

// setTokens applies the tokens of h to the HTTP listeners.
func (f *reloader) setTokens(h *config.HTTP) {
	f.front.setTokens(h)
	for _, api := range f.apis {
		api.SetTokens(f.front.tokens.Load())
	}
}

// setAccess applies the tokens and the inline-limit switch of next.
func (f *reloader) setAccess(next *config.HTTP) {
	f.sealIfNeeded(next)
	f.setTokens(next)
	for _, api := range f.apis {
		api.SetInlineLimits(next.InlineLimits)
	}
	if !next.ChecksNeedToken() && f.inForce.HTTP.ChecksNeedToken() {
		f.log.Warn("http.check_tokens is now empty: checks no longer require a token")
	}
	if len(next.AuthTokens)+len(next.Tokens) == 0 && len(f.inForce.HTTP.AuthTokens) > 0 {
		f.log.Warn("http.auth_tokens is now empty: administration is open on a loopback listener without check tokens, and disabled otherwise")
	}
}

// renewTokensOnly applies the tokens after a failed reload, so that an error in a policy does not keep a
// revoked one valid.
func (f *reloader) renewTokensOnly() {
	renewed := f.watch.WithTokens(f.inForce)
	if renewed.HTTP.SameTokens(&f.inForce.HTTP) {
		return
	}
	f.setTokens(&renewed.HTTP)
	for _, v := range f.services {
		v.Configure(renewed)
	}
	f.inForce = renewed
	f.showDoctor(f.inForce)
	auditlog.Write(context.Background(), f.log, slog.LevelInfo, "tokens reloaded; the rest of the configuration is unchanged")
}
