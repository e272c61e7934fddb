package jwtclaims

import (
	"errors"
	"slices"
	"strings"

	"github.com/golang-jwt/jwt/v5"
)

// subjectMark separates the issuer from the subject in a qualified subject.
const subjectMark = "#"

// CheckIssuer reports whether name can be the Issuer of one of [tokenVerifier.Others].
func CheckIssuer(name string) error {
	switch {
	case name == "":
		return errors.New("is required: the iss of this issuer's tokens")
	case strings.Contains(name, subjectMark):
		return errors.New("must not contain " + subjectMark + ", which separates the issuer from the subject in keys")
	}
	return nil
}

// verifierOf returns the Verifier for the issuer that a token names. The token is not
// verified yet, but only that issuer's keys will be tried.
func (v *tokenVerifier) verifierOf(text string) (*tokenVerifier, error) {
	if len(v.Others) == 0 {
		return v, nil
	}
	claims := jwt.MapClaims{}
	if _, _, err := parser.ParseUnverified(text, claims); errors.Is(err, jwt.ErrTokenMalformed) {
		return nil, errMalformed
	}
	issuer, _ := claims["iss"].(string)
	by := v
	if i := slices.IndexFunc(v.Others, func(other *tokenVerifier) bool { return other.Issuer == issuer }); i >= 0 {
		by = v.Others[i]
	}
	if issuer == "" || issuer != by.Issuer {
		return nil, errIssuer
	}
	if subject, _ := claims["sub"].(string); !by.QualifySubject && v.isQualified(subject) {
		return nil, errSubject
	}
	return by, nil
}

// isQualified reports whether subject reads like a qualified one, so that it would name the
// counter of another issuer's user. It ignores letter case, as lower(jwt:sub) does.
func (v *tokenVerifier) isQualified(subject string) bool {
	issuer, _, marked := strings.Cut(subject, subjectMark)
	issuer = strings.ToLower(issuer)
	return marked && slices.ContainsFunc(v.Others, func(other *tokenVerifier) bool {
		return other.QualifySubject && strings.ToLower(other.Issuer) == issuer
	})
}
