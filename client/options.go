package client

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"strings"
	"time"
	"unicode"
)

// DefaultTimeout is the default of Options.Timeout.
const DefaultTimeout = time.Second

// Options configures a [Client]. Only Addresses is required, unless MURMURATE_SERVER is set.
type Options struct {
	// Addresses are the HTTP addresses of nodes of one cluster, or of proxies in front of them.
	// Each is a URL such as "https://10.0.0.1:7380", or HOST:PORT, which means https if TLS is
	// set and otherwise http. A host name stands for all of its IP addresses.
	// Empty: those in the environment variable MURMURATE_SERVER, separated by commas.
	Addresses []string
	// Token is a check token or an admin token. Empty: none is sent, except that the nodes of
	// MURMURATE_SERVER get the one in the file that MURMURATE_TOKEN_FILE names, if Addresses is empty.
	Token string
	// TLS configures https addresses. Nil: the system's root certificates are trusted.
	TLS *tls.Config
	// Timeout bounds the wait for an answer, over all the addresses tried. 0: DefaultTimeout.
	// A call gets more time while this process is short of CPU, but never more than its context allows.
	Timeout time.Duration
	// FailureMode decides checks that no node answers.
	FailureMode FailureMode
	// RetryChecks gives each check without a Request.ID a random one, so that the client can
	// repeat it at another node if the first is slow or its connection breaks. Such checks
	// always go to the key's owner, which remembers their IDs. Acquisitions always get an ID, as do
	// the checks of a middleware that settles costs.
	RetryChecks bool
	// Logger reports addresses that fail or recover, local counting, and lost settlements. Keys are never
	// logged. Nil means slog.Default().
	Logger *slog.Logger
}

// FailureMode says how a check is decided when no node answers it. Request.OnUnreachable, which
// httpapi.WithFailureMode sets, takes its place if it is policy.Allow or policy.Deny.
type FailureMode uint8

const (
	// FailByPolicy counts inline limits, such as those of httpapi.Limit and httpapi.NewLimiter, as FailLocal does.
	// It denies a check of policies until the client has loaded them, and afterwards if one that applies is strict.
	// A policy is strict if it has on_unreachable: deny, or has the mode local or share and a durable limit that is
	// not soft. It admits other requests.
	FailByPolicy FailureMode = iota
	// FailOpen admits, with the source limiter.SourceFailOpen.
	FailOpen
	// FailClosed denies, with the source limiter.SourceFailClosed.
	FailClosed
	// FailLocal counts in this process, which then admits the whole limit by itself, with the source
	// limiter.SourceShare. A policy's on_unreachable: allow or deny takes precedence. It denies if a policy
	// has on_cut: conserve, or a durable or money limit that is not soft. Until the client has loaded the
	// policies, it counts inline limits and admits other checks.
	FailLocal
)

// validate fills in the defaults and returns the base URLs.
func (o *Options) validate() ([]*url.URL, error) {
	o.Timeout = cmp.Or(o.Timeout, DefaultTimeout)
	o.Logger = cmp.Or(o.Logger, slog.Default())
	if err := o.readEnvironment(); err != nil {
		return nil, err
	}
	switch {
	case len(o.Addresses) == 0:
		return nil, errors.New("client: Addresses is empty: give at least one, such as http://127.0.0.1:7380, or set " + serverVariable)
	case o.Timeout < 0:
		return nil, fmt.Errorf("client: Timeout must not be negative, got %v", o.Timeout)
	case o.FailureMode > FailLocal:
		return nil, errors.New("client: FailureMode must be FailByPolicy, FailOpen, FailClosed or FailLocal")
	}
	urls := make([]*url.URL, len(o.Addresses))
	for i, address := range o.Addresses {
		urls[i] = parseAddress(strings.TrimSpace(address), o.TLS != nil)
		switch {
		case urls[i] == nil: // not quoted, because it may contain a password
			return nil, fmt.Errorf("client: Addresses[%d] must be one URL such as http://127.0.0.1:7380, or HOST:PORT", i)
		case o.TLS != nil && urls[i].Scheme == "http":
			return nil, fmt.Errorf("client: Addresses[%d] is not encrypted although TLS is set: write https://%s", i, urls[i].Host)
		}
	}
	return urls, nil
}

// parseAddress returns nil for an invalid address.
func parseAddress(address string, secure bool) *url.URL {
	if !strings.Contains(address, "://") {
		if _, port, err := net.SplitHostPort(address); err != nil || port == "" {
			return nil
		}
		if secure {
			address = "https://" + address
		} else {
			address = "http://" + address
		}
	}
	u, err := url.Parse(address)
	if err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Host == "" || strings.Contains(u.Host, ",") || strings.ContainsAny(address, "?#") {
		return nil
	}
	return u
}

// SetToken replaces Options.Token for later calls. Space around the token is ignored.
func (c *Client) SetToken(token string) error {
	token = strings.TrimSpace(token)
	if strings.ContainsFunc(token, unicode.IsControl) {
		return errors.New("client: the token contains a line break or another control character: give one token")
	}
	c.token.Store(&token)
	c.denials.end() // the new token may see other policies
	return nil
}
