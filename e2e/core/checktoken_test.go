package core

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// The subtests are what docs/reference/security.md says that one service can do to another.
func TestWhatACheckTokenCanDoToOtherServices(t *testing.T) {
	t.Parallel()
	const token = "a-check-token-of-another-service"
	n := harness.Start(t, harness.Configured(t, `
http: {check_tokens: [`+token+`], auth_tokens: [the-operators-admin-token]}
policies: [{name: api, limits: [{algorithm: token_bucket, rate: 2/h}]}]
`))
	send := func(method, path, body string) int {
		request := testkit.Value(http.NewRequest(method, "http://"+n.HTTP+path, strings.NewReader(body)))
		request.Header.Set("Authorization", "Bearer "+token)
		response := testkit.Value(harness.Client.Do(request))
		defer response.Body.Close()
		return response.StatusCode
	}
	check := func(name, algorithm, rate string) int {
		return send(http.MethodPost, "/v1/check", fmt.Sprintf(`{"key":"ana","limit":{"name":%q,"algorithm":%q,"rate":%q}}`, name, algorithm, rate))
	}
	want := func(t *testing.T, what string, got, want int) {
		t.Helper()
		if got != want {
			t.Errorf("%s: status %d, want %d", what, got, want)
		}
	}
	// raise uses up a limit of 2/h, states a higher rate for a moment, and returns the status of the next check.
	raise := func(t *testing.T, name, algorithm string) int {
		check(name, algorithm, "2/h")
		check(name, algorithm, "2/h")
		want(t, "the third check", check(name, algorithm, "2/h"), http.StatusTooManyRequests)
		for range 3 {
			time.Sleep(20 * time.Millisecond)
			check(name, algorithm, "1000000000/h")
		}
		return check(name, algorithm, "2/h")
	}

	t.Run("it refills a one-line bucket", func(t *testing.T) {
		want(t, "after a higher rate", raise(t, "bucket", "token_bucket"), http.StatusOK)
	})
	t.Run("it does not empty a one-line log", func(t *testing.T) {
		want(t, "after a higher rate", raise(t, "log", "sliding_log"), http.StatusTooManyRequests)
		check("log", "sliding_log", "1/h")
		want(t, "after a lower rate", check("log", "sliding_log", "2/h"), http.StatusTooManyRequests)
	})
	t.Run("it does not refill a policy's bucket", func(t *testing.T) {
		const body = `{"policy":"api","key":"ana"}`
		want(t, "the whole limit", send(http.MethodPost, "/v1/check", `{"policy":"api","key":"ana","cost":2}`), http.StatusOK)
		raise(t, "api", "token_bucket")
		want(t, "after a higher rate", send(http.MethodPost, "/v1/check", body), http.StatusTooManyRequests)
	})
	t.Run("it uses up a one-line limit", func(t *testing.T) {
		send(http.MethodPost, "/v1/check", `{"key":"ana","cost":5,"limit":{"name":"login","algorithm":"sliding_log","rate":"5/h"}}`)
		want(t, "the user's first check", check("login", "sliding_log", "5/h"), http.StatusTooManyRequests)
		want(t, "a peek", send(http.MethodGet, "/v1/keys/inline:login/ana", ""), http.StatusOK)
	})
	t.Run("it pauses a key", func(t *testing.T) {
		want(t, "the pause", send(http.MethodPost, "/v1/pause", `{"policy":"api","key":"bob","for_ms":60000}`), http.StatusOK)
		want(t, "the user's first check", send(http.MethodPost, "/v1/check", `{"policy":"api","key":"bob"}`), http.StatusTooManyRequests)
	})
	t.Run("it cannot administer", func(t *testing.T) {
		want(t, "a reset", send(http.MethodDelete, "/v1/keys/inline:login/ana", ""), http.StatusForbidden)
		want(t, "an override", send(http.MethodPut, "/v1/overrides/inline:login/ana", `{"unlimited":true}`), http.StatusForbidden)
		want(t, "the list of names", send(http.MethodGet, "/v1/policies/inline", ""), http.StatusForbidden)
		want(t, "the dashboard's rows", send(http.MethodPost, "/ui/api/inline", "{}"), http.StatusForbidden)
	})
}
