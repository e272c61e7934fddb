package jwtclaims

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	refreshEvery = 5 * time.Minute
	// After a failure the pause doubles from minRetry to maxRetry.
	minRetry = time.Second
	maxRetry = 30 * time.Second
	// demandEvery is the shortest time between two fetches that tokens cause.
	demandEvery  = 5 * time.Second
	fetchTimeout = 10 * time.Second
	maxRedirects = 3
)

// CheckURL reports whether keys may be fetched from address. Its errors do not
// quote the address.
func CheckURL(address string) error {
	u, err := url.Parse(address)
	switch {
	case err != nil || u.Hostname() == "" || (u.Scheme != "https" && u.Scheme != "http"):
		return errors.New("must be a URL such as https://login.example.com/.well-known/jwks.json")
	case u.User != nil:
		return errors.New("must not contain a user name or password")
	case u.Scheme == "http" && !isLoopback(u.Hostname()):
		return errors.New("must use https unless the host is loopback, or anyone on the network could replace the keys")
	}
	return nil
}

func isLoopback(host string) bool {
	addr, err := netip.ParseAddr(host)
	return strings.EqualFold(host, "localhost") || (err == nil && addr.Unmap().IsLoopback())
}

// Remote is a key set that is fetched from a URL in the background. It keeps the
// last good keys while fetches fail. It is safe for concurrent use.
type Remote struct {
	url    string
	client *http.Client
	log    *slog.Logger
	keys   atomic.Pointer[keySet] // nil until a fetch succeeds
	wake   chan struct{}
	cancel context.CancelFunc
	done   chan struct{}

	mu       sync.Mutex
	pending  *fetch    // requested or running; nil if none is
	demanded time.Time // when a token last caused a fetch
	current  bool      // the last fetch succeeded, and Close has not been called
	closed   bool
	fetches  Fetches
}

// Fetches counts the fetches of a Remote. One that Close interrupts is not counted.
type Fetches struct {
	Succeeded, Failed uint64
	// Failing is set if the latest one failed.
	Failing bool
}

// Fetches returns the counts so far.
func (r *Remote) Fetches() Fetches {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.fetches
}

// keySet is one version of the remote keys. A fetch of the same text keeps the pointer.
type keySet struct {
	keys []Key
	sum  [sha256.Size]byte
}

type fetch struct {
	began time.Time
	done  chan struct{}
}

// newRemote starts to fetch the keys at address, which has passed [CheckURL], and
// returns at once. A nil transport means the default one.
func newRemote(address string, transport http.RoundTripper, log *slog.Logger) *Remote {
	ctx, cancel := context.WithCancel(context.Background())
	r := &Remote{
		url: address, log: log, cancel: cancel,
		client: &http.Client{Transport: transport, CheckRedirect: sameOrigin},
		wake:   make(chan struct{}, 1), done: make(chan struct{}),
	}
	r.beginLocked()
	go r.run(ctx)
	return r
}

// Close stops the refreshes and waits for their goroutine. The keys stay usable.
func (r *Remote) Close() {
	r.cancel()
	<-r.done
}

func sameOrigin(next *http.Request, via []*http.Request) error {
	if first := via[0].URL; next.URL.Scheme != first.Scheme || next.URL.Host != first.Host || len(via) > maxRedirects {
		return errors.New("the server redirects too often or to another origin: configure the final URL")
	}
	return nil
}

func (r *Remote) run(ctx context.Context) {
	defer close(r.done)
	defer r.finish(false, true)
	var failures throttledFailures
	for retry := minRetry; ; {
		err := r.load(ctx)
		if ctx.Err() != nil {
			return
		}
		r.finish(err == nil, false)
		failures.note(r.log, err, r.keys.Load() != nil)
		pause := refreshEvery
		if err == nil {
			retry = minRetry
		} else {
			pause = retry
			retry = min(2*retry, maxRetry)
		}
		select {
		case <-ctx.Done():
			return
		case <-r.wake:
		case <-time.After(pause):
			r.mu.Lock()
			r.beginLocked()
			r.mu.Unlock()
		}
	}
}

// beginLocked marks a fetch as pending.
func (r *Remote) beginLocked() {
	if r.pending == nil {
		r.pending = &fetch{began: time.Now(), done: make(chan struct{})}
	}
}

// finish releases the callers that wait for the pending fetch.
func (r *Remote) finish(succeeded, closed bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.current = succeeded
	r.closed = closed
	switch {
	case closed:
	case succeeded:
		r.fetches.Succeeded++
	default:
		r.fetches.Failed++
	}
	r.fetches.Failing = !succeeded && !closed
	if r.pending != nil {
		close(r.pending.done)
		r.pending = nil
	}
	select {
	case <-r.wake: // it came together with the timer, and this fetch has served it
	default:
	}
}

// refresh fetches the keys unless a token caused a fetch within demandEvery, and
// reports whether they are up to date. It waits for a fetch only until that is
// patience old, so a server that hangs delays few calls. tried are the keys that the caller has used.
func (r *Remote) refresh(tried *keySet, patience time.Duration) bool {
	r.mu.Lock()
	// If a fetch has ended since the caller took its keys, it is the one that the caller needs.
	hasNewer := r.keys.Load() != tried
	if !hasNewer && r.pending == nil && !r.closed && time.Since(r.demanded) >= demandEvery {
		r.demanded = time.Now()
		r.beginLocked()
		r.wake <- struct{}{} // finish has emptied it
	}
	pending := r.pending
	current := r.current
	r.mu.Unlock()
	if pending == nil {
		return current
	}
	left := patience - time.Since(pending.began)
	if left <= 0 {
		return false
	}
	select {
	case <-pending.done:
	case <-time.After(left):
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.current
}

func (r *Remote) load(ctx context.Context) error {
	data, err := r.download(ctx)
	if withURL, ok := errors.AsType[*url.Error](err); ok {
		err = withURL.Err // the URL's query may hold a credential
	}
	if err != nil {
		return err
	}
	sum := sha256.Sum256(data)
	if old := r.keys.Load(); old != nil && old.sum == sum {
		return nil
	}
	keys, err := parseJWKS(data, false)
	if err != nil {
		return fmt.Errorf("the response %w", err)
	}
	r.keys.Store(&keySet{keys: keys, sum: sum})
	return nil
}

func (r *Remote) download(ctx context.Context) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, r.url, nil)
	if err != nil {
		return nil, err
	}
	request.Header.Set("Accept", "application/jwk-set+json, application/json")
	request.Close = true // the next fetch is minutes away
	response, err := r.client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close() //nolint:errcheck // it was only read
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("the server answered with status %d", response.StatusCode)
	}
	return io.ReadAll(io.LimitReader(response.Body, maxKeySetBytes+1))
}

// throttledFailures logs failed fetches once every refreshEvery, and the recovery. Unlike a
// logsample.Sampler it starts over after a recovery, so that every outage is logged.
type throttledFailures struct{ logged time.Time }

func (t *throttledFailures) note(log *slog.Logger, err error, haveKeys bool) {
	switch {
	case err == nil && !t.logged.IsZero():
		t.logged = time.Time{}
		log.Info("fetched the JWKS after earlier failures")
	case err == nil || time.Since(t.logged) < refreshEvery:
	case haveKeys:
		t.logged = time.Now()
		log.Warn("cannot fetch the JWKS; using the previous keys", "error", err)
	default:
		t.logged = time.Now()
		log.Warn("cannot fetch the JWKS; requests with tokens are counted by client address", "error", err)
	}
}
