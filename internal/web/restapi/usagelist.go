package restapi

import (
	"cmp"
	"context"
	"io"
	"log/slog"
	"mime"
	"net/http"
	"strings"
	"time"

	"github.com/murmurate/murmurate/internal/web/httptext"
	"github.com/murmurate/murmurate/internal/web/problem"
	"github.com/murmurate/murmurate/internal/web/usagelist"
	"github.com/murmurate/murmurate/policy"
)

const usagePath = usagelist.Path

// usageNode is a Node that serves GET /v1/usage, as murmurate.Node does.
type usageNode interface {
	ListUsage(ctx context.Context, q policy.UsageQuery) (policy.UsagePage, error)
}

// listUsage serves GET /v1/usage.
func (a *API) listUsage(w http.ResponseWriter, r *http.Request) {
	values := r.URL.Query()
	q, err := usagelist.ParseQuery(values)
	if writeIfInputError(w, err) {
		return
	}
	q.AddressBits = a.addressBits()
	ctx, release := usagelist.WithBuffer(r.Context())
	defer release()
	r = r.WithContext(ctx)
	switch strings.ToLower(values.Get("format")) {
	case "", "json":
		a.writeUsagePage(w, r, &q)
	case "csv":
		a.streamUsage(w, r, &q)
	default:
		problem.Write(w, problem.Of(problem.Invalid("format", "must be json or csv")))
	}
}

// writeUsagePage answers with one page as JSON.
func (a *API) writeUsagePage(w http.ResponseWriter, r *http.Request, q *policy.UsageQuery) {
	out := &transfer{w: w, contentType: httptext.JSONType[0]}
	page, err := a.readUsage(r.Context(), out, q)
	if err != nil {
		problem.Write(w, problem.Of(err))
		return
	}
	_ = usagelist.WritePage(out, q.Policy, &page) // fails only if the client has gone
}

// streamUsage answers with all pages as CSV, and holds only one at a time.
func (a *API) streamUsage(w http.ResponseWriter, r *http.Request, q *policy.UsageQuery) {
	if q.Sort == "" { // in a sorted list, the page size is the length of the whole list
		q.PageSize = cmp.Or(q.PageSize, policy.MaxUsagePage)
	}
	out := &transfer{w: w, contentType: "text/csv; charset=utf-8"}
	page, err := a.readUsage(r.Context(), out, q)
	if err != nil {
		problem.Write(w, problem.Of(err))
		return
	}
	file := map[string]string{"filename": "usage-" + q.Policy + ".csv"}
	w.Header().Set("Content-Disposition", mime.FormatMediaType("attachment", file))
	_, err = io.WriteString(out, usagelist.CSVHeader)
	if r.Method == http.MethodHead {
		return
	}
	for err == nil {
		if err = usagelist.WriteCSV(out, page.Rows); err != nil {
			break
		}
		if page.NextCursor == "" && !page.CompleteSince.IsZero() {
			_, _ = io.WriteString(out, usagelist.CSVCompleteSince(page.CompleteSince))
			panic(http.ErrAbortHandler) // as after a failure, so that a job which checks only the transfer notices
		}
		if page.NextCursor == "" {
			return
		}
		q.Cursor = page.NextCursor
		page, err = a.readUsage(r.Context(), out, q)
	}
	a.audit(r, slog.LevelWarn, "usage export failed", "policy", q.Policy, "error", err)
	_, _ = io.WriteString(out, usagelist.CSVIncomplete)
	panic(http.ErrAbortHandler) // the status is sent, so only a broken transfer tells the client
}

// readUsage reads one page. The server's timeouts are for slow clients, so they are suspended
// meanwhile: a sorted or filtered page may have to read every key.
func (a *API) readUsage(ctx context.Context, out *transfer, q *policy.UsageQuery) (policy.UsagePage, error) {
	out.setDeadlines(time.Time{})
	defer out.extendWriteDeadline()
	return a.node.(usageNode).ListUsage(ctx, *q)
}
