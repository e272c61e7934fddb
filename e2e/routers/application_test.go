package routers

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"testing"

	"github.com/go-chi/chi/v5"
	"github.com/go-chi/chi/v5/middleware"
	"github.com/gofiber/fiber/v3"
	"github.com/gofiber/fiber/v3/middleware/adaptor"
	"github.com/gorilla/mux"

	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/deploys"
)

func TestLimitsOutlastADeploy(t *testing.T) {
	t.Parallel()
	versions := deploys.Build(t)
	for _, router := range []string{"ServeMux", "chi", "gorilla"} {
		t.Run(router, func(t *testing.T) { versions.Test(t, router) })
	}
}

func TestGuideShowsTheRouteFunctionThatIsTested(t *testing.T) {
	t.Parallel()
	function := regexp.MustCompile(`(?s)func gorillaRoute.*?\n}\n`)
	shown := function.Find(testkit.Value(os.ReadFile("../../docs/guides/go.md")))
	tested := function.Find(testkit.Value(os.ReadFile("testdata/before/main.go")))
	if len(shown) == 0 || !bytes.Equal(shown, tested) {
		t.Errorf("the guide shows:\n%s\nThe program has:\n%s", shown, tested)
	}
}

// newLimit returns a limit that admits one request.
type newLimit func() func(http.Handler) http.Handler

// shopInstance returns the limits of a new instance of one application, and their log.
func shopInstance(t *testing.T, url string) (newLimit, *testkit.Log) {
	t.Helper()
	log := new(testkit.Log)
	c := clientOf(t, url)
	return func() func(http.Handler) http.Handler {
		return httpapi.Limit(c, "1/h", httpapi.WithApplication("shop"), httpapi.WithLogger(log.Logger()))
	}, log
}

func TestRoutersWithoutPatternsNumberTheirLimitsAndWarn(t *testing.T) {
	t.Parallel()
	gorilla := func(limit newLimit) http.Handler {
		router := mux.NewRouter()
		router.Handle("/api/a", limit()(http.HandlerFunc(welcome)))
		router.Handle("/api/b", limit()(http.HandlerFunc(welcome)))
		return router
	}
	for name, build := range map[string]func(newLimit) http.Handler{
		"gorilla": gorilla,
		"gorilla in a subtree": func(limit newLimit) http.Handler {
			outer := http.NewServeMux()
			outer.Handle("/api/", gorilla(limit))
			return outer
		},
		"gorilla's Use": func(limit newLimit) http.Handler {
			router := mux.NewRouter()
			for _, prefix := range []string{"/api/a", "/api/b"} {
				subrouter := router.PathPrefix(prefix).Subrouter()
				subrouter.Use(limit())
				subrouter.HandleFunc("", welcome)
			}
			return router
		},
		"Fiber": func(limit newLimit) http.Handler {
			app := fiber.New()
			page := func(fiber.Ctx) error { return nil }
			app.Get("/api/a", adaptor.HTTPMiddleware(limit()), page)
			app.Get("/api/b", adaptor.HTTPMiddleware(limit()), page)
			return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				response := testkit.Value(app.Test(r, fiber.TestConfig{}))
				defer response.Body.Close()
				w.WriteHeader(response.StatusCode)
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			url := daemon(t)
			firstLimit, log := shopInstance(t, url)
			secondLimit, _ := shopInstance(t, url)
			first, second := build(firstLimit), build(secondLimit)

			wantStatus(t, first, "/api/a", http.StatusOK)
			if !log.Contains("only their order") {
				t.Errorf("the first request has not warned:\n%s", log)
			}
			wantStatus(t, second, "/api/b", http.StatusOK)
			wantStatus(t, second, "/api/a", http.StatusTooManyRequests)
			wantStatus(t, first, "/api/b", http.StatusTooManyRequests)
		})
	}
}

func TestChiGivesNoFreshCounters(t *testing.T) {
	t.Parallel()
	limit, log := shopInstance(t, daemon(t))
	build := func() http.Handler {
		router := chi.NewRouter()
		router.Use(middleware.GetHead)
		router.With(limit()).Get("/get", welcome)
		router.With(limit()).MethodFunc(http.MethodGet, "/method", welcome)
		router.With(limit()).HandleFunc("/any/{id}", welcome)
		router.With(limit()).Mount("/mounted", http.HandlerFunc(welcome))
		router.Mount("/wrapped", limit()(http.HandlerFunc(welcome)))
		return router
	}
	routers := []http.Handler{build()}
	paths := []string{"/get", "/method", "/any/1", "/mounted", "/wrapped"}
	for _, path := range paths {
		wantStatus(t, routers[0], path, http.StatusOK)
	}

	routers = append(routers, build())
	reload := http.HandlerFunc(func(http.ResponseWriter, *http.Request) { routers = append(routers, build()) })
	reload.ServeHTTP(nil, nil)
	for i, router := range routers {
		for _, path := range append(paths, "/any/2", "/mounted/", "/mounted/x", "/wrapped/", "/wrapped/x") {
			for _, method := range []string{http.MethodGet, http.MethodHead} {
				w := httptest.NewRecorder()
				router.ServeHTTP(w, httptest.NewRequest(method, path, nil))
				if w.Code != http.StatusTooManyRequests {
					t.Errorf("router %d, %s %s: got %d", i, method, path, w.Code)
				}
			}
		}
	}
	if log.Contains("WARN") {
		t.Errorf("the limits have logged:\n%s", log)
	}
}
