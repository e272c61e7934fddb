package jwtclaims

import (
	"errors"
	"strings"
	"time"

	"github.com/murmurate/murmurate/internal/httpsyntax"
	"github.com/murmurate/murmurate/policy"
)

const authorization = "Authorization"

// tokenReader finds and verifies tokens with one version of the options of a [Verifier].
type tokenReader struct {
	header   string // in canonical form
	cookie   string // if not empty, header is ignored
	verifier *tokenVerifier
}

// claims implements policy.Claims for one token.
type claims struct {
	token    Token
	verified bool
	// uncounted is the Verifier that counts an unreadable claim as a rejection. It becomes nil
	// after the first, so that a token counts once.
	uncounted *Verifier
}

func (c *claims) Claim(name string) (value string, verified bool, err error) {
	value, err = c.token.Claim(name)
	if err != nil && c.uncounted != nil {
		c.uncounted.count(err)
		c.uncounted = nil
	}
	return value, c.verified, err
}

func (c *claims) ClaimList(name string) []string { return c.token.List(name) }

// VerifyToken returns the claims of the request's token, or nil if it has none. It waits up to
// maxWait for the issuer's keys. It implements httpapi.TokenVerifier.
func (v *Verifier) VerifyToken(a policy.Attributes, maxWait time.Duration) (policy.Claims, error) {
	reader := v.reader.Load()
	if reader == nil {
		return nil, nil
	}
	text, err := reader.find(a)
	if err == nil && text == "" {
		return nil, nil
	}
	var token Token
	if err == nil {
		token, err = reader.verifier.Verify(text, maxWait)
	}
	if err == nil {
		return &claims{token, !reader.verifier.Unverified, v}, nil
	}
	v.count(err)
	if errors.Is(err, ErrNoKeys) {
		return nil, policy.ErrCannotVerify
	}
	return nil, err
}

// count counts a rejected token by its reason.
func (v *Verifier) count(rejection error) { v.rejections[ReasonOf(rejection)].Add(1) }

// Rejections returns how many requests had a token that could not be used, by reason, such
// as "expired" or "signature". The map has every reason, even at 0.
func (v *Verifier) Rejections() map[string]uint64 {
	counts := make(map[string]uint64, len(v.rejections))
	for reason := range Reasons {
		counts[reason.String()] = v.rejections[reason].Load()
	}
	return counts
}

// find returns the text of the request's token, or "". Repeated headers or cookies
// must agree, because the application could use any of them.
func (t *tokenReader) find(a policy.Attributes) (string, error) {
	first, others := t.values(a)
	token := t.tokenIn(first)
	for _, other := range others {
		if t.tokenIn(other) != token {
			return "", ErrSeveralTokens
		}
	}
	return token, nil
}

// values returns what the request has in the token's header or cookie. It includes
// cookies that net/http drops and other servers accept.
func (t *tokenReader) values(a policy.Attributes) (first string, others []string) {
	if t.cookie == "" {
		return a.Header(t.header), a.Repeats(policy.KeyHeader, t.header)
	}
	all := httpsyntax.AppendCookies(nil, a.Header("Cookie"), t.cookie)
	for _, line := range a.Repeats(policy.KeyHeader, "Cookie") {
		all = httpsyntax.AppendCookies(all, line, t.cookie)
	}
	if len(all) == 0 { // a check can give its cookies by name
		return a.Cookie(t.cookie), nil
	}
	return all[0], all[1:]
}

// tokenIn returns the token in the value of a header or cookie, or "".
func (t *tokenReader) tokenIn(value string) string {
	if t.cookie != "" {
		value = httpsyntax.Unescape(value) // as Express and PHP do
	}
	value = strings.Trim(value, " \t")
	end := strings.IndexAny(value, " \t")
	if end < 0 {
		end = len(value)
	}
	switch {
	case strings.EqualFold(value[:end], "Bearer"):
		return strings.Trim(value[end:], " \t")
	case t.cookie == "" && t.header == authorization: // another scheme, such as Basic
		return ""
	}
	return value
}
