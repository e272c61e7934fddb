package murmurateecho_test

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/testnode"

	"github.com/labstack/echo/v5"
	"github.com/labstack/echo/v5/middleware"

	murmurateecho "github.com/murmurate/murmurate/contrib/echo"
	"github.com/murmurate/murmurate/httpapi"
)

func ok(c *echo.Context) error { return c.String(http.StatusOK, "ok") }

func newRouter(chain ...echo.MiddlewareFunc) *echo.Echo {
	router := echo.New()
	router.Use(middleware.Recover())
	router.Use(chain...)
	return router
}

// around makes middleware of f.
func around(f func(c *echo.Context, next echo.HandlerFunc) error) echo.MiddlewareFunc {
	return func(next echo.HandlerFunc) echo.HandlerFunc {
		return func(c *echo.Context) error { return f(c, next) }
	}
}

// logger records what earlier middleware sees once the chain has returned.
func logger(status *int, returned *error) echo.MiddlewareFunc {
	return around(func(c *echo.Context, next echo.HandlerFunc) error {
		*returned = next(c)
		_, *status = echo.ResolveResponseStatus(c.Response(), *returned)
		return *returned
	})
}

func TestDenialEndsTheChain(t *testing.T) {
	var logged, reached int
	var returned error
	router := newRouter(logger(&logged, &returned), murmurateecho.Middleware(testnode.WithPolicies(t, perHour("api", 1)), byKey))
	router.Any("/", func(c *echo.Context) error {
		reached++
		if d, ok := httpapi.DecisionFrom(c.Request().Context()); !ok || d.Policy != "api" {
			t.Errorf("the handler has the decision %+v", d)
		}
		return ok(c)
	})
	if w := send(router, "GET /"); w.Code != 200 || w.Header().Get("RateLimit-Remaining") != "0" {
		t.Errorf("first request: %d %v", w.Code, w.Header())
	}
	w := send(router, "GET /")
	if w.Code != 429 || w.Header().Get("Retry-After") == "" || !strings.Contains(w.Body.String(), "limit exceeded: api") {
		t.Errorf("second request: %d %v %s", w.Code, w.Header(), w.Body)
	}
	wantStatuses(t, router, "HEAD / 429", "GET /missing 429")
	if reached != 1 || logged != 429 || returned != nil {
		t.Errorf("the handler ran %d times; earlier middleware saw status %d, error %v", reached, logged, returned)
	}
}

func TestRoutesAsKeys(t *testing.T) {
	for name, test := range map[string]struct {
		key      httpapi.Key
		requests []string
	}{
		"parameter": {httpapi.ByPathValue("tenant"), []string{"GET /acme/orders 200", "GET /other/orders 200", "GET /acme/users 429", "GET /%61cme/orders 429", "GET /%2561cme/orders 200"}},
		"pattern":   {httpapi.ByPattern(), []string{"GET /acme/orders 200", "GET /acme/users 200", "GET /other/orders 429"}},
	} {
		t.Run(name, func(t *testing.T) {
			router := newRouter(murmurateecho.Middleware(testnode.WithPolicies(t, perHour("api", 1)), test.key))
			router.GET("/:tenant/orders", ok)
			router.GET("/:tenant/users", ok)
			wantStatuses(t, router, test.requests...)
		})
	}
}

func TestContextValuesAsKeysAndAttributes(t *testing.T) {
	byAttribute := perHour("api", 1)
	byAttribute.Key = []string{"attr:user"}
	own := httpapi.WithAttributes(func(r *http.Request, _ string) string { return murmurateecho.Context(r).QueryParam("user") })
	for name, limit := range map[string]echo.MiddlewareFunc{
		"key":            murmurateecho.Middleware(testnode.WithPolicies(t, perHour("api", 1)), murmurateecho.ByValue("user")),
		"attribute":      murmurateecho.Middleware(testnode.WithPolicies(t, byAttribute), byKey),
		"remote client":  murmurateecho.Middleware(remote(t, testnode.WithPolicies(t, byAttribute)), byKey),
		"own attributes": murmurateecho.Middleware(testnode.WithPolicies(t, byAttribute), byKey, own),
	} {
		t.Run(name, func(t *testing.T) {
			router := newRouter(around(func(c *echo.Context, next echo.HandlerFunc) error {
				if name != "own attributes" {
					c.Set("user", c.QueryParam("user"))
				}
				return next(c)
			}), limit)
			router.GET("/", ok)
			wantStatuses(t, router, "GET /?user=ana 200", "GET /?user=bo 200", "GET /?user=ana 429")
		})
	}
}

func TestCostAfterSeesWhatTheClientGets(t *testing.T) {
	for name, test := range map[string]struct {
		status  int
		handler echo.HandlerFunc
	}{
		"nothing":      {200, func(*echo.Context) error { return nil }},
		"JSON":         {201, func(c *echo.Context) error { return c.JSON(201, map[string]int{"id": 7}) }},
		"invalid JSON": {500, func(c *echo.Context) error { return c.JSON(200, func() {}) }},
		"status alone": {403, func(c *echo.Context) error { return c.NoContent(403) }},
		"HTTP error":   {401, func(*echo.Context) error { return echo.NewHTTPError(401, "wrong password") }},
		"other error":  {500, func(*echo.Context) error { return errors.New("broken") }},
		"late error":   {200, func(c *echo.Context) error { ok(c); return errors.New("broken") }},
		"file":         {200, func(c *echo.Context) error { return c.File("go.mod") }},
		"panic":        {500, func(*echo.Context) error { panic("broken") }},
	} {
		t.Run(name, func(t *testing.T) {
			node := testnode.WithPolicies(t, perHour("outer", 10), perHour("inner", 10))
			outer, outerSeen := costOfThree()
			inner, innerSeen := costOfThree()
			key := httpapi.ByFunc(func(*http.Request) string { return "k" })
			router := newRouter(murmurateecho.Middleware(node, key, outer, httpapi.WithPolicy("outer")))
			router.GET("/", test.handler, murmurateecho.Middleware(node, key, inner, httpapi.WithPolicy("inner")))
			status, body := get(t, serve(t, router))
			want := outcome{test.status, int64(len(body))}
			if name == "panic" { // Recover writes the body afterwards
				want.bytes = 0
			}
			if a, b := <-outerSeen, <-innerSeen; status != test.status || a != want || b != want {
				t.Errorf("the client got %d, the cost functions %v and %v, want %v", status, a, b, want)
			}
			testkit.Eventually(t, "the cost is settled", func() bool {
				d, err := node.Peek(t.Context(), "inner", "k")
				return err == nil && d.Remaining == 7
			})
		})
	}
}

func TestErrorReachesEarlierMiddlewareAndIsAnsweredOnce(t *testing.T) {
	cost, seen := costOfThree()
	for _, opt := range []httpapi.Option{nil, cost} {
		var logged int
		var returned error
		router := newRouter(logger(&logged, &returned), murmurateecho.Middleware(testnode.WithPolicies(t, perHour("api", 10)), byKey, opt))
		router.HTTPErrorHandler = func(c *echo.Context, _ error) { c.JSON(418, "own") } // does not check Committed
		router.GET("/", func(*echo.Context) error { return io.ErrUnexpectedEOF })
		router.GET("/ok", ok)
		if w := send(router, "GET /"); w.Code != 418 || w.Body.String() != "\"own\"\n" || !errors.Is(returned, io.ErrUnexpectedEOF) {
			t.Errorf("got %d %q; earlier middleware saw %v", w.Code, w.Body, returned)
		}
		if opt != nil && logged != 418 {
			t.Errorf("earlier middleware saw status %d", logged)
		}
		if w := send(router, "GET /ok"); w.Body.String() != "ok" {
			t.Errorf("the next request got %d %q", w.Code, w.Body)
		}
	}
	if got := <-seen; got != (outcome{418, 6}) {
		t.Errorf("the cost function saw %v", got)
	}
}

func TestErrorResponseThroughGzip(t *testing.T) {
	cost, _ := costOfThree()
	limit := murmurateecho.Middleware(testnode.WithPolicies(t, perHour("api", 10)), byKey, cost)
	for _, router := range []*echo.Echo{newRouter(middleware.Gzip(), limit), newRouter(limit, middleware.Gzip())} {
		router.GET("/", func(*echo.Context) error { return echo.NewHTTPError(401, "no") })
		if status, body := get(t, serve(t, router)); status != 401 || body != `{"message":"no"}`+"\n" {
			t.Errorf("got %d %q", status, body)
		}
	}
}

func TestSlotIsHeldUntilTheHandlerEnds(t *testing.T) {
	router := newRouter(murmurateecho.Middleware(testnode.WithPolicies(t, oneAtATime()), byKey))
	router.GET("/", ok)
	router.GET("/panic", func(*echo.Context) error {
		wantStatuses(t, router, "GET / 429")
		panic("broken")
	})
	wantStatuses(t, router, "GET /panic 500", "GET / 200", "GET / 200")
}

func TestStreamingAndHijacking(t *testing.T) {
	cost, seen := costOfThree()
	for _, opt := range []httpapi.Option{nil, cost} {
		read := make(chan struct{})
		router := newRouter(murmurateecho.Middleware(testnode.WithPolicies(t, perHour("api", 10)), byKey, opt))
		router.GET("/events", func(c *echo.Context) error {
			if err := http.NewResponseController(c.Response()).SetWriteDeadline(time.Now().Add(time.Minute)); err != nil {
				t.Error(err)
			}
			io.WriteString(c.Response(), "first\n")
			c.Response().(http.Flusher).Flush()
			<-read
			return nil
		})
		router.GET("/raw", func(c *echo.Context) error {
			conn, _, err := c.Response().(http.Hijacker).Hijack()
			if err != nil {
				return err
			}
			io.WriteString(conn, "HTTP/1.1 200 OK\r\nConnection: close\r\n\r\nraw")
			return conn.Close()
		})
		url := serve(t, router)
		resp, err := http.Get(url + "/events")
		if err != nil {
			t.Fatal(err)
		}
		if line, err := bufio.NewReader(resp.Body).ReadString('\n'); line != "first\n" {
			t.Errorf("the stream begins with %q, %v", line, err)
		}
		close(read)
		io.Copy(io.Discard, resp.Body)
		if _, body := get(t, url+"/raw"); body != "raw" {
			t.Errorf("the hijacked connection sent %q", body)
		}
	}
	if streamed, hijacked := <-seen, <-seen; streamed != (outcome{200, 6}) || hijacked != (outcome{101, 0}) {
		t.Errorf("the cost function saw %v and %v", streamed, hijacked)
	}
}

func TestHandlerReadsTheBodyAfterAPolicyHas(t *testing.T) {
	login := perHour("login", 1)
	login.Key = []string{"body:user"}
	router := newRouter(murmurateecho.Middleware(testnode.WithPolicies(t, login), byKey))
	router.POST("/", func(c *echo.Context) error { return c.Stream(200, "application/json", c.Request().Body) })
	for _, body := range []string{`{"user":"ana"}`, `{"user":"bo"}`} {
		w := httptest.NewRecorder()
		r := httptest.NewRequest(http.MethodPost, "/", strings.NewReader(body))
		r.Header.Set("Content-Type", "application/json")
		router.ServeHTTP(w, r)
		if w.Body.String() != body {
			t.Errorf("got %d %s, want %s", w.Code, w.Body, body)
		}
	}
}

func TestUploadsLeaveNoTemporaryFiles(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("TMPDIR", dir)
	t.Setenv("TMP", dir) // on Windows
	router := newRouter(murmurateecho.Middleware(testnode.WithPolicies(t, perHour("api", 1)), byKey))
	router.POST("/", func(c *echo.Context) error {
		if err := c.Request().ParseMultipartForm(1); err != nil {
			t.Error(err)
		}
		return nil
	})
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	file, _ := form.CreateFormFile("file", "a.txt")
	io.WriteString(file, "more than fits in memory")
	form.Close()
	if _, err := http.Post(serve(t, router), form.FormDataContentType(), &body); err != nil {
		t.Fatal(err)
	}
	testkit.Eventually(t, "the upload is removed", func() bool { files, _ := os.ReadDir(dir); return len(files) == 0 })
}

func TestCORSHeadersSurviveTheApplications(t *testing.T) {
	router := newRouter(murmurateecho.Middleware(testnode.WithPolicies(t, perHour("api", 1)), byKey, httpapi.WithCORS("https://app.example.com")))
	router.GET("/", func(c *echo.Context) error {
		c.Response().Header().Set("Access-Control-Expose-Headers", "X-Own")
		return c.NoContent(204)
	})
	w := httptest.NewRecorder()
	r := httptest.NewRequest(http.MethodGet, "/", nil)
	r.Header.Set("Origin", "https://app.example.com")
	router.ServeHTTP(w, r)
	if exposed := strings.ToLower(strings.Join(w.Result().Header["Access-Control-Expose-Headers"], ",")); !strings.Contains(exposed, "x-own") || !strings.Contains(exposed, "ratelimit") {
		t.Errorf("exposed are %q", exposed)
	}
}

func TestMisuseDoesNotOpenTheRoute(t *testing.T) {
	router := newRouter(murmurateecho.Middleware(nil, byKey))
	router.GET("/", func(*echo.Context) error { t.Error("the handler ran"); return nil })
	wantStatuses(t, router, "GET / 500")
}
