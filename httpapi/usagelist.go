package httpapi

import (
	"cmp"
	"context"
	"io"
	"log/slog"
	"mime"
	"net/http"
	"strings"
	"time"

	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/httpapi/wire"
	"github.com/murmurate/murmurate/internal/budget"
	"github.com/murmurate/murmurate/internal/httpsyntax"
	"github.com/murmurate/murmurate/policy"
)

const usagePath = wire.UsagePath

// listUsage serves GET /v1/usage.
func (a *API) listUsage(w http.ResponseWriter, r *http.Request) {
	values := r.URL.Query()
	q, err := wire.ParseUsageQuery(values)
	if writeIfInputError(w, err) {
		return
	}
	q.AddressBits = a.addressBits()
	download := a.budget.Download(w, r)
	defer download.Release()
	switch strings.ToLower(values.Get("format")) {
	case "", "json":
		a.writeUsagePage(download, r, &q)
	case "csv":
		a.streamUsage(download, r, &q)
	default:
		response.WriteProblem(w, response.ProblemOf(response.Invalid("format", "must be json or csv")))
	}
}

// writeUsagePage answers with one page as JSON.
func (a *API) writeUsagePage(w *budget.Download, r *http.Request, q *policy.UsageQuery) {
	out := &transfer{w: w, contentType: httpsyntax.JSONType[0]}
	err := a.sendUsagePage(r.Context(), w, out, q, func(body io.Writer, page *policy.UsagePage) {
		_ = wire.WriteUsagePage(body, q.Policy, page) // body is in memory
	})
	if err != nil && out.started {
		panic(http.ErrAbortHandler) // the status is sent, so only a broken transfer tells the client
	}
	if err != nil {
		response.WriteProblem(w, response.ProblemOf(err))
	}
}

// streamUsage answers with all pages as CSV, and holds only one at a time.
func (a *API) streamUsage(w *budget.Download, r *http.Request, q *policy.UsageQuery) {
	if q.Sort == "" { // in a sorted list, the page size is the length of the whole list
		q.PageSize = cmp.Or(q.PageSize, policy.MaxUsagePage)
	}
	out := &transfer{w: w, contentType: "text/csv; charset=utf-8"}
	var completeSince time.Time
	encode := func(body io.Writer, page *policy.UsagePage) {
		if !out.started {
			file := map[string]string{"filename": "usage-" + q.Policy + ".csv"}
			w.Header().Set("Content-Disposition", mime.FormatMediaType("attachment", file))
			_, _ = io.WriteString(body, wire.CSVHeader) // body is in memory
		}
		if r.Method != http.MethodHead {
			_ = wire.WriteUsageCSV(body, page.Rows)
			completeSince = page.CompleteSince
		}
		q.Cursor = page.NextCursor
	}

	var err error
	for more := true; more; {
		err = a.sendUsagePage(r.Context(), w, out, q, encode)
		more = err == nil && q.Cursor != "" && r.Method != http.MethodHead
	}
	switch {
	case err != nil && !out.started:
		response.WriteProblem(w, response.ProblemOf(err))
	case err != nil:
		a.audit(r, slog.LevelWarn, "usage export failed", "policy", q.Policy, "error", err)
		_, _ = io.WriteString(out, wire.CSVIncomplete)
		panic(http.ErrAbortHandler) // the status is sent, so only a broken transfer tells the client
	case !completeSince.IsZero():
		_, _ = io.WriteString(out, wire.CSVCompleteSince(completeSince))
		panic(http.ErrAbortHandler) // as after a failure, so that a job which checks only the transfer notices
	}
}

// sendUsagePage reads one page, and sends what encode makes of it to out. The rows are free again before the client is waited for.
func (a *API) sendUsagePage(ctx context.Context, w *budget.Download, out *transfer, q *policy.UsageQuery, encode func(io.Writer, *policy.UsagePage)) error {
	// The server's timeouts are for slow clients, so they are suspended: a sorted or filtered page may have to read every key.
	out.setDeadlines(time.Time{})
	defer out.extendWriteDeadline()

	kind := "usage"
	if q.Key != "" {
		kind = "" // a customer's own usage page must not wait behind exports
	}
	var readErr error
	sendErr := w.Send(kind, out, func(body io.Writer) {
		buffered, release := wire.WithUsageBuffer(ctx)
		defer release()
		var page policy.UsagePage
		page, readErr = a.node.ListUsage(buffered, *q)
		if readErr == nil {
			encode(body, &page)
		}
	})
	return cmp.Or(readErr, sendErr)
}
