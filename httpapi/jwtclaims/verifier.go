package jwtclaims

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/internal/httpsyntax"
)

const defaultLeeway = 30 * time.Second

// Options configures where a request's token is and how it is verified. Set one or more of
// Secret, PublicKey, JWKS and JWKSURL, or else Unverified. With Issuers, they are optional.
type Options struct {
	// Secret verifies HS256, HS384 and HS512. It must have at least 16 bytes.
	Secret []byte
	// PublicKey holds PEM public keys or certificates: RSA, ECDSA or Ed25519.
	PublicKey []byte
	// JWKS holds a JSON Web Key Set.
	JWKS []byte
	// JWKSURL is the address of a JSON Web Key Set. It must use https unless the
	// host is loopback. The set is fetched in the background, every five minutes and
	// when a token names an unknown key.
	JWKSURL string
	// Unverified reads tokens without checking their signatures. Use it only behind
	// a gateway that has verified them: otherwise clients choose their own claims.
	Unverified bool

	// Issuer, if not empty, must equal the token's iss.
	Issuer string
	// Audience, if not empty, lists the accepted values of the aud claim. For a token without aud,
	// such as an Amazon Cognito access token, client_id is checked instead.
	Audience []string
	// Issuers lists additional issuers. If it is not empty, the keys above need an Issuer, and
	// tokens of unlisted issuers are rejected.
	Issuers []Issuer
	// Leeway is the clock difference allowed for exp and nbf. 0: 30 seconds.
	Leeway time.Duration

	// Header names the header that holds the token, with or without "Bearer ". The default is
	// Authorization, where "Bearer " is required.
	Header string
	// Cookie is the cookie that holds the token, instead of a header.
	Cookie string

	// Transport fetches JWKSURL. Nil: [http.DefaultTransport].
	Transport http.RoundTripper
	// Logger receives failures to fetch JWKSURL. Nil: nothing is logged.
	Logger *slog.Logger
}

// Verifier verifies the tokens of requests. It is safe for concurrent use. The zero
// value finds no token in any request until [Verifier.Update] is called.
type Verifier struct {
	mu         sync.Mutex // guards remotes and retired
	remotes    *remotes   // nil: none; a pointer keeps Verifier comparable
	retired    JWKSStatus // the totals of closed remotes
	reader     atomic.Pointer[tokenReader]
	rejections [Reasons]atomic.Uint64
}

// New returns a Verifier without waiting for the network. If o has a JWKSURL, call
// [Verifier.Close] when done. Each line of the error starts with the name of an option.
func New(o Options) (*Verifier, error) {
	v := new(Verifier)
	if err := v.Update(o); err != nil {
		return nil, err
	}
	return v, nil
}

// remotes are the key sets that are being fetched.
type remotes struct{ byURL map[string]*Remote }

// all returns the key sets by URL. r may be nil.
func (r *remotes) all() map[string]*Remote {
	if r == nil {
		return nil
	}
	return r.byURL
}

// Update replaces the options, for example to rotate a secret. After an error
// nothing has changed. If a JWKSURL stays the same, so do the keys fetched from it,
// its Transport and its Logger.
func (v *Verifier) Update(o Options) error {
	issuers := append([]Issuer{o.mainIssuer()}, o.Issuers...)
	verifiers := make([]*tokenVerifier, len(issuers))
	errs := make([]error, len(issuers))
	for i := range issuers {
		option := ""
		if i > 0 {
			option = fmt.Sprintf("Issuers[%d].", i-1)
		}
		verifiers[i], errs[i] = issuers[i].verifier(&o, option)
	}
	if err := errors.Join(append(errs, o.validate(), o.checkIssuers())...); err != nil {
		return err
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	next := make(map[string]*Remote)
	for i, issuer := range issuers {
		if url := issuer.JWKSURL; url != "" {
			next[url] = cmp.Or(next[url], v.remotes.all()[url])
			if next[url] == nil {
				next[url] = newRemote(url, o.Transport, issuer.logger(o.Logger))
			}
			verifiers[i].Remote = next[url]
		}
	}
	main := verifiers[0]
	main.Others = verifiers[1:]
	main.Leeway = cmp.Or(o.Leeway, defaultLeeway)
	v.reader.Store(&tokenReader{header: http.CanonicalHeaderKey(cmp.Or(o.Header, authorization)), cookie: o.Cookie, verifier: main})
	v.setRemotesLocked(next)
	return nil
}

// Close stops fetching key sets. Tokens are still verified with the keys fetched so far.
func (v *Verifier) Close() {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.setRemotesLocked(nil)
}

// setRemotesLocked closes the remotes that are not in next, and keeps their counts.
func (v *Verifier) setRemotesLocked(next map[string]*Remote) {
	for url, r := range v.remotes.all() {
		if next[url] == nil {
			r.Close()
			v.retired = v.retired.plus(r.Fetches())
		}
	}
	v.remotes = &remotes{next}
}

// JWKSStatus summarizes the key set fetches of all issuers.
type JWKSStatus struct {
	// Succeeded and Failed count the fetches. They keep counting when the URL changes.
	Succeeded, Failed uint64
	// Failing is set if the latest fetch of a current URL failed.
	Failing bool
}

func (s JWKSStatus) plus(f Fetches) JWKSStatus {
	return JWKSStatus{Succeeded: s.Succeeded + f.Succeeded, Failed: s.Failed + f.Failed, Failing: s.Failing || f.Failing}
}

// JWKSStatus returns the status of the fetches so far.
func (v *Verifier) JWKSStatus() JWKSStatus {
	v.mu.Lock()
	defer v.mu.Unlock()
	status := v.retired
	for _, r := range v.remotes.all() {
		status = status.plus(r.Fetches())
	}
	return status
}

// validate checks the options that do not belong to one issuer.
func (o *Options) validate() error {
	var errs []error
	fail := func(text string) { errs = append(errs, errors.New(text)) }
	switch hasKeys := new(o.mainIssuer()).hasKeys(); {
	case hasKeys && o.Unverified:
		fail("Unverified: cannot be combined with keys: remove one or the other")
	case hasKeys && o.Issuer == "" && len(o.Issuers) > 0:
		fail("Issuer: is required beside Issuers: name the issuer that the keys in Options belong to")
	case !hasKeys && !o.Unverified && (o.Issuer != "" || len(o.Issuers) == 0):
		fail("Secret, PublicKey, JWKS or JWKSURL: one is required; set Unverified instead only if a gateway has verified the tokens")
	}
	if o.Leeway < 0 {
		fail("Leeway: must not be negative")
	}
	if o.Header != "" && !httpsyntax.IsToken(o.Header) {
		fail("Header: must be the name of a header, such as X-Access-Token")
	}
	switch {
	case o.Cookie != "" && !httpsyntax.IsToken(o.Cookie):
		fail("Cookie: must be the name of a cookie, such as session")
	case o.Cookie != "" && o.Header != "":
		fail("Cookie: cannot be combined with Header: remove one of them")
	}
	return errors.Join(errs...)
}
