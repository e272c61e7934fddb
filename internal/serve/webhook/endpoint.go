package webhook

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

const (
	// attemptTimeout bounds one request, including its response.
	attemptTimeout = 15 * time.Second
	// maxResponse is how much of a response is read so that its connection can be reused.
	maxResponse = 64 << 10
)

// Endpoint is a receiver of events. The zero value receives none.
type Endpoint struct {
	URL string
	// SigningKey is the decoded secret.
	SigningKey []byte
	// IncludeKeys is set if events may carry rate limit keys.
	IncludeKeys bool
}

// newClient returns a client that follows no redirects. transport may be nil.
func newClient(transport http.RoundTripper) *http.Client {
	if transport == nil {
		transport = &http.Transport{Proxy: http.ProxyFromEnvironment, MaxIdleConnsPerHost: workers, IdleConnTimeout: time.Minute}
	}
	return &http.Client{
		Transport:     transport,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// redact returns m without the key, unless e may see it.
func (e *Endpoint) redact(m message) message {
	if !e.IncludeKeys {
		m.Data.Key = ""
	}
	return m
}

// post makes one attempt to deliver m. After a failure, wait is the receiver's Retry-After, if any.
func (e *Endpoint) post(ctx context.Context, client *http.Client, m message) (wait time.Duration, err error) {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	request, err := e.newRequest(ctx, m)
	if err != nil {
		return 0, withoutURL(err)
	}
	response, err := client.Do(request)
	if err != nil {
		return 0, withoutURL(err)
	}
	_, _ = io.CopyN(io.Discard, response.Body, maxResponse) // only the status matters
	_ = response.Body.Close()
	switch status := response.StatusCode; status / 100 {
	case 2:
		return 0, nil
	case 3:
		return 0, fmt.Errorf("the receiver redirects with status %d: set webhook.url to the final address", status)
	default:
		return retryAfter(response.Header.Get("Retry-After")), fmt.Errorf("the receiver answered with status %d", status)
	}
}

// newRequest returns the request for m, signed at the current time.
func (e *Endpoint) newRequest(ctx context.Context, m message) (*http.Request, error) {
	body, err := json.Marshal(e.redact(m))
	if err != nil {
		return nil, err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, e.URL, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	timestamp := strconv.FormatInt(time.Now().Unix(), 10)
	mac := hmac.New(sha256.New, e.SigningKey)
	mac.Write(fmt.Appendf(nil, "%s.%s.%s", m.Data.ID, timestamp, body))
	request.Header = http.Header{
		"Content-Type":      {"application/json"},
		"User-Agent":        {"murmurate"},
		"Webhook-Id":        {m.Data.ID},
		"Webhook-Timestamp": {timestamp},
		"Webhook-Signature": {"v1," + base64.StdEncoding.EncodeToString(mac.Sum(nil))},
	}
	return request, nil
}

// withoutURL strips the URL from err, because its path or query may hold a credential.
func withoutURL(err error) error {
	if wrapper, ok := errors.AsType[*url.Error](err); ok {
		return wrapper.Err
	}
	return err
}

// retryAfter parses a Retry-After header. It returns 0 if that is missing or invalid.
func retryAfter(header string) time.Duration {
	if seconds, err := strconv.ParseUint(header, 10, 32); err == nil {
		return time.Duration(seconds) * time.Second
	}
	if at, err := http.ParseTime(header); err == nil {
		return time.Until(at)
	}
	return 0
}
