package main

import (
	"slices"

	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/httpapi/jwtclaims"
	"github.com/murmurate/murmurate/server"
)

// offlineJWT returns a JWT for cfg that opens no socket and needs no Close. If cfg
// has a jwks_url, signatures are not checked, and note says so.
func offlineJWT(cfg *config.Config) (j *jwtclaims.Verifier, note string, err error) {
	if !cfg.HTTP.JWT.Enabled() {
		return new(jwtclaims.Verifier), "", nil
	}
	o := server.JWTOptions(cfg)
	if o.JWKSURL != "" || slices.ContainsFunc(o.Issuers, func(i jwtclaims.Issuer) bool { return i.JWKSURL != "" }) {
		o.Secret = nil
		o.PublicKey = nil
		o.JWKS = nil
		o.JWKSURL = ""
		o.Unverified = true
		for i, issuer := range o.Issuers {
			o.Issuers[i] = jwtclaims.Issuer{Name: issuer.Name, Audience: issuer.Audience, SharedSubjects: issuer.SharedSubjects}
		}
		note = "http.jwt.jwks_url was not fetched, so a token's signature is not checked and no count is taken from its claims"
	}
	j, err = jwtclaims.New(o)
	return j, note, err
}
