package daemon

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

var (
	_ httpapi.TargetOverrides = (*murmurate.Node)(nil)
	_ httpapi.LayerOverrides  = (*murmurate.Node)(nil)
	_ httpapi.CounterAdmin    = (*murmurate.Node)(nil)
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
