package main

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
)

// stalledTransport stalls before or after the head of its answer. Like HTTP/2, it then fails
// with the context's error, not with its cause.
type stalledTransport struct{ answers bool }

func (s stalledTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	ctx := r.Context()
	if !s.answers {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	body, w := io.Pipe()
	context.AfterFunc(ctx, func() { w.CloseWithError(ctx.Err()) })
	return &http.Response{StatusCode: http.StatusOK, Header: http.Header{"Content-Type": {"a/b"}}, Body: body}, nil
}

func TestStalledTransferSaysSo(t *testing.T) {
	defer func(before http.RoundTripper) { http.DefaultClient.Transport = before }(http.DefaultClient.Transport)
	for _, answers := range []bool{false, true} {
		http.DefaultClient.Transport = stalledTransport{answers}
		synctest.Test(t, func(t *testing.T) {
			request, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "https://127.0.0.1/v1/backup", nil)
			body, err := new(client).transfer(request, "a/b")
			if err == nil {
				defer body.Close()
				_, err = io.ReadAll(body)
			}
			if err == nil || !strings.Contains(err.Error(), "nothing was transferred for 1m0s") || strings.Contains(err.Error(), "start a node") {
				t.Errorf("answers %t: %v", answers, err)
			}
		})
	}
}
