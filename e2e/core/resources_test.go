package core

import (
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// Under a memory limit, a data directory lowers the default of max_keys, and never a value that is set.
func TestDefaultMaxKeysAllowsForQuotas(t *testing.T) {
	t.Parallel()
	for want, env := range map[string][]string{
		"573440": nil,
		"367001": {"MURMURATE_NODE_DATA_DIR=" + t.TempDir()},
		"500000": {"MURMURATE_NODE_DATA_DIR=" + t.TempDir(), "MURMURATE_LIMITER_MAX_KEYS=500000"},
	} {
		cmd := exec.Command(harness.Program(t), "config", "print")
		cmd.Env = append([]string{"GOMEMLIMIT=230MiB"}, env...)
		if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), "max_keys: "+want) {
			t.Errorf("with %v: want max_keys: %s, got %v: %s", env, want, err, out)
		}
	}
}

// checkKeys checks the keys 0 to 1,000 x batches - 1 once each, and returns how many were admitted.
func checkKeys(n *harness.Node, batches int) (admitted int) {
	n.T.Helper()
	for batch := range batches {
		checks := make([]string, 1000)
		for i := range checks {
			checks[i] = fmt.Sprintf(`{"policy":"default","key":"%d"}`, batch*len(checks)+i)
		}
		var reply struct{ Results []struct{ Allowed bool } }
		n.PostJSON("/v1/check/batch", `{"checks":[`+strings.Join(checks, ",")+`]}`, &reply)
		for _, r := range reply.Results {
			if r.Allowed {
				admitted++
			}
		}
	}
	return admitted
}

func TestMaxKeysFollowsTheMemoryLimit(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	for _, c := range []struct {
		env  []string
		keys int
		// fewer is how many keys the node may lack, because a full one forgets up to 16 at a time.
		fewer int
		log   string
	}{
		{nil, 32_768, 15, "max_keys is derived from the memory limit"},
		{[]string{"MURMURATE_LIMITER_MAX_KEYS=10M"}, 50_000, 0, "may exceed the memory limit"},
	} {
		n := harness.Start(t, harness.Setup{Name: "n1", Env: append(c.env, "GOMEMLIMIT=32MiB")})
		if admitted := checkKeys(n, 50); admitted != 50_000 {
			t.Errorf("%v: admitted %d of 50,000 first calls", c.env, admitted)
		}
		if keys := *n.Status().Members[0].Keys; keys > c.keys || keys < c.keys-c.fewer {
			t.Errorf("%v: the node holds %d keys, want %d", c.env, keys, c.keys)
		}
		n.AwaitLog(c.log)
	}
}

func TestStoredQuotasOpenUnderALowerMemoryLimit(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	file := filepath.Join(t.TempDir(), "quota.yaml")
	text := "policies: [{name: default, limits: [{algorithm: fixed_window, rate: 1/24h, align: first, durable: true}]}]"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	s := harness.Setup{Name: "n1", Args: []string{"--config", file, "--data-dir", t.TempDir()}}
	n := harness.Start(t, s)
	if admitted := checkKeys(n, 9); admitted != 9000 {
		t.Fatalf("admitted %d of 9,000 first calls", admitted)
	}
	n.Signal(syscall.SIGTERM)
	n.Wait()

	s.Env = append(s.Env, "GOMEMLIMIT=23MiB") // room for 8,192 keys
	if admitted := checkKeys(harness.Start(t, s), 10); admitted != 1000 {
		t.Errorf("admitted %d, want only the 1,000 new keys", admitted)
	}
}

func TestIdleConnectionsDoNotBlockProbes(t *testing.T) {
	t.Parallel()
	n := harness.Start(t, harness.Setup{Name: "n1", Wrapper: []string{"sh", "-c", `ulimit -n 512 && exec "$@"`, "sh"}})
	for range 520 {
		for addr, request := range map[string]string{n.HTTP: "GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n", n.Peer: "", n.Gossip: ""} {
			conn, err := net.Dial("tcp", addr)
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			io.WriteString(conn, request)
		}
	}
	n.Get("/livez") // fails the test without a response
	n.AwaitLog("connection limit reached")
	if strings.Contains(n.Output(), "too many open files") {
		t.Error("the node ran out of descriptors")
	}
}

func TestDebtCap(t *testing.T) {
	t.Parallel()
	for want, env := range map[time.Duration][]string{30 * 24 * time.Hour: nil, 2 * time.Hour: {"MURMURATE_LIMITER_MAX_DEBT=2h"}} {
		n := harness.Start(t, harness.Setup{Name: "n1", Env: env})
		const body = `{"key":"k","receipt":true,"limit":{"name":"x","algorithm":"token_bucket","rate":"3/h"}}`
		var reply struct{ Receipt string }
		n.PostJSON("/v1/check", body, &reply)
		n.PostJSON("/v1/settle", fmt.Sprintf(`{"receipt":%q,"cost":1000000000}`, reply.Receipt), &reply)
		if got := n.Check(body).RetryAfterMS; got > want.Milliseconds() || got < (want-time.Minute).Milliseconds() {
			t.Fatalf("retry after %d ms, want %v", got, want)
		}
		n.AwaitLog("debt cap")
	}
}
