package envoy

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
)

var (
	errNoToken = status.Error(codes.Unauthenticated,
		"a token is required: send one of http.check_tokens as authorization: Bearer TOKEN")
	errBadToken = status.Error(codes.Unauthenticated,
		"invalid token: send one of http.check_tokens or http.auth_tokens")
)

// digest is the hash of a token. Digests have equal lengths, so comparing them takes the same
// time whatever was sent.
type digest [sha256.Size]byte

// acceptedTokens returns nothing without check tokens: admin tokens alone leave checks open.
func acceptedTokens(check, admin []string) (accepted []digest) {
	if len(check) > 0 {
		for _, token := range slices.Concat(check, admin) {
			accepted = append(accepted, sha256.Sum256([]byte(token)))
		}
	}
	return accepted
}

// verify returns nil if calls need no token or one of tokens is valid.
func (s *settings) verify(tokens ...string) error {
	if len(s.tokens) == 0 {
		return nil
	}
	err := errNoToken
	for _, token := range tokens {
		if token == "" {
			continue
		}
		var buf [256]byte // keeps the copy of a usual token off the heap
		given, found := sha256.Sum256(append(buf[:0], token...)), 0
		for i := range s.tokens {
			found |= subtle.ConstantTimeCompare(given[:], s.tokens[i][:])
		}
		if found == 1 {
			return nil
		}
		err = errBadToken
	}
	return err
}

// bearer returns the token in an authorization header (RFC 6750, section 2.1), or "".
func bearer(header string) string {
	scheme, token, _ := strings.Cut(header, " ")
	if !strings.EqualFold(scheme, "bearer") {
		return ""
	}
	return strings.TrimLeft(token, " ")
}

// authorize checks the token of a gRPC call.
func (s *Server) authorize(ctx context.Context) error {
	set := s.settings.Load()
	if len(set.tokens) == 0 {
		return nil
	}
	var token string
	if values := metadata.ValueFromIncomingContext(ctx, "authorization"); len(values) > 0 {
		token = bearer(values[0])
	}
	err := set.verify(token)
	if err != nil {
		if p, ok := peer.FromContext(ctx); ok {
			s.logDenial(p.Addr.String(), err)
		}
	}
	return err
}

// logDenial is throttled, because anyone can cause a denial.
func (s *Server) logDenial(remote string, err error) {
	if skipped, due := s.denials.Due(err, time.Now()); due {
		s.log.Warn("access denied", "listener", "grpc", "remote", remote,
			"reason", status.Convert(err).Message(), "more_since_last_line", skipped)
	}
}
