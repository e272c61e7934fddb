package main

import (
	"log/slog"
	"net"

	"github.com/murmurate/murmurate/config"
)

// warnIfOpen warns about a listener that other machines can use without a token
// or a client certificate.
func warnIfOpen(log *slog.Logger, h *config.HTTP, addr net.Addr) {
	if len(h.CheckTokens) == 0 && h.TLS.ClientCA == "" && !isLoopback(addr) {
		log.Warn("listener is not on loopback and requires no token, so anyone who reaches it can spend any key's limit; set http.check_tokens",
			"address", addr.String())
	}
}

// setAccess puts the tokens and the inline-limit switch of next in force.
func (f *follower) setAccess(next *config.HTTP) {
	f.api.SetTokens(next.AuthTokens, next.CheckTokens)
	f.api.SetInlineLimits(next.InlineLimits)
	if len(next.CheckTokens) == 0 && len(f.inForce.HTTP.CheckTokens) > 0 {
		f.log.Warn("http.check_tokens is now empty: checks no longer require a token")
	}
	if len(next.AuthTokens) == 0 && len(f.inForce.HTTP.AuthTokens) > 0 {
		f.log.Warn("http.auth_tokens is now empty: administration is open on a loopback listener without check tokens, and disabled otherwise")
	}
}
