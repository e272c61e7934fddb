package murmurategin

import (
	"net/http"
	"reflect"
	"slices"
	"strings"
	"sync"
	"unsafe"

	"github.com/gin-gonic/gin"
)

// placement finds the routes that a limit was added to.
//
// A request shows only its own route. If that named the counter, a limit in Use or Group would admit
// its whole count on every route, and one in Any on every method. Gin has no public way to list the
// middleware of its routes, so this file reads the engine's private fields, and never writes them.
// If a version of gin has other fields, the limit is known by its order, and logs a warning.
type placement struct {
	limit gin.HandlerFunc
	// routes holds the results of findRoute by a route's path, since several engines may have the limit.
	routes sync.Map
}

// find returns the result of [exchange.LimitedRoute].
func (p *placement) find(c *gin.Context) string {
	found, known := p.routes.Load(c.FullPath())
	if !known {
		found = findRoute(c, p.limit)
		p.routes.Store(c.FullPath(), found)
	}
	return found.(string)
}

// route is a method and a path that were registered.
type route struct{ method, path string }

func findRoute(c *gin.Context, limit gin.HandlerFunc) string {
	pointer := field(reflect.ValueOf(c), "engine", reflect.Pointer)
	if !pointer.IsValid() || pointer.Type() != reflect.TypeFor[*gin.Engine]() || pointer.IsNil() {
		return ""
	}
	engine := (*gin.Engine)(pointer.UnsafePointer())
	if contains(engine.Handlers, limit) {
		return "/"
	}

	var routes []route
	for _, tree := range elements(pointer, "trees") {
		method := field(tree, "method", reflect.String)
		for _, path := range pathsWith(field(tree, "root", reflect.Pointer), limit) {
			routes = append(routes, route{method.String(), path})
		}
	}
	return describe(routes)
}

// pathsWith returns the paths at and below a node of gin's tree whose handlers include limit.
func pathsWith(node reflect.Value, limit gin.HandlerFunc) []string {
	handlers := field(node, "handlers", reflect.Slice)
	path := field(node, "fullPath", reflect.String)
	if !handlers.IsValid() || !path.IsValid() || handlers.Type() != reflect.TypeFor[gin.HandlersChain]() {
		return nil
	}
	var paths []string
	chain := unsafe.Slice((*gin.HandlerFunc)(handlers.UnsafePointer()), handlers.Len()) //nolint:gosec // the type is checked above
	if contains(chain, limit) {
		paths = append(paths, path.String())
	}
	for _, child := range elements(node, "children") {
		paths = append(paths, pathsWith(child, limit)...)
	}
	return paths
}

// describe returns the methods and the path of routes that have one path, or else their subtree.
// It returns "" if they have nothing in common.
func describe(routes []route) string {
	if len(routes) == 0 {
		return ""
	}
	var methods []string
	common := strings.Split(routes[0].path, "/")
	onePath := true
	for _, r := range routes {
		methods = append(methods, r.method)
		onePath = onePath && r.path == routes[0].path
		common = commonPrefix(common, strings.Split(r.path, "/"))
	}
	path := strings.Join(common, "/")
	switch {
	case !onePath && path == "":
		return ""
	case !onePath:
		return path + "/*"
	case slices.Contains(methods, http.MethodConnect) && slices.Contains(methods, http.MethodTrace):
		return path // Any has registered every method
	}
	slices.Sort(methods)
	return strings.Join(methods, ",") + " " + path
}

func commonPrefix(a, b []string) []string {
	length := 0
	for length < min(len(a), len(b)) && a[length] == b[length] {
		length++
	}
	return a[:length]
}

// contains reports whether chain has that very closure. All limits have the same code, which is
// all that package reflect can compare.
func contains(chain []gin.HandlerFunc, limit gin.HandlerFunc) bool {
	return slices.ContainsFunc(chain, func(h gin.HandlerFunc) bool { return closureOf(h) == closureOf(limit) })
}

func closureOf(h gin.HandlerFunc) unsafe.Pointer {
	return *(*unsafe.Pointer)(unsafe.Pointer(&h)) //nolint:gosec // a function value is a pointer to its closure
}

// field returns a field of a struct or of a pointer to one. The result is invalid unless it has that kind.
func field(v reflect.Value, name string, kind reflect.Kind) reflect.Value {
	v = reflect.Indirect(v)
	if v.Kind() != reflect.Struct || v.FieldByName(name).Kind() != kind {
		return reflect.Value{}
	}
	return v.FieldByName(name)
}

// elements returns the elements of a field that is a slice.
func elements(v reflect.Value, name string) []reflect.Value {
	slice := field(v, name, reflect.Slice)
	if !slice.IsValid() {
		return nil
	}
	values := make([]reflect.Value, slice.Len())
	for i := range values {
		values[i] = slice.Index(i)
	}
	return values
}
