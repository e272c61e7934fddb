package jwtclaims

import (
	"errors"
	"fmt"

	"github.com/murmurate/murmurate/internal/httpsyntax"
)

// Reason is why a token was rejected. Its text is a metric label.
type Reason uint8

// The reasons.
const (
	Malformed Reason = iota
	TooLarge
	BadAlgorithm
	UnknownKey
	BadSignature
	BadIssuer
	BadAudience
	Expired
	NotYetValid
	SeveralTokens
	NoKeys
	// Reasons is the number of reasons.
	Reasons
)

func (r Reason) String() string {
	return [Reasons]string{
		"malformed", "too_large", "algorithm", "unknown_key", "signature", "issuer", "audience",
		"expired", "not_yet_valid", "several_tokens", "keys_unavailable",
	}[r]
}

type rejectionError struct {
	reason Reason
	text   string
}

func (e *rejectionError) Error() string { return e.text }

func reject(reason Reason, text string) error { return &rejectionError{reason, text} }

// ReasonOf returns the reason for an error of this package.
func ReasonOf(err error) Reason {
	if e, ok := errors.AsType[*rejectionError](err); ok {
		return e.reason
	}
	if errors.Is(err, ErrSeveralTokens) {
		return SeveralTokens
	}
	return Malformed
}

// Clients see these errors, so they quote neither the token nor the configuration.
var (
	// ErrNoKeys means that the token's key may be in a remote key set that could not be fetched.
	ErrNoKeys = reject(NoKeys, "the issuer's keys are not available")
	// ErrSeveralTokens is for callers that find differing tokens in one request.
	ErrSeveralTokens = httpsyntax.ErrSeveralTokens

	errTooLarge   = reject(TooLarge, fmt.Sprintf("the token is larger than %d KiB", MaxTokenBytes>>10))
	errMalformed  = reject(Malformed, "the token is malformed: expected a signed JSON Web Token")
	errAlgorithm  = reject(BadAlgorithm, "the token's signing algorithm is not accepted")
	errCritical   = reject(Malformed, "the token requires an unsupported extension (crit)")
	errUnknownKey = reject(UnknownKey, "the token is signed with an unknown key")
	errSignature  = reject(BadSignature, "the token has a bad signature")
	errIssuer     = reject(BadIssuer, "the token has the wrong issuer")
	errSubject    = reject(BadIssuer, "the token's subject belongs to another issuer")
	errAudience   = reject(BadAudience, "the token has the wrong audience")
	errDates      = reject(Malformed, "the token is malformed: exp and nbf must be numbers")
	errNotUTF8    = reject(Malformed, "the token is malformed: a claim is not valid UTF-8")
	errExpired    = reject(Expired, "the token has expired")
	errEarly      = reject(NotYetValid, "the token is not valid yet")
)
