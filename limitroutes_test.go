package murmurate_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"sync"
	"testing"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/testnode"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

type limitFunc func(rate string, opts ...httpapi.Option) func(http.Handler) http.Handler

var welcome = http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})

// wantStatuses sends requests in order. Each is written as "GET /path 200", followed by any headers
// as NAME:VALUE. They come from 10.0.0.1.
func wantStatuses(t *testing.T, h http.Handler, requests ...string) {
	t.Helper()
	for _, line := range requests {
		words := strings.Fields(line)
		r := httptest.NewRequest(words[0], words[1], nil)
		r.RemoteAddr = "10.0.0.1:1234"
		for _, header := range words[3:] {
			name, value, _ := strings.Cut(header, ":")
			r.Header.Add(name, value)
		}
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r)
		if fmt.Sprint(w.Code) != words[2] {
			t.Errorf("%.80s: got %d: %s", line, w.Code, w.Body)
		}
	}
}

// limitThrough returns Limit over a new client of an API. The client stands for one at the default address,
// whose limits may tie.
func limitThrough(t *testing.T, api http.Handler) limitFunc {
	t.Helper()
	c := clientOf(t, api)
	c.LimitScope().Shared = false
	return func(rate string, opts ...httpapi.Option) func(http.Handler) http.Handler {
		return httpapi.Limit(c, rate, opts...)
	}
}

// twoInstances returns the Limit of two instances of a service that use one node.
func twoInstances(t *testing.T) (first, second limitFunc) {
	t.Helper()
	api := httpapi.New(httpapi.Options{Node: testnode.Start(t, murmurate.Options{})}).Handler()
	return limitThrough(t, api), limitThrough(t, api)
}

// plainRouter sets no pattern, like gorilla/mux and httprouter.
type plainRouter map[string]http.Handler

func (p plainRouter) ServeHTTP(w http.ResponseWriter, r *http.Request) { p[r.URL.Path].ServeHTTP(w, r) }

var (
	countedApart    = []string{"GET /a/x 200", "GET /a/x 429", "GET /a/x 429", "GET /b/x 200", "GET /b/x 429"}
	countedTogether = []string{"GET /a/x 200", "GET /a/x 429", "GET /b/x 429"}
)

var limitedRouters = map[string]struct {
	build    func(mux *http.ServeMux, limit limitFunc)
	requests []string
}{
	"one limit on two routes": {func(mux *http.ServeMux, limit limitFunc) {
		once := limit("1/h")
		mux.Handle("GET /a/x", once(welcome))
		mux.Handle("GET /b/x", once(welcome))
	}, countedApart},
	"one limited handler on two routes": {func(mux *http.ServeMux, limit limitFunc) {
		limited := limit("1/h")(welcome)
		mux.Handle("/a/x", limited)
		mux.Handle("/b/x", limited)
	}, countedApart},
	"a loop over a map": {func(mux *http.ServeMux, limit limitFunc) {
		for pattern, rate := range map[string]string{"/a/": "1/h", "/b/x": "1/h", "/c/": "2/h", "/d/": "3/h"} {
			mux.Handle(pattern, limit(rate)(welcome))
		}
	}, countedApart},
	"nested muxes from one helper": {func(mux *http.ServeMux, limit limitFunc) {
		mount := func(prefix string) {
			inner := http.NewServeMux()
			inner.Handle("GET /x", limit("1/h")(welcome))
			mux.Handle(prefix+"/", http.StripPrefix(prefix, inner))
		}
		mount("/a")
		mount("/b")
	}, countedApart},
	"a loop in a router without patterns": {func(mux *http.ServeMux, limit limitFunc) {
		router := plainRouter{}
		once := limit("1/h")
		for _, route := range []string{"/a/x", "/b/x"} {
			router[route] = once(welcome)
		}
		mux.Handle("/", router)
	}, countedApart},
	"a router that the first request builds": {func(mux *http.ServeMux, limit limitFunc) {
		router := sync.OnceValue(func() http.Handler {
			return plainRouter{"/a/x": limit("1/h")(welcome), "/b/x": limit("1/h")(welcome)}
		})
		mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) { router().ServeHTTP(w, r) })
	}, countedApart},
	"a whole router": {func(mux *http.ServeMux, limit limitFunc) {
		inner := http.NewServeMux()
		inner.Handle("/a/x", welcome)
		inner.Handle("/b/x", welcome)
		mux.Handle("/", limit("1/h")(inner))
	}, countedTogether},
	"wrapped for each request": {func(mux *http.ServeMux, limit limitFunc) {
		once := limit("1/h")
		routes := plainRouter{"/a/x": welcome, "/b/x": http.NotFoundHandler()}
		mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) { once(routes[r.URL.Path]).ServeHTTP(w, r) })
	}, countedTogether},
	"wrapped for each request in another goroutine": {func(mux *http.ServeMux, limit limitFunc) {
		once := limit("1/h")
		mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
			var serving sync.WaitGroup
			serving.Go(func() { once(welcome).ServeHTTP(w, r) })
			serving.Wait()
		})
	}, countedTogether},
	"wildcards and methods": {func(mux *http.ServeMux, limit limitFunc) {
		mux.Handle("/users/{id}", limit("1/h")(welcome))
	}, []string{"GET /users/1 200", "GET /users/2 429", "HEAD /users/1 429", "BREW /%75sers/a%2Fb 429", "GET http://other.test/users/1 429"}},
	"stacked limits": {func(mux *http.ServeMux, limit limitFunc) {
		byUser := limit("1/h", httpapi.WithKey(httpapi.ByHeader("User")))
		mux.Handle("/x", limit("9/day")(limit("3/h")(byUser(welcome))))
	}, []string{"GET /x 200 User:a", "GET /x 429 User:a", "GET /x 200 User:b", "GET /x 429 User:c"}},
	"stacked limits that differ only in what they skip": {func(mux *http.ServeMux, limit limitFunc) {
		writes := limit("1/h", httpapi.WithSkip(func(r *http.Request) bool { return r.Method == http.MethodGet }))
		mux.Handle("/x", writes(limit("3/h")(welcome)))
	}, []string{"GET /x 200", "PUT /x 200", "PUT /x 429", "GET /x 200", "GET /x 429"}},
	"missing and odd keys": {func(mux *http.ServeMux, limit limitFunc) {
		user := httpapi.ByFunc(func(r *http.Request) string { return r.Header.Get("User") })
		byHeader := limit("9/h", httpapi.WithKey(httpapi.ByHeader("User")))
		mux.Handle("/x", limit("1/h", httpapi.WithKey(user))(byHeader(welcome)))
	}, []string{"GET /x 200", "GET /x 429", "GET /x 200 User:\xff", "GET /x 200 User:" + strings.Repeat("a", 5000)}},
	"a cost": {func(mux *http.ServeMux, limit limitFunc) {
		mux.Handle("/x", limit("3/h", httpapi.WithCost(func(*http.Request) int64 { return 2 }))(welcome))
	}, []string{"GET /x 200", "GET /x 429"}},
}

func TestLimitFindsTheCounterOfARoute(t *testing.T) {
	t.Parallel()
	for name, tt := range limitedRouters {
		build := func(limit limitFunc) http.Handler {
			mux := http.NewServeMux()
			tt.build(mux, limit)
			return mux
		}
		t.Run(name+", built once per test", func(t *testing.T) {
			t.Parallel()
			for range 2 {
				wantStatuses(t, build(murmurate.Limit), tt.requests...)
			}
		})
		t.Run(name+", in two instances", func(t *testing.T) {
			t.Parallel()
			first, second := twoInstances(t)
			instances := []http.Handler{build(first), build(second)}
			for i, request := range tt.requests {
				wantStatuses(t, instances[i%2], request)
			}
		})
	}
}

func TestLimitSurvivesADeployThatMovesRoutesAndChangesTheCount(t *testing.T) {
	t.Parallel()
	oldLimit, newLimit := twoInstances(t)
	before := http.NewServeMux()
	before.Handle("POST /login", oldLimit("1/h")(welcome))
	wantStatuses(t, before, "POST /login 200")

	after := http.NewServeMux()
	after.Handle("POST /signup", newLimit("1/h")(welcome))
	after.Handle("POST /login", newLimit("2 per hour")(newLimit("9/day")(welcome)))
	wantStatuses(t, after, "POST /signup 200", "POST /login 200", "POST /login 429")
}

func TestLimitThatIsCreatedForEachRequestStillLimits(t *testing.T) {
	t.Parallel()
	node := testnode.Start(t, murmurate.Options{})
	app := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { node.Limit("1/h")(welcome).ServeHTTP(w, r) })
	wantStatuses(t, app, countedTogether...)
}

func TestLimitIgnoresACleanedPath(t *testing.T) {
	t.Parallel()
	mux := http.NewServeMux()
	mux.Handle("/login", testnode.Start(t, murmurate.Options{}).Limit("1/h")(welcome))
	app := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.URL.Path = path.Clean(strings.ToLower(r.URL.Path))
		mux.ServeHTTP(w, r)
	})
	wantStatuses(t, app, "GET /login 200", "GET /Login/ 429", "GET //login 429", "GET /x/%2e%2e/login 429")
}

func TestLimitsWithOneNameShareACounterAndChargeItOnce(t *testing.T) {
	t.Parallel()
	remote, _ := twoInstances(t)
	for _, limit := range []limitFunc{remote, testnode.Start(t, murmurate.Options{}).Limit} {
		name := httpapi.WithName("sign in")
		mux := http.NewServeMux()
		mux.Handle("/a", limit("2/h", name)(limit("2/h", name)(welcome)))
		mux.Handle("/b", limit("2/h", name)(welcome))
		wantStatuses(t, mux, "GET /a 200", "GET /b 200", "GET /b 429")
	}
}

func TestDotsInAWildcardGetNoSecondCounter(t *testing.T) {
	t.Parallel()
	mux := http.NewServeMux()
	mux.Handle("/users/{id}", testnode.Start(t, murmurate.Options{}).Limit("1/h")(welcome))
	wantStatuses(t, http.StripPrefix("/api", mux), "GET /api/users/1 200", "GET /api/users/..%2F..%2F1 429")
}

func TestStackedLimitsWithOneNameEnforceTheLowerCount(t *testing.T) {
	t.Parallel()
	node := testnode.Start(t, murmurate.Options{})
	name := httpapi.WithName("sign in")
	app := node.Limit("9/h", name)(node.Limit("2/h", name)(welcome))
	wantStatuses(t, app, "GET / 200", "GET / 200", "GET / 429")
}

func TestOuterMiddlewareSeesThePattern(t *testing.T) {
	t.Parallel()
	node := testnode.WithPolicies(t, policy.Policy{Name: "api", Limits: []limiter.Limit{limiter.PerHour(9)}})
	mux := http.NewServeMux()
	mux.Handle("GET /users/{id}", welcome)
	for name, limited := range map[string]http.Handler{
		"a limit":    node.Limit("9/h")(mux),
		"named":      node.Limit("9/h", httpapi.WithName("all"))(mux),
		"stacked":    node.Limit("9/day")(node.Limit("9/min")(mux)),
		"skipped":    node.Limit("9/s", httpapi.WithSkip(func(*http.Request) bool { return true }))(mux),
		"a policy's": httpapi.Middleware(node, httpapi.ByHost())(mux),
	} {
		r := httptest.NewRequest(http.MethodGet, "/users/7", nil)
		limited.ServeHTTP(httptest.NewRecorder(), r)
		if r.Pattern != "GET /users/{id}" {
			t.Errorf("%s: the pattern is %q", name, r.Pattern)
		}
	}
}

func TestRequestThatIsServedAgainKeepsItsCounter(t *testing.T) {
	t.Parallel()
	mux := http.NewServeMux()
	mux.Handle("/x", welcome)
	app := murmurate.Limit("2/h")(mux)
	r := httptest.NewRequest(http.MethodGet, "/x", nil)
	for _, want := range []int{200, 200, 429} {
		w := httptest.NewRecorder()
		app.ServeHTTP(w, r)
		if w.Code != want {
			t.Errorf("got %d, want %d", w.Code, want)
		}
	}
}

func TestLimitWarnsIfItsKeyNeedsARouter(t *testing.T) {
	t.Parallel()
	tenant := httpapi.ByPathValue("tenant")
	for _, tt := range []struct {
		key              httpapi.Key
		pattern, warning string
	}{
		{tenant, "/{tenant}/", ""},
		{tenant, "/a/{tenant...}", ""},
		{tenant, "/{tennant}/", "ByPathValue"},
		{httpapi.Join(httpapi.ByMethod(), tenant), "/", "ByPathValue"},
		{httpapi.FirstOf(tenant, httpapi.ByHost()), "/a/", ""},
		{httpapi.FirstOf(tenant, httpapi.ByHost()), "", "ByPathValue"},
		{httpapi.ByPattern(), "/a/", ""},
		{httpapi.ByPattern(), "", "ByPattern"},
	} {
		var log testkit.Log
		app := testnode.Start(t, murmurate.Options{Logger: log.Logger()}).Limit("9/h", httpapi.WithKey(tt.key))(welcome)
		if tt.pattern != "" {
			mux := http.NewServeMux()
			mux.Handle(tt.pattern, app)
			app = mux
		}
		wantStatuses(t, app, "GET /a/ 200", "GET /a/ 200")
		wantWarning(t, &log, tt.warning)
	}
}
