package httpapi

import (
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"strings"
	"time"

	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/internal/store/backupfile"
)

const (
	// progressInterval is the least time between two progress lines of a restore.
	progressInterval = 200 * time.Millisecond

	ndjsonType = "application/x-ndjson"
)

// backup serves GET /v1/backup.
func (a *API) backup(w http.ResponseWriter, r *http.Request) {
	download := a.budget.Download(w, r)
	defer download.Release()
	out := &transfer{w: download, contentType: "application/octet-stream"}
	if r.Method == http.MethodHead {
		_, _ = out.Write(nil)
		return
	}
	out.setDeadlines(time.Time{})
	var s backupfile.Summary
	err := download.Reserve()
	if err == nil {
		s, err = a.node.Backup(r.Context(), out)
	}
	if err == nil {
		a.audit(r, slog.LevelInfo, "backup made", "quotas", s.Quotas, "overrides", s.Overrides, "policy_resets", s.PolicyResets,
			"receipts", s.Receipts, "bytes", s.Bytes)
		return
	}
	a.audit(r, slog.LevelWarn, "backup failed", "error", err)
	if out.started {
		panic(http.ErrAbortHandler) // the status is sent, so only a broken transfer tells the client
	}
	response.WriteProblem(w, response.ProblemOf(err))
}

// restoreEvent is one line of the response to a restore that accepts application/x-ndjson.
type restoreEvent struct {
	Progress *restoreProgress          `json:"progress,omitempty"`
	Report   *backupfile.RestoreReport `json:"report,omitempty"`
	Problem  *response.Problem         `json:"problem,omitempty"`
}

type restoreProgress struct {
	Done  int64 `json:"done"`
	Total int64 `json:"total"`
}

// restore serves POST /v1/restore.
func (a *API) restore(w http.ResponseWriter, r *http.Request) {
	if compressed(r.Header, nil) {
		w.Header().Set("Accept-Encoding", "identity")
		response.WriteProblem(w, response.NewProblem(http.StatusUnsupportedMediaType, "compressed bodies are not supported: send the backup as it was made"))
		return
	}
	stream := &transfer{w: w, body: r.Body, contentType: ndjsonType}
	send := func(e restoreEvent) { _ = json.NewEncoder(stream).Encode(e) } // the context ends if the client has gone
	var options backupfile.RestoreOptions
	streaming := strings.Contains(r.Header.Get("Accept"), ndjsonType)
	if streaming {
		var last time.Time
		options.Progress = func(done, total int64) {
			if time.Since(last) >= progressInterval {
				last = time.Now()
				send(restoreEvent{Progress: &restoreProgress{done, total}})
			}
		}
	}
	report, err := a.node.Restore(r.Context(), stream, options)
	restored := []any{
		"quotas", report.Quotas.Restored, "overrides", report.Overrides.Restored,
		"policy_resets", report.PolicyResets.Restored, "receipts", report.Receipts.Restored,
	}
	if err == nil {
		a.audit(r, slog.LevelInfo, "backup restored", append(restored, "created", report.Created)...)
	} else {
		a.audit(r, slog.LevelWarn, "restore failed", append(restored, "error", err)...)
	}
	stream.setDeadlines(time.Now().Add(transferIdle))
	switch {
	case err != nil && stream.started:
		send(restoreEvent{Problem: restoreProblem(err)})
	case err != nil && stream.stalled:
		response.WriteProblem(w, response.NewProblem(http.StatusBadRequest, "the backup stopped arriving for a minute, and nothing was restored: send it again"))
	case err != nil:
		response.WriteProblem(w, restoreProblem(err))
	case streaming:
		send(restoreEvent{Report: &report})
	default:
		writeJSON(w, report)
	}
}

// restoreProblem converts the error of a restore to a problem.
func restoreProblem(err error) *response.Problem {
	switch {
	case errors.Is(err, backupfile.ErrInvalid):
		return response.NewProblem(http.StatusBadRequest, err.Error())
	case errors.Is(err, backupfile.ErrIdentity):
		return response.NewProblem(http.StatusConflict, err.Error())
	default:
		return response.ProblemOf(err)
	}
}
