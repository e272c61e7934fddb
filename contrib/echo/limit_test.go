package murmurateecho_test

import (
	"net/http"
	"testing"

	"github.com/labstack/echo/v5"

	"github.com/murmurate/murmurate"
	murmurateecho "github.com/murmurate/murmurate/contrib/echo"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/testkit/testnode"
)

type limitFunc func(rate string, opts ...httpapi.Option) echo.MiddlewareFunc

func limitedApp(limit limitFunc) http.Handler {
	handler := func(*echo.Context) error { return nil }
	e := echo.NewWithConfig(echo.Config{Router: echo.NewRouter(echo.RouterConfig{AutoHandleHEAD: true})})
	e.Use(limit("12/h"))
	once := limit("1/h")
	e.POST("/login", handler, once)
	e.GET("/login", handler, once)
	e.Any("/users/:id", handler, once)
	group := e.Group("/group", limit("1/h"))
	group.GET("/a", handler)
	group.GET("/b", handler)
	e.GET("/teams/:team", handler, limit("1/h", httpapi.WithKey(httpapi.ByPathValue("team"))))
	return e
}

var limitedRequests = []string{
	"POST /login 200", "POST /login 429", "GET /login 200", "HEAD /login 429",
	"GET /users/1 200", "PUT /users/2 429",
	"GET /group/a 200", "GET /group/b 429",
	"GET /teams/a 200", "GET /teams/a 429", "GET /teams/b 200",
	"GET /missing 404", "GET /teams/c 429", // the application's 12 are used up
}

func TestLimitCountsEachRouterAfresh(t *testing.T) {
	t.Parallel()
	for range 2 {
		wantStatuses(t, limitedApp(murmurateecho.Limit), limitedRequests...)
	}
}

func TestLimitOnIsSharedByInstances(t *testing.T) {
	t.Parallel()
	node := testnode.Start(t, murmurate.Options{})
	var instances []http.Handler
	for _, checker := range []httpapi.Checker{node, remote(t, node)} {
		instances = append(instances, limitedApp(func(rate string, opts ...httpapi.Option) echo.MiddlewareFunc {
			return murmurateecho.LimitOn(checker, rate, opts...)
		}))
	}
	for i, request := range limitedRequests {
		wantStatuses(t, instances[i%2], request)
	}
}
