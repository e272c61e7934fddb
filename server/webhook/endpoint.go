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

	"github.com/murmurate/murmurate/internal/httpsyntax"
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
	// SecondaryKey, if set, adds a second signature while the secret is rotated.
	SecondaryKey []byte
	// IncludeKeys is set if events may carry rate limit keys.
	IncludeKeys bool
}

func (e *Endpoint) sameURLAndSecrets(other *Endpoint) bool {
	return e.URL == other.URL && bytes.Equal(e.SigningKey, other.SigningKey) && bytes.Equal(e.SecondaryKey, other.SecondaryKey)
}

// answer is the receiver's response to an attempt. It is zero if there was none.
type answer struct {
	status     int
	retryAfter time.Duration // 0 unless a failure names a wait
}

// overloaded reports whether Standard Webhooks recommends throttling after a's status.
func (a answer) overloaded() bool {
	return a.status == http.StatusTooManyRequests || a.status == http.StatusBadGateway || a.status == http.StatusGatewayTimeout
}

// newClient returns a client that follows no redirects. transport may be nil.
func newClient(transport http.RoundTripper) *http.Client {
	if transport == nil {
		transport = &http.Transport{Proxy: http.ProxyFromEnvironment, MaxIdleConnsPerHost: maxInFlight, IdleConnTimeout: time.Minute}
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

// post makes one attempt to deliver m. It returns an error unless the status is 2xx.
func (e *Endpoint) post(ctx context.Context, client *http.Client, m message) (answer, error) {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	request, err := e.newRequest(ctx, m)
	if err != nil {
		return answer{}, withoutURL(err)
	}
	response, err := client.Do(request)
	if err != nil {
		return answer{}, withoutURL(err)
	}
	_, _ = io.CopyN(io.Discard, response.Body, maxResponse) // the body does not matter
	_ = response.Body.Close()

	a := answer{status: response.StatusCode}
	if a.status/100 == 2 {
		return a, nil
	}
	a.retryAfter, _ = httpsyntax.RetryAfter(response.Header, time.Now())
	switch {
	case a.status/100 == 3:
		return a, fmt.Errorf("the receiver redirects with status %d: set webhook.url to the final address", a.status)
	case a.status == http.StatusGone:
		return a, errors.New("the receiver answered with status 410, so all events wait for an hour: if it is gone for good, change or remove webhook.url")
	default:
		return a, fmt.Errorf("the receiver answered with status %d", a.status)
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
	content := fmt.Appendf(nil, "%s.%s.%s", m.Data.ID, timestamp, body)
	signatures := sign(e.SigningKey, content)
	if len(e.SecondaryKey) > 0 {
		signatures += " " + sign(e.SecondaryKey, content)
	}
	request.Header = http.Header{
		"Content-Type":      {"application/json"},
		"User-Agent":        {"murmurate"},
		"Webhook-Id":        {m.Data.ID},
		"Webhook-Timestamp": {timestamp},
		"Webhook-Signature": {signatures},
	}
	return request, nil
}

// sign returns one entry of the Webhook-Signature header.
func sign(key, content []byte) string {
	mac := hmac.New(sha256.New, key)
	mac.Write(content)
	return "v1," + base64.StdEncoding.EncodeToString(mac.Sum(nil))
}

// withoutURL strips the URL from err, because its path or query may hold a credential.
func withoutURL(err error) error {
	if wrapper, ok := errors.AsType[*url.Error](err); ok {
		return wrapper.Err
	}
	return err
}
