package murmurate_test

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/testnode"
)

// itemStart matches an item of a list, and captures its name and first parameter.
var itemStart = regexp.MustCompile(`((?:"[^"]*"|[^,; ]+)(?:;[^,;]*)?)[^,]*`)

// itemsIn returns the beginnings of the items of a header, sorted.
func itemsIn(h http.Header, name string) (items []string) {
	for _, match := range itemStart.FindAllStringSubmatch(strings.Join(h.Values(name), ","), -1) {
		items = append(items, match[1])
	}
	slices.Sort(items)
	return items
}

// The tests of the Node.js and Python packages have the same cases.
func TestProxiedResponseGetsTheTighterFigures(t *testing.T) {
	t.Parallel()
	var cases []struct {
		Why, Limit, Remaining string
		Status                int
		Upstream              map[string]string
		States, Policies      []string
	}
	testkit.Must(t, json.Unmarshal(testkit.Value(os.ReadFile("httpapi/response/testdata/tighter.json")), &cases))
	for _, c := range cases {
		service := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			for name, value := range c.Upstream {
				w.Header().Set(name, value)
			}
			if c.Status != 0 {
				w.WriteHeader(c.Status)
			}
		})
		upstream := httptest.NewServer(service)
		for how, handler := range map[string]http.Handler{
			"a proxy adds them":   httputil.NewSingleHostReverseProxy(testkit.Value(url.Parse(upstream.URL))),
			"a handler sets them": service,
		} {
			app := httptest.NewServer(testnode.Start(t, murmurate.Options{}).Limit("3/h", httpapi.WithName("api"))(handler))
			resp := testkit.Value(app.Client().Get(app.URL))
			testkit.Must(t, resp.Body.Close())
			app.Close()

			h := resp.Header
			hasFigures := slices.Equal(h.Values("RateLimit-Limit"), []string{c.Limit}) && slices.Equal(h.Values("RateLimit-Remaining"), []string{c.Remaining})
			hasLists := slices.Equal(itemsIn(h, "RateLimit"), c.States) && slices.Equal(itemsIn(h, "RateLimit-Policy"), c.Policies)
			if !hasFigures || !hasLists || len(h.Values("RateLimit-Reset")) != 1 {
				t.Errorf("%s, %s: %v", c.Why, how, h)
			}
		}
		upstream.Close()
	}
}

func TestLimitedHandlerKeepsTheAbilitiesOfItsWriter(t *testing.T) {
	t.Parallel()
	app := httptest.NewServer(murmurate.Limit("1/h")(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, able := w.(interface {
			http.Flusher
			http.Hijacker
			io.ReaderFrom
			io.StringWriter
			CloseNotify() <-chan bool
		})
		if !able || http.NewResponseController(w).EnableFullDuplex() != nil {
			t.Errorf("the writer is a %T", w)
		}
	})))
	defer app.Close()
	testkit.Must(t, testkit.Value(app.Client().Get(app.URL)).Body.Close())
}

func TestHeadersHaveTheParametersOfBothRevisions(t *testing.T) {
	t.Parallel()
	w := httptest.NewRecorder()
	murmurate.Limit("5/min", httpapi.WithName("revisions"))(welcome).ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/", nil))
	if got := w.Header().Get("RateLimit"); !regexp.MustCompile(`^"revisions";r=\d;t=\d+;a=\d;w=\d+$`).MatchString(got) {
		t.Errorf("RateLimit is %s", got)
	}
}
