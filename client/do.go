package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/murmurate/murmurate/client/remote"
)

// Response is a response of the HTTP API.
type Response struct {
	// Status is the HTTP status code.
	Status int
	// Header is the response's header.
	Header http.Header
	// Body is the whole body.
	Body []byte
	// Address is the base URL that answered.
	Address string
}

// Do calls any route of the HTTP API, such as GET /v1/cluster. target is the escaped path and
// query. body, if not nil, is sent as JSON. A response of any status is returned without an
// error, and redirects are followed.
//
// A GET moves on to the next address after any failure, including the statuses 502, 503 and 504.
// Other methods do so only if the request was not sent.
func (c *Client) Do(ctx context.Context, method, target string, body any) (*Response, error) {
	r, err := c.doWithin(ctx, c.options.Timeout, method, target, body)
	if err != nil {
		return nil, err
	}
	return &Response{r.Status, r.Header, r.Body, r.Server}, nil
}

// doWithin is Do with a timeout that may be longer than the client's.
func (c *Client) doWithin(ctx context.Context, timeout time.Duration, method, target string, body any) (*remote.Response, error) {
	switch {
	case !strings.HasPrefix(target, "/"):
		return nil, errors.New("client: the target must begin with /")
	case c.life.Err() != nil:
		return nil, ErrClosed
	}
	r := &remote.Request{Method: method, Target: target, Header: c.header(""), Idempotent: method == http.MethodGet, Redirects: true, Timeout: timeout}
	if body != nil {
		var err error
		r.Body, err = json.Marshal(body)
		if err != nil {
			return nil, fmt.Errorf("client: encoding the body: %w", err)
		}
		r.Header.Set("Content-Type", "application/json")
	}
	r.Accept = func(response *remote.Response) (bool, error) {
		// A node's 503 to another method is its answer: a denial, or a change that is not confirmed.
		fromNode := isProblem(response.Header) || response.Header.Get("Content-Type") == "application/json"
		if response.Status < http.StatusBadGateway || response.Status > http.StatusGatewayTimeout || (fromNode && !r.Idempotent) {
			return false, nil
		}
		return false, &StatusError{Status: response.Status}
	}
	response, err := c.pool.Do(ctx, r)
	if method != http.MethodGet {
		c.denials.end() // it may have been a reset or an override
	}
	if failure, ok := errors.AsType[*remote.Error](err); ok {
		response = failure.Response
		if response == nil {
			return nil, unavailable(err)
		}
	}
	return response, nil
}

// doJSON is Do for a route that answers 200 with JSON, which it decodes into result.
func (c *Client) doJSON(ctx context.Context, method, target string, body, result any) error {
	response, err := c.doWithin(ctx, c.options.Timeout, method, target, body)
	switch {
	case err != nil:
		return err
	case response.Status != http.StatusOK:
		return statusError(response).orInput()
	}
	if err := json.Unmarshal(response.Body, result); err != nil {
		return fmt.Errorf("client: the response of %s is not from a Murmurate node: %w", response.Server, err)
	}
	return nil
}
