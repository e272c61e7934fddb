package httpapi

import (
	"log/slog"
	"net/http"
	"time"

	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/internal/base/socket"
)

// cancelWait is how long net/http gets to notice a cancellation that has already arrived.
const cancelWait = 5 * time.Millisecond

// refuseAbandoned refuses a change whose caller has gone, and reports whether it has done so.
//
// A node that has stalled finds requests that timed out long ago. Their callers may have made later
// changes at other nodes, which these would replace.
func (a *API) refuseAbandoned(w http.ResponseWriter, r *http.Request) bool {
	if !abandoned(r) {
		return false
	}
	a.audit(r, slog.LevelWarn, "change not applied: its caller has gone")
	response.WriteProblem(w, response.NewProblem(http.StatusServiceUnavailable,
		"nothing was changed, because the request was canceled: keep the connection open in both directions until the response arrives"))
	return true
}

func abandoned(r *http.Request) bool {
	ctx := r.Context()
	hungUp, known := socket.HungUp(ctx)

	// HTTP/2 cancels a request without closing its connection.
	certain := hungUp || (known && r.ProtoMajor == 1)
	fromNetwork := ctx.Value(http.ServerContextKey) != nil
	if fromNetwork && !certain {
		select {
		case <-ctx.Done():
		case <-time.After(cancelWait):
		}
	}
	return hungUp || ctx.Err() != nil
}
