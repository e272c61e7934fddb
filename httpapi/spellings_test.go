package httpapi_test

import (
	"compress/gzip"
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/client"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/spellings"
)

// checkerFunc returns the way in which middleware reaches a node.
type checkerFunc func(*murmurate.Node) httpapi.Checker

// embeddedAndRemote runs test with an embedded node, and with a client of it.
func embeddedAndRemote(t *testing.T, test func(t *testing.T, reach checkerFunc)) {
	t.Helper()
	t.Run("embedded", func(t *testing.T) {
		t.Parallel()
		test(t, func(node *murmurate.Node) httpapi.Checker { return node })
	})
	t.Run("remote", func(t *testing.T) {
		t.Parallel()
		test(t, func(node *murmurate.Node) httpapi.Checker {
			api := httptest.NewServer(httpapi.New(httpapi.Options{Node: node}).Handler())
			t.Cleanup(api.Close)
			c := testkit.Value(client.New(client.Options{Addresses: []string{api.URL}}))
			t.Cleanup(func() { c.Close(context.Background()) })
			return c
		})
	})
}

func modelOf(r *http.Request) (model string, err error) {
	if r.Header.Get("Content-Encoding") == "gzip" {
		r.Body, err = gzip.NewReader(r.Body)
		if err != nil {
			return "", err
		}
	}
	if !strings.Contains(r.Header.Get("Content-Type"), "json") {
		return r.FormValue("model"), nil
	}
	var body struct{ Model string }
	err = json.NewDecoder(r.Body).Decode(&body)
	return body.Model, err
}

func TestEverySpellingIsChargedAsTheHandlerReadsIt(t *testing.T) {
	t.Parallel()
	embeddedAndRemote(t, func(t *testing.T, reach checkerFunc) {
		for _, alsoAroundTheRouter := range []bool{false, true} {
			spellings.Run(t, func(node *murmurate.Node, ran func(spellings.Seen)) http.Handler {
				limit := httpapi.Middleware(reach(node), byKey)
				api := http.NewServeMux()
				api.Handle("POST /chat", limit(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
					if model, err := modelOf(r); err == nil {
						ran(spellings.Seen{User: r.Header.Get("X-User"), Plan: r.Header.Get("X-Plan"), Model: model})
					}
				})))
				if alsoAroundTheRouter {
					return limit(http.StripPrefix("/api", api))
				}
				return http.StripPrefix("/api", api)
			})
		}
	})
}

func TestEverySpellingIsChargedToOneCounterOfALimit(t *testing.T) {
	t.Parallel()
	embeddedAndRemote(t, func(t *testing.T, reach checkerFunc) {
		for pattern, prefix := range map[string]string{"POST /chat": "/api", "POST /api/chat": "", "/api/{name}": ""} {
			spellings.RunLimits(t, func(node *murmurate.Node, ran func(spellings.Seen)) http.Handler {
				limit := httpapi.Limit(reach(node), spellings.Rate)
				api := http.NewServeMux()
				api.Handle(pattern, limit(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { ran(spellings.Seen{}) })))
				return limit(http.StripPrefix(prefix, api))
			})
		}
	})
}
