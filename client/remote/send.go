package remote

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"time"
)

// maxResponse bounds the body of a response.
const maxResponse = 64 << 20

// Request is a request for any server of a pool.
type Request struct {
	Method string
	// Target is the escaped path and query, which is appended to a server's URL.
	Target string
	// Header must not have an Idempotency-Key, which lets net/http repeat a request.
	Header http.Header
	Body   []byte
	// Idempotent permits sending the request again after it may have been executed.
	Idempotent bool
	// Timeout replaces the pool's timeout if it is longer.
	Timeout time.Duration
	// Redirects permits following redirects.
	Redirects bool
	// Accept returns an error for a response that is a failure of the server. unread reports
	// that the response proves that the request was not executed.
	Accept func(*Response) (unread bool, err error)
}

// Response is a response that has been read.
type Response struct {
	Status int
	Header http.Header
	Body   []byte
	// Server is the base URL of the server that sent it, without a password.
	Server string
	// Target is that of the request.
	Target string
	// Resent is set if an earlier attempt may have been executed.
	Resent bool

	from *endpoint
}

// DeniesAccess reports whether a node, or a proxy before it, has refused the caller's credentials. r may be nil.
func (r *Response) DeniesAccess() bool {
	return r != nil && (r.Status == http.StatusUnauthorized || r.Status == http.StatusForbidden)
}

// attempt is the result of sending a request to one endpoint.
type attempt struct {
	response  *Response
	err       error
	uncertain bool // it failed, and the request may have been executed
	closing   bool // the response had Connection: close
}

// send makes one attempt, or completes the one that progress has begun. It records there how far it has come.
func (e *endpoint) send(ctx context.Context, r *Request, progress *writeTracker) attempt {
	exchange := e.exchangeThroughTransport
	if e.goesDirect(r) {
		exchange = e.exchangeDirectly
	}
	response, body, err := exchange(ctx, r, progress) //nolint:bodyclose // it has been read to its end
	if err != nil {
		return attempt{err: withoutURL(err), uncertain: progress.wrote()}
	}
	return e.judge(r, response, body)
}

// goesDirect reports whether r is sent on a direct connection.
func (e *endpoint) goesDirect(r *Request) bool {
	return e.direct != nil && !r.Redirects && len(r.Body) <= maxDirectBody
}

func (e *endpoint) newRequest(ctx context.Context, r *Request) (*http.Request, error) {
	request, err := http.NewRequestWithContext(ctx, r.Method, e.base+r.Target, bytes.NewReader(r.Body))
	if err != nil {
		return nil, err
	}
	request.Header = r.Header
	if user := request.URL.User; user != nil && r.Header.Get("Authorization") == "" {
		password, _ := user.Password()
		request.Header = r.Header.Clone()
		request.SetBasicAuth(user.Username(), password)
	}
	return request, nil
}

// exchangeThroughTransport has net/http send r. That sends a POST or DELETE again only if no byte of
// it was written, which is safe.
func (e *endpoint) exchangeThroughTransport(ctx context.Context, r *Request, progress *writeTracker) (*http.Response, []byte, error) {
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GetConn: progress.reset, GotConn: progress.watch})
	request, err := e.newRequest(ctx, r)
	if err != nil {
		return nil, nil, err
	}
	client := *e.client
	if !r.Redirects {
		client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	}
	response, err := client.Do(request)
	if err != nil {
		return nil, nil, err
	}
	defer func() { _ = response.Body.Close() }()
	body, err := readBody(response)
	return response, body, err
}

// exchangeDirectly writes r to a direct connection, unless progress has one already, and reads the response.
func (e *endpoint) exchangeDirectly(ctx context.Context, r *Request, progress *writeTracker) (*http.Response, []byte, error) {
	if progress.direct == nil {
		if err := e.writeDirectly(ctx, r, progress); err != nil {
			return nil, nil, err
		}
	}
	c := progress.direct
	if progress.writeErr != nil {
		c.discard()
		return nil, nil, progress.writeErr
	}
	response, body, err := c.read(ctx)
	if err != nil {
		c.discard()
		return nil, nil, err
	}
	e.direct.put(c, response)
	return response, body, nil
}

// writeDirectly writes r to an idle or a new connection. Without an error, progress has that connection.
func (e *endpoint) writeDirectly(ctx context.Context, r *Request, progress *writeTracker) error {
	if err := context.Cause(ctx); err != nil {
		return err
	}
	request, err := e.newRequest(ctx, r)
	if err != nil {
		return err
	}
	e.writeToIdle(request, progress)
	if progress.direct != nil {
		return nil
	}
	c, err := e.direct.await(ctx)
	if err != nil {
		return err
	}
	request.Body, _ = request.GetBody() // a failed write may have consumed it; bytes cannot fail
	progress.direct = c
	progress.writeErr = c.write(request, progress)
	return nil
}

// writeToIdle writes request to an idle connection, and gives that to progress. If there is none, or it
// takes no byte, progress gets no connection.
func (e *endpoint) writeToIdle(request *http.Request, progress *writeTracker) {
	c := e.direct.take()
	if c == nil {
		return
	}
	err := c.write(request, progress)
	if err != nil && !progress.wrote() {
		c.discard()
		progress.reset("")
		return
	}
	progress.direct = c
	progress.writeErr = err
}

// judge asks r whether it accepts a response.
func (e *endpoint) judge(r *Request, response *http.Response, body []byte) attempt {
	received := &Response{Status: response.StatusCode, Header: response.Header, Body: body, Server: e.redacted, Target: r.Target, from: e}
	a := attempt{response: received, closing: response.Close}
	unread, err := r.Accept(a.response)
	a.err = err
	a.uncertain = err != nil && !unread
	return a
}

func readBody(response *http.Response) ([]byte, error) {
	var body bytes.Buffer
	body.Grow(int(min(max(response.ContentLength, 0), 1<<20)) + bytes.MinRead)
	n, err := body.ReadFrom(io.LimitReader(response.Body, maxResponse+1))
	if n > maxResponse {
		return nil, fmt.Errorf("the response is larger than %d MiB", maxResponse>>20)
	}
	return body.Bytes(), err
}

// withoutURL removes the URL from an error of net/http, because it may contain a key.
func withoutURL(err error) error {
	if wrapped, ok := errors.AsType[*url.Error](err); ok {
		return wrapped.Err
	}
	return err
}
