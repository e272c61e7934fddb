package httpapi_test

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

const refill = `"limit":{"name":"login","algorithm":"token_bucket","rate":"1G/h"}`

func mustPost(t *testing.T, h http.Handler, path, format string, args ...any) map[string]any {
	t.Helper()
	status, _, answer := post(t, h, path, fmt.Sprintf(format, args...))
	if status != http.StatusOK {
		t.Fatalf("%s: status %d: %v", path, status, answer)
	}
	return answer
}

func setPolicies(t *testing.T, n interface{ SetPolicies(*policy.Set) error }, policies ...policy.Policy) {
	t.Helper()
	set, err := policy.NewSet(policies...)
	if err == nil {
		err = n.SetPolicies(set)
	}
	testkit.Must(t, err)
}

// admittedAround counts the logins of key "a" that pass before and after a call.
// It runs on virtual time.
func admittedAround(t *testing.T, h http.Handler, call func()) (admitted int) {
	t.Helper()
	for i := range 6 {
		if i == 3 {
			time.Sleep(time.Second)
			call()
		}
		if status, _, _ := post(t, h, "/v1/check", `{"policy":"login","key":"a"}`); status == http.StatusOK {
			admitted++
		}
	}
	return admitted
}

func TestInlineLimitDoesNotRefillAPolicy(t *testing.T) {
	testkit.FullOnly(t)
	for path, body := range map[string]string{"/v1/check": `{"key":"a",%s}`, "/v1/check/batch": `{"checks":[{"key":"a",%s}]}`} {
		for _, at := range []string{"n1", "n2"} { // n2 does not have the policy
			t.Run(at+path, func(t *testing.T) {
				testcluster.Run(t, 2, func(t *testing.T, c *testcluster.Cluster) {
					setPolicies(t, c.Node("n2"), bucket("other", 1))
					handler := func(name string) http.Handler { return httpapi.New(httpapi.Options{Node: c.Node(name)}).Handler() }
					if got := admittedAround(t, handler("n1"), func() { mustPost(t, handler(at), path, body, refill) }); got != 3 {
						t.Errorf("%d admitted of 3", got)
					}
				}, bucket("login", 3))
			})
		}
	}
}

func TestInlineReceiptDoesNotRefillALaterPolicy(t *testing.T) {
	testcluster.Lone(t, func(t *testing.T, n *murmurate.Node) {
		h := httpapi.New(httpapi.Options{Node: n}).Handler()
		receipt := mustPost(t, h, "/v1/check", `{"key":"a","cost":0,"receipt":true,%s}`, refill)["receipt"]
		setPolicies(t, n, bucket("login", 3))
		if got := admittedAround(t, h, func() { mustPost(t, h, "/v1/settle", `{"receipt":%q,"cost":1}`, receipt) }); got != 3 {
			t.Errorf("%d admitted of 3", got)
		}
	})
}

func TestInlineLeaseHasItsOwnSlots(t *testing.T) {
	testcluster.Lone(t, func(t *testing.T, n *murmurate.Node) {
		const inline, named = `{"key":"a","limit":{"name":"jobs","algorithm":"concurrency","count":1}}`, `{"policy":"jobs","key":"a"}`
		h := httpapi.New(httpapi.Options{Node: n}).Handler()
		lease := mustPost(t, h, "/v1/acquire", inline)["lease"]
		mustPost(t, h, "/v1/acquire", named)
		mustPost(t, h, "/v1/renew", `{"lease":%q}`, lease)
		mustPost(t, h, "/v1/release", `{"lease":%q}`, lease)
		mustPost(t, h, "/v1/acquire", inline)
		for _, body := range []string{inline, named} {
			if status, _, _ := post(t, h, "/v1/acquire", body); status != http.StatusTooManyRequests {
				t.Errorf("%s: status %d with the slot taken", body, status)
			}
		}
	}, atOnce("jobs", 1))
}

func TestWhichCounterAnInlineLimitUses(t *testing.T) {
	testcluster.Lone(t, func(t *testing.T, n *murmurate.Node) {
		const limit = `"limit":{"name":"login","algorithm":"token_bucket","rate":"10/h"}`
		h := httpapi.New(httpapi.Options{Node: n}).Handler()
		for _, name := range []string{"login", ""} {
			if _, err := n.Take(t.Context(), "a", limiter.Limit{Name: name, Algorithm: limiter.TokenBucket, Count: 10, Period: time.Hour}); err != nil {
				t.Fatal(err)
			}
		}
		receipt := mustPost(t, h, "/v1/check", `{"key":"a","receipt":true,%s}`, limit)["receipt"]
		mustPost(t, h, "/v1/settle", `{"receipt":%q,"cost":4}`, receipt)
		fingerprint, err := n.Fingerprint("login", "a")
		testkit.Must(t, err)
		for fields, want := range map[string]float64{
			`"key":"a","policy":"login"`:                                   9, // shared with Go code only
			`"key":"a","limit":{"algorithm":"token_bucket","rate":"10/h"}`: 9, // unnamed: shared with Go code
			`"key":"a",` + limit:                                           6,
			`"key":"` + fingerprint + `",` + limit:                         6,
		} {
			if got := mustPost(t, h, "/v1/check", `{"peek":true,%s}`, fields)["remaining"]; got != want {
				t.Errorf("%s: %v remaining, want %v", fields, got, want)
			}
		}
	}, bucket("login", 10))
}
