package routescope

import (
	"hash/maphash"
	"reflect"
	"runtime"
	"strconv"
	"strings"
)

// caller describes the code that creates a limit, or wraps a handler in one.
type caller struct {
	function  string // the innermost one, apart from the Limit functions themselves
	line      string // the position in that function
	wrapper   string // the innermost position outside package httpapi
	stack     uint64 // a hash of the call stack, which means nothing to another process
	inRequest bool   // it serves a request, so it runs again for the next one

	chiFunctions []string // those of the chi router that are among the callers, innermost first
}

const httpapiPrefix = "github.com/murmurate/murmurate/httpapi."

var stackSeed = maphash.MakeSeed()

// findCaller describes the caller of this package.
func findCaller() caller {
	const ownFrames = 3 // runtime.Callers, this function and the exported one
	var counters [64]uintptr
	depth := runtime.Callers(ownFrames, counters[:])
	c := caller{stack: maphash.Comparable(stackSeed, counters)}
	frames := runtime.CallersFrames(counters[:depth])
	for more := true; more; {
		var frame runtime.Frame
		frame, more = frames.Next()
		name := frame.Function
		isLimit := strings.HasSuffix(name, ".Limit") || strings.HasSuffix(name, ".LimitOn")
		if c.function == "" && !isLimit {
			c.function = name
			c.line = frame.File + ":" + strconv.Itoa(frame.Line)
		}
		if c.wrapper == "" && !strings.HasPrefix(name, httpapiPrefix) {
			c.wrapper = frame.File + ":" + strconv.Itoa(frame.Line)
		}
		switch {
		case strings.HasPrefix(name, "sync.(*Once)"):
			return c // a router that the first request builds is still built only once
		case servesRequest(name):
			c.inRequest = true
			return c
		case strings.HasPrefix(name, chiPackage):
			c.chiFunctions = append(c.chiFunctions, name)
		}
	}
	return c
}

// servesRequest reports whether a function is a handler, or the server of fasthttp and Fiber.
func servesRequest(function string) bool {
	return strings.HasSuffix(function, ".ServeHTTP") || strings.HasPrefix(function, "github.com/valyala/fasthttp.(*Server).")
}

// calledDuringRequest reports whether any caller serves a request, also beyond a sync.Once.
func calledDuringRequest() bool {
	var counters [256]uintptr
	depth := runtime.Callers(0, counters[:])
	frames := runtime.CallersFrames(counters[:depth])
	for more := true; more; {
		var frame runtime.Frame
		frame, more = frames.Next()
		if servesRequest(frame.Function) {
			return true
		}
	}
	return false
}

// nameOf returns the qualified name of a function, or that of the type of any other value but nil.
func nameOf(v any) string {
	value := reflect.ValueOf(v)
	if value.Kind() != reflect.Func {
		return value.Type().String()
	}
	return runtime.FuncForPC(value.Pointer()).Name()
}
