package httpapi

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/httpapi/wire"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
)

// hookedLister calls before ahead of each page.
type hookedLister struct {
	*fakeNode
	before func(ctx context.Context, cursor string) error
}

func (n hookedLister) ListUsage(ctx context.Context, q policy.UsageQuery) (policy.UsagePage, error) {
	if err := n.before(ctx, q.Cursor); err != nil {
		return policy.UsagePage{}, err
	}
	return n.fakeNode.ListUsage(ctx, q)
}

func listerAPI(t *testing.T, before func(context.Context, string) error) http.Handler {
	return New(Options{Node: hookedLister{newFake(t, api()), before}, OpenAdmin: true}).Handler()
}

func download(t *testing.T, client *http.Client, url string) (string, error) {
	t.Helper()
	response, err := client.Get(url)
	testkit.Must(t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	return string(body), err
}

func TestFailedCSVDoesNotLookComplete(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(listerAPI(t, func(_ context.Context, cursor string) error {
		if cursor != "" {
			return errors.New("a partition cannot be read")
		}
		return nil
	}))
	defer server.Close()
	body, err := download(t, server.Client(), server.URL+"/v1/usage?policy=api&format=csv")
	if err == nil || !strings.Contains(body, "acme") || !strings.HasSuffix(body, wire.CSVIncomplete) {
		t.Errorf("got %q, %v", body, err)
	}
}

// pipeListener accepts connections in memory, so that a server runs on virtual time.
type pipeListener chan net.Conn

func (pipeListener) Addr() net.Addr { return &net.TCPAddr{} }

func (l pipeListener) Close() error {
	close(l)
	return nil
}

func (l pipeListener) Accept() (net.Conn, error) {
	if conn, open := <-l; open {
		return conn, nil
	}
	return nil, net.ErrClosed
}

func (l pipeListener) dial(context.Context, string, string) (net.Conn, error) {
	client, server := net.Pipe()
	l <- server
	return client, nil
}

func TestLongListsOutlastTheServersTimeouts(t *testing.T) {
	t.Parallel()
	for _, http2 := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			var protocols http.Protocols
			protocols.SetHTTP1(!http2)
			protocols.SetUnencryptedHTTP2(http2)
			slow := listerAPI(t, func(ctx context.Context, _ string) error {
				time.Sleep(5 * time.Minute)
				return ctx.Err()
			})
			server := NewServer(slow, slog.New(slog.DiscardHandler))
			server.Protocols = &protocols
			listener := make(pipeListener)
			go server.Serve(listener)
			defer server.Close()
			client := &http.Client{Transport: &http.Transport{DialContext: listener.dial, Protocols: &protocols}}
			for format, last := range map[string]string{"csv": "credits", "json": "progress"} {
				body, err := download(t, client, "http://localhost/v1/usage?policy=api&format="+format)
				if err != nil || !strings.Contains(body, last) {
					t.Errorf("%s, HTTP/2 %v: got %q, %v", format, http2, body, err)
				}
			}
		})
	}
}
