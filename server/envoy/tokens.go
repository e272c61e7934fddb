package envoy

import (
	"context"
	"fmt"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"github.com/murmurate/murmurate/internal/access"
	"github.com/murmurate/murmurate/internal/base/token"
)

var (
	errNoToken = status.Error(codes.Unauthenticated,
		"a token is required: send one of http.check_tokens as authorization: Bearer TOKEN")
	errBadToken = status.Error(codes.Unauthenticated,
		"invalid token: send one of http.check_tokens or http.auth_tokens, or of http.tokens")
)

// refusal returns why a caller may not take the action, or nil. hasToken says whether it has sent one.
func refusal(caller *access.Caller, action access.Action, hasToken bool) error {
	switch {
	case caller.May(action):
		return nil
	case caller.Role != access.RoleNone:
		return status.Error(codes.PermissionDenied, caller.Refusal(action))
	case hasToken:
		return errBadToken
	}
	return errNoToken
}

// authorize returns the caller of a gRPC call, or an error unless it may take the action.
func (s *Server) authorize(ctx context.Context, action access.Action) (*access.Caller, error) {
	tokens := s.settings.Load().Tokens
	if tokens.Requirement() != access.ForEverything { // any token would permit no more
		return tokens.Anonymous(), nil
	}
	var bearer string
	if values := metadata.ValueFromIncomingContext(ctx, "authorization"); len(values) > 0 {
		bearer = token.Bearer(values[0])
	}
	caller := tokens.Identify(bearer)
	err := refusal(caller, action, bearer != "")
	if err != nil {
		s.logDenial(remoteOf(ctx), err)
	}
	return caller, err
}

// checkDomain returns an error unless the caller's scope has the domain. It does not tell whether that exists.
func checkDomain(caller *access.Caller, domain string) error {
	if caller.Scope.HasDomain(domain) {
		return nil
	}
	return status.Error(codes.PermissionDenied,
		fmt.Sprintf("the domain is outside the scope of the token %s: add envoy:DOMAIN to its policies", caller.Name))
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
	reason := status.Convert(err).Message()
	if skipped, due := s.denials.Due(reason, time.Now()); due {
		s.log.Warn("access denied", "listener", "grpc", "remote", remote, "reason", reason, "more_since_last_line", skipped)
	}
}
