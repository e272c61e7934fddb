package budget

import (
	"context"
	"net/http"
	"strconv"
	"time"

	"github.com/murmurate/murmurate/httpapi/wire"
	"github.com/murmurate/murmurate/internal/overload"
)

// This file tells how long the caller of a check waits for its HTTP response.
//
// A client that times out applies its failure mode, which usually admits the request. So an overloaded
// node must refuse a check before that.

// assumed is the timeout of a caller that states none. It is the shortest default of our clients.
const assumed = time.Second

// StatedTimeout returns the timeout in the header of r, and whether there is a valid one.
func StatedTimeout(r *http.Request) (time.Duration, bool) {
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
	_, stated := StatedTimeout(r)
	return !stated
}

// DelayedBody is a request body that may have waited for memory.
type DelayedBody interface {
	// Waited returns for how long.
	Waited() time.Duration
}

// CallerContext returns the context of r, with an [overload.Urgency] that says how long its caller waits.
// It is valid until the handler returns. It does not allocate, and looks at the headers only if a check may have to wait.
func CallerContext(r *http.Request) context.Context { return requestContext{r} }

// requestContext must hold only a pointer, so that it fits in an interface value.
type requestContext struct{ request *http.Request }

func (c requestContext) Deadline() (time.Time, bool) { return c.request.Context().Deadline() }
func (c requestContext) Done() <-chan struct{}       { return c.request.Context().Done() }
func (c requestContext) Err() error                  { return c.request.Context().Err() }

func (c requestContext) Value(key any) any {
	if key == (overload.UrgencyKey{}) {
		return c
	}
	return c.request.Context().Value(key)
}

// Urgency implements [overload.UrgencySource].
func (c requestContext) Urgency() overload.Urgency {
	r := c.request
	u := overload.UrgencyOf(r.Context())
	if timeout, stated := StatedTimeout(r); stated {
		u.CallerTimeout = timeout
		u.HasCallerTimeout = true
	} else if !IsBulk(r) {
		u.AssumedTimeout = assumed
	}
	if body, ok := r.Body.(DelayedBody); ok {
		u.AlreadyWaited = body.Waited()
	}
	return u
}
