package server

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
)

// Whoever sets one override too many is told that another attempt does not help.
func TestOverrideWithoutRoom(t *testing.T) {
	t.Parallel()
	node, err := murmurate.Start(t.Context(), murmurate.Options{Alone: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := node.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
	for i := range cluster.MaxOverrides / 2 {
		if _, err := node.SetOverride("default", fmt.Sprint("k", i), policy.Override{Blocked: true}, 0); err != nil {
			t.Fatal(err)
		}
	}
	api := httpapi.New(httpapi.Options{Node: node, Overrides: node, OpenAdmin: true}).Handler()
	put := func(key string) *httptest.ResponseRecorder {
		w := httptest.NewRecorder()
		api.ServeHTTP(w, httptest.NewRequest(http.MethodPut, "/v1/overrides/default/"+key, strings.NewReader(`{"unlimited":true}`)))
		return w
	}
	if w := put("k7"); w.Code != http.StatusOK {
		t.Errorf("another override in the place of one: %d %s", w.Code, w.Body)
	}
	if w := put("one-more"); w.Code != http.StatusInsufficientStorage || !strings.Contains(w.Body.String(), "remove some") {
		t.Errorf("one more: %d %s", w.Code, w.Body)
	}
}

func TestScrapeCountsOverridesWithoutCopyingThem(t *testing.T) {
	const overrides = 2000
	s := startTestServer(t, "")
	name := s.node.Policies().Names()[0]
	scrape := func() { sample(t, s, "overrides") }
	without := testing.AllocsPerRun(5, scrape)

	raise := policy.Override{Changes: []policy.LimitChange{{Add: 1}}} // each copy of it is an allocation
	for i := range overrides {
		testkit.Value(s.node.SetOverride(name, fmt.Sprint("k", i), raise, 0))
	}
	if with := testing.AllocsPerRun(5, scrape); with-without > overrides/2 {
		t.Errorf("a scrape makes %v allocations, and made %v without overrides", with, without)
	}

	// A reset of a policy is stored like an override, but is none.
	testkit.Must(t, s.node.ResetPolicy(name))
	if got := sample(t, s, "overrides"); got != overrides {
		t.Errorf("the gauge is %v, want %d", got, overrides)
	}
}

const teamsWithOverrides = `
http:
  auth_tokens: [` + plainToken + `]
  tokens: [{name: shop, token: ` + scopedToken + `, role: read, policies: [shop]}]
policies:
- {name: shop, key: [attr:customer], store_keys: true, limits: [{algorithm: quota, rate: 10/month}]}
- {name: bank, limits: [{algorithm: token_bucket, rate: 10/min}]}
`

func TestListOfOverridesCopiesOnlyWhatItShows(t *testing.T) {
	const others = 500
	o := testOptions(t, teamsWithOverrides)
	o.Settings["node.data_dir"] = t.TempDir()
	s := startWith(t, o)
	testkit.Eventually(t, "the server is ready", func() bool { return s.Readiness().Ready })

	// An override by fingerprint has no key of its own, so the list must find it in the usage.
	testkit.Value(s.node.Check(t.Context(), policy.Request{Policy: "shop", Key: "acme"}))
	fingerprint := testkit.Value(s.node.Fingerprint("shop", "acme"))
	testkit.Value(s.node.SetOverride("shop", fingerprint, policy.Override{Blocked: true}, 0))

	targets := map[string]string{plainToken: "/v1/overrides?policy=shop", scopedToken: "/v1/overrides"}
	allocations := func(token string) float64 {
		return testing.AllocsPerRun(5, func() {
			list := serve(s.Handler(), http.MethodGet, targets[token], "X-Murmurate-Token", token).Body.String()
			if !strings.Contains(list, `"key":"acme"`) || strings.Contains(list, "bank") {
				t.Fatalf("%s: got %.300s", token, list)
			}
		})
	}
	without := map[string]float64{plainToken: allocations(plainToken), scopedToken: allocations(scopedToken)}

	raise := policy.Override{Changes: []policy.LimitChange{{Add: 1}}} // each copy of it is an allocation
	for i := range others {
		testkit.Value(s.node.SetOverride("bank", fmt.Sprint("k", i), raise, 0))
	}
	for token := range targets {
		if with := allocations(token); with-without[token] > others/2 {
			t.Errorf("%s: a list makes %v allocations, and made %v before another policy had overrides", token, with, without[token])
		}
	}
}
