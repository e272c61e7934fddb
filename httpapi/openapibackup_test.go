package httpapi

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/murmurate/murmurate/internal/store/backupfile"
)

func (*fakeNode) Backup(context.Context, io.Writer) (backupfile.Summary, error) {
	return backupfile.Summary{}, nil
}

func (*fakeNode) Restore(context.Context, io.Reader, backupfile.RestoreOptions) (backupfile.RestoreReport, error) {
	return backupfile.RestoreReport{}, nil
}

func backupCalls(t *testing.T, open http.Handler) []apiCall {
	t.Helper()
	own := httptest.NewRecorder()
	open.ServeHTTP(own, httptest.NewRequest(http.MethodGet, "/v1/backup", nil))
	var foreign bytes.Buffer
	backupfile.NewWriter(&foreign, new(backupfile.Manifest)).Finish()
	failing := New(Options{Node: scriptedBackups{err: http.ErrServerClosed}, OpenAdmin: true}).Handler()
	restore := func(api http.Handler, body string, status int) apiCall {
		return apiCall{api: api, method: "POST", path: "/v1/restore", body: body, status: status}
	}
	return []apiCall{
		get(open, "/v1/backup", 200),
		get(failing, "/v1/backup", 503),
		restore(open, own.Body.String(), 200),
		restore(open, "no backup", 400),
		restore(open, foreign.String(), 409),
		restore(failing, own.Body.String(), 503),
	}
}
