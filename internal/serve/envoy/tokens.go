package envoy

import (
	"context"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"github.com/murmurate/murmurate/internal/base/token"
)

var (
	errNoToken = status.Error(codes.Unauthenticated,
		"a token is required: send one of http.check_tokens as authorization: Bearer TOKEN")
	errBadToken = status.Error(codes.Unauthenticated,
		"invalid token: send one of http.check_tokens or http.auth_tokens")
)

// verify returns nil if calls need no token or one of tokens is valid.
func (s *settings) verify(tokens ...string) error {
	if len(s.CheckTokens) == 0 {
		return nil
	}
	return s.match(tokens...)
}

// match returns nil if one of tokens is valid.
func (s *settings) match(tokens ...string) error {
	err := errNoToken
	for _, text := range tokens {
		if text == "" {
			continue
		}
		if given := token.Hash(text); s.tokens.Contains(&given) {
			return nil
		}
		err = errBadToken
	}
	return err
}

// authorize checks the token of a gRPC call.
func (s *Server) authorize(ctx context.Context) error {
	set := s.settings.Load()
	if len(set.CheckTokens) == 0 {
		return nil
	}
	var bearer string
	if values := metadata.ValueFromIncomingContext(ctx, "authorization"); len(values) > 0 {
		bearer = token.Bearer(values[0])
	}
	err := set.verify(bearer)
	if err != nil {
		s.logDenial(remoteOf(ctx), err)
	}
	return err
}

// remoteOf returns the address of a gRPC call's client.
func remoteOf(ctx context.Context) string {
	if p, ok := peer.FromContext(ctx); ok {
		return p.Addr.String()
	}
	return ""
}

// logDenial is throttled, because anyone can cause a denial.
func (s *Server) logDenial(remote string, err error) {
	if skipped, due := s.denials.Due(err, time.Now()); due {
		s.log.Warn("access denied", "listener", "grpc", "remote", remote,
			"reason", status.Convert(err).Message(), "more_since_last_line", skipped)
	}
}
