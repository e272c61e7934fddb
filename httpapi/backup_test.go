package httpapi

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/internal/store/backupfile"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/memnet"
	"github.com/murmurate/murmurate/policy"
)

// scriptedBackups writes content as its backup, pauses, and then ends with err. A restore
// reads its file, reports progress if content is set, pauses, and ends likewise.
type scriptedBackups struct {
	Node
	content string
	pause   time.Duration
	err     error
}

func (scriptedBackups) Policies() *policy.Set {
	set, _ := policy.NewSet()
	return set
}

func (s scriptedBackups) wait(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(s.pause):
		return s.err
	}
}

func (s scriptedBackups) Backup(ctx context.Context, w io.Writer) (backupfile.Summary, error) {
	if s.content != "" {
		io.WriteString(w, s.content)
	}
	return backupfile.Summary{Quotas: 7}, s.wait(ctx)
}

func (s scriptedBackups) Restore(ctx context.Context, r io.Reader, o backupfile.RestoreOptions) (backupfile.RestoreReport, error) {
	size, err := io.Copy(io.Discard, r)
	if s.content != "" && o.Progress != nil {
		o.Progress(1, 2)
	}
	return backupfile.RestoreReport{Quotas: backupfile.Tally{Restored: size}}, errors.Join(err, s.wait(ctx))
}

func TestBackupRoutes(t *testing.T) {
	t.Parallel()
	const (
		timeout = 200 * time.Millisecond
		size    = 3 * maxBody
	)
	down := errors.New("node n2 is unreachable")
	restored := fmt.Sprintf(`"restored":%d`, size)
	for name, test := range map[string]struct {
		node         scriptedBackups
		path, accept string
		status       int
		body, log    string
		broken       bool
	}{
		"slow backup":     {scriptedBackups{content: "file", pause: 2 * timeout}, "backup", "", 200, "file", `"backup made" quotas=7`, false},
		"refused backup":  {scriptedBackups{err: down, pause: 2 * timeout}, "backup", "", 503, "n2", "backup failed", false},
		"aborted backup":  {scriptedBackups{content: "fi", err: down}, "backup", "", 200, "fi", "backup failed", true},
		"slow restore":    {scriptedBackups{content: "x", pause: 2 * timeout}, "restore", "", 200, restored, "backup restored", false},
		"progress":        {scriptedBackups{content: "x"}, "restore", ndjsonType, 200, `{"progress":{"done":1,"total":2}}` + "\n" + `{"report":`, "backup restored", false},
		"late failure":    {scriptedBackups{content: "x", err: down}, "restore", ndjsonType, 200, "}\n" + `{"problem":`, "restore failed", false},
		"invalid file":    {scriptedBackups{err: backupfile.ErrInvalid}, "restore", ndjsonType, 400, "invalid backup", "restore failed", false},
		"another cluster": {scriptedBackups{err: backupfile.ErrIdentity}, "restore", "", 409, "identity key", "restore failed", false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var log strings.Builder
			api := New(Options{Node: test.node, OpenAdmin: true, Logger: slog.New(slog.NewTextHandler(&log, nil))})
			server := httptest.NewUnstartedServer(api.Handler())
			server.Config.ReadHeaderTimeout = time.Minute
			server.Config.ReadTimeout = timeout
			server.Config.WriteTimeout = timeout
			server.Start()
			defer server.Close()
			request, _ := http.NewRequest(http.MethodGet, server.URL+"/v1/backup", nil)
			if test.path == "restore" {
				request, _ = http.NewRequest(http.MethodPost, server.URL+"/v1/restore", strings.NewReader(strings.Repeat("x", size)))
			}
			request.Header.Set("Accept", test.accept)
			response, err := server.Client().Do(request)
			testkit.Must(t, err)
			body, err := io.ReadAll(response.Body)
			if response.StatusCode != test.status || !strings.Contains(string(body), test.body) || (err != nil) != test.broken {
				t.Errorf("%s %s, %v", response.Status, body, err)
			}
			server.Close()
			if !strings.Contains(log.String(), test.log) || !strings.Contains(log.String(), "caller=anonymous") {
				t.Errorf("the log has %s", &log)
			}
		})
	}
}

func TestStalledRestoreIsABadRequest(t *testing.T) {
	t.Parallel()
	for _, major := range []int{1, 2} {
		synctest.Test(t, func(t *testing.T) {
			host := memnet.New(1).Host(netip.MustParseAddr("10.0.0.1"))
			protocols := new(http.Protocols)
			protocols.SetHTTP1(major == 1)
			protocols.SetUnencryptedHTTP2(major == 2)
			listener, err := host.Listen(80)
			testkit.Must(t, err)
			server := NewServer(New(Options{Node: scriptedBackups{}, OpenAdmin: true}).Handler(), slog.New(slog.DiscardHandler))
			server.Protocols = protocols
			go server.Serve(listener)
			defer time.Sleep(time.Minute) // net/http lingers
			defer server.Close()
			body, w := io.Pipe()
			defer w.Close()
			go io.WriteString(w, "half")
			client := &http.Client{Transport: &http.Transport{Protocols: protocols, DialContext: host.DialContext}}
			response, err := client.Post("http://10.0.0.1/v1/restore", "application/octet-stream", body)
			if err != nil {
				t.Fatalf("HTTP/%d: %v", major, err)
			}
			defer response.Body.Close()
			answer, _ := io.ReadAll(response.Body)
			if response.ProtoMajor != major || response.StatusCode != http.StatusBadRequest || !strings.Contains(string(answer), "send it again") {
				t.Errorf("%s %s %s", response.Proto, response.Status, answer)
			}
		})
	}
}
