package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"mime"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	remote "github.com/murmurate/murmurate/client"
	pool "github.com/murmurate/murmurate/client/remote"
	"github.com/murmurate/murmurate/config/syntax"
)

const (
	defaultServer = "http://127.0.0.1:7380"
	// envServer and envTokenFile stand for flags of the commands that ask a
	// node. They are no settings of a node.
	envServer    = "MURMURATE_SERVER"
	envTokenFile = "MURMURATE_TOKEN_FILE" //nolint:gosec // the name of a variable

	clientTimeout = 5 * time.Second
	// maxAnswer bounds what is read of an error in a streamed response.
	maxAnswer = 16 << 20
)

// client asks running nodes for a command. It turns the flags into a client of package client,
// and responses into the command's errors.
type client struct {
	server    string         // base URLs, separated by commas
	tokenFile string         // file that holds a token, or empty
	token     string         // from tokenFile, once it has been read
	tls       *tls.Config    // nil: the system's authorities and the name in the URL
	shared    *remote.Client // nil: each call opens its own
}

// flags adds the flags that say which node to ask and as whom.
func (c *client) flags(sh *shell, cmd *cobra.Command) {
	server := sh.getenv(envServer)
	if server == "" {
		server = defaultServer
	}
	cmd.Flags().StringVar(&c.server, "server", server, "`URL` of the node to ask, or several separated by commas"+orVariable(envServer))
	cmd.Flags().StringVar(&c.tokenFile, "token-file", sh.getenv(envTokenFile), "`FILE` that contains a token whose role permits the command"+orVariable(envTokenFile))
}

// answer is what a node said.
type answer struct {
	status int
	body   []byte
	// server and target are the two parts of the URL that was asked.
	server, target string
}

// get asks for target, a path with query.
func (c *client) get(ctx context.Context, target string) (answer, error) {
	return c.do(ctx, http.MethodGet, target, nil)
}

// do sends body as JSON, if it is not nil, and returns an answer in JSON of
// any status. The error is an *unreachableError without an answer, and a
// *problem if the answer is one.
func (c *client) do(ctx context.Context, method, target string, body any) (answer, error) {
	response, err := c.send(ctx, method, target, body)
	if err != nil {
		return answer{}, err
	}
	a := answer{status: response.Status, body: response.Body, server: response.Address, target: target}
	kind, _, _ := mime.ParseMediaType(response.Header.Get("Content-Type"))
	switch {
	case kind == "application/problem+json":
		return a, c.newProblem(a)
	case kind != "application/json" || !json.Valid(a.body):
		return a, fmt.Errorf("%s %s answered %d %s without JSON: is %s a murmurate node?",
			method, target, a.status, http.StatusText(a.status), response.Address)
	}
	return a, nil
}

func (c *client) send(ctx context.Context, method, target string, body any) (_ *remote.Response, err error) {
	nodes := c.shared
	if nodes == nil {
		nodes, err = c.open()
		if err != nil {
			return nil, err
		}
		defer func() { _ = nodes.Close(ctx) }() // nothing is in flight
	}
	response, err := nodes.Do(ctx, method, target, body)
	if errors.Is(err, remote.ErrUnavailable) {
		return nil, c.unreachable(errors.Unwrap(err))
	}
	return response, err
}

// open returns a client of the nodes in --server, which the caller must close.
func (c *client) open() (*remote.Client, error) {
	urls, err := c.urls()
	if err == nil {
		err = c.readToken()
	}
	if err != nil {
		return nil, err
	}
	o := remote.Options{Token: c.token, TLS: c.tls, Timeout: clientTimeout, Logger: slog.New(slog.DiscardHandler)}
	for _, u := range urls {
		o.Addresses = append(o.Addresses, u.String())
	}
	return remote.New(o)
}

// hostAndPort matches an address without a scheme, which the npm and Python packages accept in MURMURATE_SERVER.
var hostAndPort = regexp.MustCompile(`^[^/@]+:\d+$`)

// urls returns the URLs in --server.
func (c *client) urls() ([]*url.URL, error) {
	var urls []*url.URL
	for server := range strings.SplitSeq(c.server, ",") {
		text := strings.TrimSpace(server)
		if hostAndPort.MatchString(text) {
			text = "http://" + text
		}
		u, err := url.Parse(text)
		if err != nil || u.Host == "" || (u.Scheme != "http" && u.Scheme != "https") || strings.ContainsAny(server, "?#") {
			return nil, usagef("--server or MURMURATE_SERVER must be a URL like %s, got %q", defaultServer, server)
		}
		urls = append(urls, u)
	}
	return urls, nil
}

// request returns a request for a caller that sends it itself, to stream a body. Of several
// nodes it chooses one that is ready, and narrows c.server to it.
func (c *client) request(ctx context.Context, method, target string, body io.Reader) (*http.Request, error) {
	urls, err := c.urls()
	if err == nil {
		err = c.readToken()
	}
	if err != nil {
		return nil, err
	}
	if len(urls) > 1 {
		ready, err := c.send(ctx, http.MethodGet, "/readyz", nil)
		if err != nil {
			return nil, err
		}
		urls = slices.DeleteFunc(urls, func(u *url.URL) bool { return u.Redacted() != ready.Address })
	}
	c.server = urls[0].String()
	request, err := http.NewRequestWithContext(ctx, method, strings.TrimSuffix(c.server, "/")+target, body)
	if err == nil && c.token != "" {
		request.Header.Set("Authorization", "Bearer "+c.token)
	}
	return request, err
}

// readToken reads the token file once, since it may be a pipe. The file may be
// the list that a node reads; the first token is used.
func (c *client) readToken() error {
	if c.tokenFile == "" || c.token != "" {
		return nil
	}
	data, err := os.ReadFile(c.tokenFile)
	if err != nil {
		return fmt.Errorf("token file: %w", err)
	}
	text, invalid := syntax.DecodeText(data)
	if invalid != nil {
		return fmt.Errorf("token file %s: %w", c.tokenFile, invalid)
	}
	for token := range strings.FieldsFuncSeq(string(text), func(r rune) bool { return r == ',' || r == '\n' }) {
		token = strings.TrimSpace(token)
		if token != "" {
			if strings.HasPrefix(token, "#") || strings.Contains(token, " #") {
				return fmt.Errorf("token file %s cannot have comments: write only tokens, one per line", c.tokenFile)
			}
			c.token = token
			break
		}
	}
	return nil
}

func (c *client) unreachable(err error) error {
	if wrapped, ok := errors.AsType[*url.Error](err); ok {
		err = wrapped.Err // without the URL, which is named anyway
	}
	if _, untrusted := errors.AsType[x509.UnknownAuthorityError](err); untrusted {
		return &unreachableError{fmt.Sprintf("cannot verify %s: %v; set SSL_CERT_FILE to the file of its CA", c.server, err)}
	}
	return &unreachableError{fmt.Sprintf("no answer from %s: %v; start a node with 'murmurate serve', or name another with --server", c.server, err)}
}

// problem is a refusal by a node (RFC 9457).
type problem struct {
	Title  string `json:"title"`
	Detail string `json:"detail"`
	status int
	// tokenFile holds the token that was sent, or is empty.
	tokenFile string
	// wrongAddress explains a 404 whose likely cause is a path in --server, or is empty.
	wrongAddress string
}

// newProblem reads the problem from a, which c was answered.
func (c *client) newProblem(a answer) *problem {
	p := &problem{status: a.status, tokenFile: c.tokenFile}
	if err := json.Unmarshal(a.body, p); err != nil || p.Title == "" {
		p.Title = http.StatusText(a.status)
	}
	if p.lacksPath() {
		p.wrongAddress = pool.ExplainPath(a.server, a.target)
	}
	return p
}

// lacksPath reports whether the node does not serve the path that was asked.
func (p *problem) lacksPath() bool {
	return p.status == http.StatusNotFound && strings.HasPrefix(p.Detail, pool.NoSuchPath)
}

func (p *problem) Error() string {
	text := fmt.Sprintf("%s (%d)", printable(p.Title), p.status)
	if p.wrongAddress != "" {
		return text + ": " + printable(p.wrongAddress)
	}
	detail := p.Detail
	if p.status == http.StatusUnauthorized {
		detail, _, _ = strings.Cut(detail, ": send ") // the rest is advice for HTTP clients
	}
	if detail != "" {
		text += ": " + printable(detail)
	}
	switch {
	case p.lacksPath():
		text += "; check --server, and upgrade the node if it is older than this command"
	case p.status == http.StatusForbidden && strings.Contains(p.Detail, "http.admin_listen"):
		text += "; name its address with --server"
	case p.status == http.StatusUnauthorized && p.tokenFile != "":
		text += "; check the token in " + p.tokenFile + ", or choose another file with --token-file"
	case p.status == http.StatusForbidden && p.tokenFile != "":
		text += "; the token was read from the file " + p.tokenFile
	case p.status == http.StatusUnauthorized || p.status == http.StatusForbidden:
		text += "; give a token with --token-file"
	}
	return text
}
