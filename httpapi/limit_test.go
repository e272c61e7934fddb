package httpapi

import (
	"net/http"
	"reflect"
	"runtime"
	"strings"
	"testing"
)

// The name of a route's counter includes that of the handler inside the limit, which may be another
// middleware. If a release changed it, old and new instances would each admit the whole count.
func TestLimitKeepsTheNamesOfInnerMiddleware(t *testing.T) {
	t.Parallel()
	node := newFake(t, api())
	for function, inner := range map[string]http.Handler{
		"Middleware":             Middleware(node, ByHost())(nothing),
		"(*rateLimit).wrapNamed": Limit(node, "9/min", WithName("inner"))(nothing),
	} {
		name := runtime.FuncForPC(reflect.ValueOf(inner).Pointer()).Name()
		// The rest of the name depends on what the compiler inlines.
		if !strings.HasPrefix(name, "github.com/murmurate/murmurate/httpapi."+function) {
			t.Errorf("the handler of %s is named %s", function, name)
		}
	}
}
