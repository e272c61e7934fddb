package server

import (
	"log/slog"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/httpapi/jwtclaims"
	"github.com/murmurate/murmurate/policy"
)

// NodeOptions returns the options of a node.
func NodeOptions(cfg *config.Config, policies *policy.Set, log *slog.Logger) murmurate.Options {
	c := &cfg.Cluster
	return murmurate.Options{
		Name:          cfg.Node.Name,
		DataDir:       cfg.Node.DataDir,
		Zone:          cfg.Node.Zone,
		Gossip:        c.Gossip,
		Peer:          c.Peer,
		Advertise:     c.Advertise,
		Join:          c.Join,
		Label:         c.Label,
		Role:          cluster.Role(c.Role),
		Secret:        c.Secret,
		IdentityKey:   c.IdentityKey,
		Insecure:      c.Insecure,
		TLS:           murmurate.TLSFiles(c.TLS),
		Deadline:      c.Deadline,
		NoStandby:     !c.Standby,
		NoTokenLeases: !c.TokenLeases,
		NoDeniedCache: !c.DeniedCache,
		EvictAfter:    c.EvictAfter,
		MaxKeys:       cfg.Limiter.MaxKeys,
		MaxDebt:       cfg.Limiter.MaxDebt,
		Policies:      policies,
		Logger:        log,

		SecondarySecret: c.SecondarySecret,
	}
}

// HeaderFields returns the rate limit headers to send.
func HeaderFields(c *config.HTTP) httpapi.Fields {
	f := httpapi.Fields{RetryAfterDate: c.RetryAfter == "date"}
	for _, name := range c.Headers {
		f.Dialects = append(f.Dialects, httpapi.Dialect(name))
	}
	return f
}

// ClientAddress returns the rules for finding a request's client.
func ClientAddress(c *config.HTTP) (*httpapi.ClientAddress, error) {
	return httpapi.NewClientAddress(httpapi.ClientAddressOptions{
		TrustedProxies: c.TrustedProxies,
		Header:         c.ClientIPHeader,
		IPv4Prefix:     c.IPv4Prefix,
		IPv6Prefix:     c.IPv6Prefix,
	})
}

// JWTOptions translates http.jwt. cfg is from config.Load.
func JWTOptions(cfg *config.Config) jwtclaims.Options {
	c := &cfg.HTTP.JWT
	files := cfg.JWTFiles()
	var issuers []jwtclaims.Issuer
	for i, issuer := range c.Issuers {
		issuers = append(issuers, jwtclaims.Issuer{
			Name: issuer.Issuer, Secret: []byte(issuer.Secret), PublicKey: files.Issuers[i].PublicKey, JWKS: files.Issuers[i].JWKS,
			JWKSURL: issuer.JWKSURL, Audience: issuer.Audience, SharedSubjects: issuer.SharedSubjects,
		})
	}
	return jwtclaims.Options{
		Secret:     []byte(c.Secret),
		PublicKey:  files.PublicKey,
		JWKS:       files.JWKS,
		JWKSURL:    c.JWKSURL,
		Unverified: c.Unverified,
		Issuer:     c.Issuer,
		Audience:   c.Audience,
		Issuers:    issuers,
		Leeway:     max(c.Leeway, time.Nanosecond), // 0 would mean the default
		Header:     c.Header,
		Cookie:     c.Cookie,
	}
}
