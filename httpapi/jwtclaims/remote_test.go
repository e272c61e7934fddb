package jwtclaims

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
)

const (
	keysURL  = "https://localhost/keys?credential"
	patience = 100 * time.Millisecond
)

// issuer serves a key set in memory, so that tests can run on virtual time.
type issuer struct {
	mu     sync.Mutex
	answer http.HandlerFunc
	urls   []string
	log    bytes.Buffer
}

func (i *issuer) RoundTrip(r *http.Request) (*http.Response, error) {
	i.mu.Lock()
	answer := i.answer
	i.urls = append(i.urls, r.URL.String())
	i.mu.Unlock()
	w := httptest.NewRecorder()
	answer(w, r)
	if err := r.Context().Err(); err != nil {
		return nil, err
	}
	return w.Result(), nil
}

func (i *issuer) set(answer http.HandlerFunc) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.answer = answer
}

func (i *issuer) fetches() int {
	synctest.Wait()
	return len(i.urls)
}

func serving(body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, body) }
}

func hanging(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }

func startRemote(t *testing.T, answer http.HandlerFunc) (*tokenVerifier, *issuer) {
	i := &issuer{answer: answer}
	v := &tokenVerifier{Remote: newRemote(keysURL, i, slog.New(slog.NewTextHandler(&i.log, nil)))}
	t.Cleanup(v.Remote.Close)
	return v, i
}

func expect(t *testing.T, v *tokenVerifier, token string, want error) {
	t.Helper()
	if _, err := v.Verify(token, patience); !errors.Is(err, want) {
		t.Errorf("got %v, want %v", err, want)
	}
}

var (
	oldKeys, oldToken = serving(jwksOf(jwkOf(edKey, kid("old")))), sign("EdDSA", edKey, kid("old"), ana)
	newKeys, newToken = serving(jwksOf(jwkOf(otherEdKey, kid("new")))), sign("EdDSA", otherEdKey, kid("new"), ana)
)

func TestRotation(t *testing.T) {
	t.Parallel()
	for _, first := range []string{newToken, sign("EdDSA", otherEdKey, "", ana)} {
		synctest.Test(t, func(t *testing.T) {
			v, i := startRemote(t, oldKeys)
			expect(t, v, oldToken, nil)
			i.set(newKeys)
			expect(t, v, first, nil)
			expect(t, v, oldToken, errUnknownKey) // although it is in the cache
		})
	}
}

func TestRemovedKeyIsNoticedInTheBackground(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		v, i := startRemote(t, oldKeys)
		cached := testkit.Value(v.Verify(oldToken, patience)).entry
		time.Sleep(refreshEvery + time.Second)
		if testkit.Value(v.Verify(oldToken, 0)).entry != cached || i.fetches() != 2 {
			t.Errorf("the cache did not survive, or there were %d fetches", i.fetches())
		}
		i.set(newKeys)
		time.Sleep(refreshEvery)
		expect(t, v, oldToken, errUnknownKey)
	})
}

// The first fetch ends after a caller has found no keys, and before it asks for some.
func TestAFetchThatHasJustEndedIsNotRepeated(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		v, i := startRemote(t, oldKeys)
		synctest.Wait()
		if current := v.Remote.refresh(nil, patience); !current || i.fetches() != 1 {
			t.Errorf("the keys are current: %t, after %d fetches", current, i.fetches())
		}
	})
}

func TestTokensCauseFewFetchesAndChooseNoURL(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		v, i := startRemote(t, oldKeys)
		synctest.Wait()
		expect(t, v, sign("EdDSA", otherEdKey, kid("old"), ana), errSignature)
		expect(t, v, sign("HS256", secret, kid("x"), ana), errAlgorithm)
		if i.fetches() != 1 {
			t.Errorf("%d fetches for tokens that new keys cannot help", i.fetches())
		}
		for n := range 20 {
			token := sign("EdDSA", otherEdKey, kid(fmt.Sprint(n))+`,"jku":"https://localhost/a","x5u":"https://localhost/b"`, `{"iss":"https://localhost/c"}`)
			var clients sync.WaitGroup
			for range 5 {
				clients.Go(func() { expect(t, v, token, errUnknownKey) })
			}
			clients.Wait()
			time.Sleep(time.Second)
		}
		if i.fetches() != 5 || strings.Join(i.urls, "") != strings.Repeat(keysURL, 5) {
			t.Errorf("fetched %v in 20 s", i.urls)
		}
	})
}

func TestFailedFetchesKeepTheKeys(t *testing.T) {
	t.Parallel()
	redirect := func(to string) http.HandlerFunc { return http.RedirectHandler(to, http.StatusFound).ServeHTTP }
	for logged, answer := range map[string]http.HandlerFunc{
		"status 404":             http.NotFound,
		"not a JSON Web Key Set": serving("<html>"),
		"no keys":                serving(jwksOf()),
		"must not be published":  serving(jwksOf(jwkOf(secret, ""))),
		"larger than 1 MiB":      serving(jwksOf(jwkOf(otherEdKey, "")) + strings.Repeat(" ", maxKeySetBytes)),
		"deadline exceeded":      hanging,
		"another origin":         redirect("http://localhost/keys"),
		"too often":              redirect(keysURL),
	} {
		synctest.Test(t, func(t *testing.T) {
			v, i := startRemote(t, oldKeys)
			synctest.Wait()
			i.set(answer)
			expect(t, v, newToken, ErrNoKeys)
			time.Sleep(time.Minute)
			expect(t, v, oldToken, nil)
			i.set(newKeys)
			synctest.Sleep(fetchTimeout + maxRetry)
			expect(t, v, newToken, nil)
			log := i.log.String()
			if !strings.Contains(log, logged) || strings.Count(log, "WARN") != 1 || strings.Count(log, "INFO") != 1 || strings.Contains(log, "credential") || strings.Contains(strings.Join(i.urls, " "), "http:") {
				t.Errorf("%s: fetched %v, log:\n%s", logged, i.urls, log)
			}
		})
	}
}

func TestHangingServerDelaysOnlyTheFirstCalls(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		v, _ := startRemote(t, hanging)
		v.Keys = testkit.Value(ParseSecret(secret))
		expect(t, v, sign("HS256", secret, "", ana), nil)
		expect(t, v, "garbage", errMalformed)
		if waited := time.Since(start); waited != 0 {
			t.Errorf("waited %v without needing the remote keys", waited)
		}
		for range 10 {
			expect(t, v, oldToken, ErrNoKeys)
		}
		v.Remote.Close()
		expect(t, v, oldToken, ErrNoKeys)
		if waited := time.Since(start); waited != patience {
			t.Errorf("waited %v", waited)
		}
	})
}

func TestCheckURL(t *testing.T) {
	t.Parallel()
	for address, ok := range map[string]bool{
		"https://login.example.com/keys": true, "HTTPS://login.example.com": true,
		"http://127.0.0.1:8080/keys": true, "http://[::1]/keys": true, "http://localhost/keys": true,
		"http://login.example.com/keys": false, "http://localhost.example.com": false, "http://127.0.0.1.example.com": false,
		"http://10.0.0.1/keys": false, "http://localhost@example.com": false, "https://user:password@example.com": false,
		"file:///keys.json": false, "login.example.com/keys": false, "https://": false, "https://a b": false,
	} {
		if err := CheckURL(address); (err == nil) != ok {
			t.Errorf("%s: %v", address, err)
		}
	}
}
