package jwtclaims

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"slices"
)

// Issuer is one of several issuers of tokens. Its keys verify only the tokens that name it.
type Issuer struct {
	// Name must equal the iss claim of the issuer's tokens. It must not contain '#'.
	Name string
	// Secret, PublicKey, JWKS and JWKSURL are as in [Options]. Set one or more of
	// them, or none if Options.Unverified is set.
	Secret, PublicKey, JWKS []byte
	JWKSURL                 string
	// Audience, if not empty, replaces Options.Audience.
	Audience []string
	// SharedSubjects makes jwt:sub the bare sub claim, as it is for Options.Issuer, so the same
	// subject from two such issuers counts as one client. By default jwt:sub is NAME#SUB.
	SharedSubjects bool
}

// mainIssuer returns the issuer that o's own fields describe.
func (o *Options) mainIssuer() Issuer {
	return Issuer{Name: o.Issuer, Secret: o.Secret, PublicKey: o.PublicKey, JWKS: o.JWKS, JWKSURL: o.JWKSURL, Audience: o.Audience, SharedSubjects: true}
}

func (i *Issuer) hasKeys() bool { return len(i.Secret)+len(i.PublicKey)+len(i.JWKS)+len(i.JWKSURL) > 0 }

// verifier returns the verifier of i's tokens, without the remote keys. In errors, the names
// of i's fields begin with option.
func (i *Issuer) verifier(o *Options, option string) (*tokenVerifier, error) {
	v := &tokenVerifier{Issuer: i.Name, Audience: slices.Clone(i.Audience), Unverified: o.Unverified, QualifySubject: !i.SharedSubjects}
	if len(v.Audience) == 0 {
		v.Audience = slices.Clone(o.Audience)
	}
	var errs []error
	for _, source := range []struct {
		name  string
		data  []byte
		parse func([]byte) ([]Key, error)
	}{
		{"Secret", i.Secret, ParseSecret},
		{"PublicKey", i.PublicKey, ParsePEM},
		{"JWKS", i.JWKS, ParseJWKS},
	} {
		if len(source.data) == 0 {
			continue
		}
		keys, err := source.parse(source.data)
		if err != nil {
			errs = append(errs, fmt.Errorf("%s%s: %w", option, source.name, err))
		}
		v.Keys = append(v.Keys, keys...)
	}
	if err := CheckURL(i.JWKSURL); i.JWKSURL != "" && err != nil {
		errs = append(errs, fmt.Errorf("%sJWKSURL: %w", option, err))
	}
	if slices.Contains(i.Audience, "") {
		errs = append(errs, fmt.Errorf("%sAudience: must not contain an empty string", option))
	}
	return v, errors.Join(errs...)
}

// logger returns the logger for the fetches of i's keys. log may be nil.
func (i *Issuer) logger(log *slog.Logger) *slog.Logger {
	log = cmp.Or(log, slog.New(slog.DiscardHandler))
	if i.Name != "" {
		return log.With("issuer", i.Name)
	}
	return log
}

// checkIssuers validates o.Issuers against each other and the other options.
func (o *Options) checkIssuers() error {
	var errs []error
	fail := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	seen := map[string]bool{o.Issuer: true}
	for n, issuer := range o.Issuers {
		switch err := CheckIssuer(issuer.Name); {
		case err != nil:
			fail("Issuers[%d].Name: %w", n, err)
		case seen[issuer.Name]:
			fail("Issuers[%d].Name: is listed twice: give each issuer all its keys in one place", n)
		case issuer.hasKeys() == o.Unverified:
			fail("Issuers[%d]: needs Secret, PublicKey, JWKS or JWKSURL, or none of them with Unverified", n)
		}
		seen[issuer.Name] = true
	}
	return errors.Join(errs...)
}
