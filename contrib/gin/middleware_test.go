package murmurategin_test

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

	"github.com/gin-gonic/gin"

	murmurategin "github.com/murmurate/murmurate/contrib/gin"
	"github.com/murmurate/murmurate/httpapi"
)

func init() { gin.SetMode(gin.ReleaseMode) }

func ok(c *gin.Context) { c.String(http.StatusOK, "ok") }

func newRouter(middleware ...gin.HandlerFunc) *gin.Engine {
	router := gin.New()
	router.Use(gin.RecoveryWithWriter(io.Discard))
	router.Use(middleware...)
	return router
}

func TestDenialAbortsTheChain(t *testing.T) {
	var logged, reached int
	var aborted bool
	router := newRouter(
		func(c *gin.Context) {
			c.Next()
			logged = c.Writer.Status()
			aborted = c.IsAborted()
		},
		murmurategin.Middleware(testnode.WithPolicies(t, perHour("api", 1)), byKey),
		func(*gin.Context) { reached++ },
	)
	router.Any("/", func(c *gin.Context) {
		if d, ok := httpapi.DecisionFrom(c.Request.Context()); !ok || d.Policy != "api" {
			t.Errorf("the handler has the decision %+v", d)
		}
	})
	if w := send(router, "GET /"); w.Code != 200 || w.Header().Get("RateLimit-Remaining") != "0" || aborted {
		t.Errorf("first request: %d %v, aborted %v", w.Code, w.Header(), aborted)
	}
	w := send(router, "GET /")
	if w.Code != 429 || w.Header().Get("Retry-After") == "" || !strings.Contains(w.Body.String(), "limit exceeded: api") {
		t.Errorf("second request: %d %v %s", w.Code, w.Header(), w.Body)
	}
	wantStatuses(t, router, "HEAD / 429", "GET /missing 429")
	if reached != 1 || logged != 429 || !aborted {
		t.Errorf("the chain ran %d times; earlier middleware saw status %d, aborted %v", reached, logged, aborted)
	}
}

func TestRoutesAsKeys(t *testing.T) {
	for name, test := range map[string]struct {
		key      httpapi.Key
		requests []string
	}{
		"parameter": {httpapi.ByPathValue("tenant"), []string{"GET /acme/orders 200", "GET /other/orders 200", "GET /acme/users 429", "GET /%61cme/orders 429"}},
		"pattern":   {httpapi.ByPattern(), []string{"GET /acme/orders 200", "GET /acme/users 200", "GET /other/orders 429"}},
	} {
		t.Run(name, func(t *testing.T) {
			router := newRouter(murmurategin.Middleware(testnode.WithPolicies(t, perHour("api", 1)), test.key))
			router.GET("/:tenant/orders", ok)
			router.GET("/:tenant/users", ok)
			wantStatuses(t, router, test.requests...)
		})
	}
}

func TestContextValuesAsKeysAndAttributes(t *testing.T) {
	byAttribute := perHour("api", 1)
	byAttribute.Key = []string{"attr:user"}
	own := httpapi.WithAttributes(func(r *http.Request, _ string) string { return murmurategin.Context(r).Query("user") })
	for name, limit := range map[string]gin.HandlerFunc{
		"key":            murmurategin.Middleware(testnode.WithPolicies(t, perHour("api", 1)), murmurategin.ByValue("user")),
		"attribute":      murmurategin.Middleware(testnode.WithPolicies(t, byAttribute), byKey),
		"remote client":  murmurategin.Middleware(remote(t, testnode.WithPolicies(t, byAttribute)), byKey),
		"own attributes": murmurategin.Middleware(testnode.WithPolicies(t, byAttribute), byKey, own),
	} {
		t.Run(name, func(t *testing.T) {
			router := newRouter(func(c *gin.Context) {
				if name != "own attributes" {
					c.Set("user", c.Query("user"))
				}
			}, limit)
			router.GET("/", ok)
			wantStatuses(t, router, "GET /?user=ana 200", "GET /?user=bo 200", "GET /?user=ana 429")
		})
	}
}

func TestCostAfterSeesWhatTheClientGets(t *testing.T) {
	for name, test := range map[string]struct {
		status  int
		handler gin.HandlerFunc
	}{
		"nothing":        {200, func(*gin.Context) {}},
		"JSON":           {201, func(c *gin.Context) { c.JSON(201, gin.H{"id": 7}) }},
		"status alone":   {403, func(c *gin.Context) { c.Status(403) }},
		"changed status": {409, func(c *gin.Context) { c.Status(200); c.Status(409); c.Writer.WriteString("taken") }},
		"late status":    {200, func(c *gin.Context) { c.Writer.WriteString("sent"); c.Status(500) }},
		"abort":          {401, func(c *gin.Context) { c.AbortWithError(401, errors.New("no")) }},
		"flush":          {202, func(c *gin.Context) { c.Status(202); c.Writer.Flush() }},
		"file":           {200, func(c *gin.Context) { c.File("go.mod") }},
		"panic":          {500, func(c *gin.Context) { c.Status(200); panic("broken") }},
	} {
		t.Run(name, func(t *testing.T) {
			node := testnode.WithPolicies(t, perHour("outer", 10), perHour("inner", 10))
			outer, outerSeen := costOfThree()
			inner, innerSeen := costOfThree()
			key := httpapi.ByFunc(func(*http.Request) string { return "k" })
			router := newRouter(murmurategin.Middleware(node, key, outer, httpapi.WithPolicy("outer")))
			router.GET("/", murmurategin.Middleware(node, key, inner, httpapi.WithPolicy("inner")), test.handler)
			status, body := get(t, serve(t, router))
			want := outcome{test.status, int64(len(body))}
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

func TestEarlierMiddlewareCanStillWriteTheResponse(t *testing.T) {
	cost, _ := costOfThree()
	router := newRouter(
		func(c *gin.Context) { c.Next(); c.String(502, "%s", c.Errors.Last()) },
		murmurategin.Middleware(testnode.WithPolicies(t, perHour("api", 10)), byKey, cost),
	)
	router.GET("/", func(c *gin.Context) { c.Error(errors.New("upstream")) })
	if w := send(router, "GET /"); w.Code != 502 || w.Body.String() != "upstream" {
		t.Errorf("got %d %s", w.Code, w.Body)
	}
}

func TestSlotIsHeldUntilTheHandlerEnds(t *testing.T) {
	router := newRouter(murmurategin.Middleware(testnode.WithPolicies(t, oneAtATime()), byKey))
	router.GET("/", ok)
	router.GET("/panic", func(*gin.Context) {
		wantStatuses(t, router, "GET / 429")
		panic("broken")
	})
	wantStatuses(t, router, "GET /panic 500", "GET / 200", "GET / 200")
}

func TestStreamingAndHijacking(t *testing.T) {
	cost, seen := costOfThree()
	for _, opt := range []httpapi.Option{nil, cost} {
		read := make(chan struct{})
		router := newRouter(murmurategin.Middleware(testnode.WithPolicies(t, perHour("api", 10)), byKey, opt))
		router.GET("/events", func(c *gin.Context) {
			if err := http.NewResponseController(c.Writer).SetWriteDeadline(time.Now().Add(time.Minute)); err != nil {
				t.Error(err)
			}
			c.Stream(func(w io.Writer) bool { io.WriteString(w, "first\n"); return false })
			<-read
		})
		router.GET("/raw", func(c *gin.Context) {
			conn, _, err := c.Writer.Hijack()
			if err != nil {
				t.Error(err)
				return
			}
			defer conn.Close()
			io.WriteString(conn, "HTTP/1.1 200 OK\r\nConnection: close\r\n\r\nraw")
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
	router := newRouter(murmurategin.Middleware(testnode.WithPolicies(t, login), byKey))
	router.POST("/", func(c *gin.Context) { io.Copy(c.Writer, c.Request.Body) })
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
	router := newRouter(murmurategin.Middleware(testnode.WithPolicies(t, perHour("api", 1)), byKey))
	router.POST("/", func(c *gin.Context) {
		if err := c.Request.ParseMultipartForm(1); err != nil {
			t.Error(err)
		}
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
	router := newRouter(murmurategin.Middleware(testnode.WithPolicies(t, perHour("api", 1)), byKey, httpapi.WithCORS("https://app.example.com")))
	router.GET("/", func(c *gin.Context) { c.Header("Access-Control-Expose-Headers", "X-Own"); c.Status(204) })
	w := httptest.NewRecorder()
	r := httptest.NewRequest(http.MethodGet, "/", nil)
	r.Header.Set("Origin", "https://app.example.com")
	router.ServeHTTP(w, r)
	if exposed := strings.ToLower(strings.Join(w.Result().Header["Access-Control-Expose-Headers"], ",")); !strings.Contains(exposed, "x-own") || !strings.Contains(exposed, "ratelimit") {
		t.Errorf("exposed are %q", exposed)
	}
}

func TestMisuseDoesNotOpenTheRoute(t *testing.T) {
	router := newRouter(murmurategin.Middleware(nil, byKey))
	router.GET("/", func(*gin.Context) { t.Error("the handler ran") })
	wantStatuses(t, router, "GET / 500")
}
