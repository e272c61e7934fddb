package callertimeout

import (
	"context"
	"net/http"
	"strconv"
	"time"

	"github.com/murmurate/murmurate/internal/overload"
	"github.com/murmurate/murmurate/internal/web/wire"
)

// assumed is the timeout of a caller that states none. It is the shortest default of our clients.
const assumed = time.Second

// Stated returns the timeout in the header of r, and whether there is a valid one.
func Stated(r *http.Request) (time.Duration, bool) {
	values := r.Header[wire.TimeoutHeader]
	if len(values) == 0 {
		return 0, false
	}
	ms, err := strconv.ParseUint(values[0], 10, 40) // more bits could overflow a Duration
	return time.Duration(ms) * time.Millisecond, err == nil
}

// IsBulk reports whether r is a JSON batch of checks from a caller without a known timeout.
func IsBulk(r *http.Request) bool {
	if r.URL.Path != "/v1/check/batch" || r.Header.Get("Content-Type") == wire.MediaType {
		return false
	}
	_, stated := Stated(r)
	return !stated
}

// Delayed is a request body that may have waited for memory.
type Delayed interface {
	// Waited returns for how long.
	Waited() time.Duration
}

// Context returns the context of r with values for [overload.CallerTimeout], [overload.AssumedTimeout]
// and [overload.AlreadyWaited]. It is valid until the handler returns. It does not allocate, and
// looks at the headers only if a check has to wait.
func Context(r *http.Request) context.Context { return requestContext{r} }

// requestContext must hold only a pointer, so that it fits in an interface value.
type requestContext struct{ request *http.Request }

func (c requestContext) Deadline() (time.Time, bool) { return c.request.Context().Deadline() }
func (c requestContext) Done() <-chan struct{}       { return c.request.Context().Done() }
func (c requestContext) Err() error                  { return c.request.Context().Err() }

func (c requestContext) Value(key any) any {
	r := c.request
	switch key.(type) {
	case overload.AlreadyWaited:
		if body, ok := r.Body.(Delayed); ok {
			return body.Waited()
		}
	case overload.CallerTimeout:
		if timeout, stated := Stated(r); stated {
			return timeout
		}
	case overload.AssumedTimeout:
		if !IsBulk(r) {
			return assumed
		}
	}
	return r.Context().Value(key)
}
