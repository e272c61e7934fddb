package deploy

import (
	"bufio"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

var (
	embeddedAddresses = flag.Int("embedded-addresses", 5_000_000, "client addresses in TestLongEmbeddedMemory")
	embeddedMiB       = flag.Int("embedded-mib", 256, "the container's memory limit in TestLongEmbeddedMemory")
)

// A counter for each of these addresses would not fit in the container.
func TestDeployEmbeddedMemory(t *testing.T) {
	harness.Deployment(t)
	floodReadmeProgram(t, 400_000, 32)
}

// TestLongEmbeddedMemory is run by "e2e/long/run embedded".
func TestLongEmbeddedMemory(t *testing.T) {
	harness.Long(t)
	grown := floodReadmeProgram(t, *embeddedAddresses, *embeddedMiB)
	if grown > *embeddedMiB/4 {
		t.Errorf("the flood took %d MiB, want at most a quarter of the container", grown)
	}
}

// floodReadmeProgram runs the README's Go program under a memory limit, and logs in once from each
// of many addresses. It returns by how many MiB the peak of its resident memory has grown.
func floodReadmeProgram(t *testing.T, addresses, limitMiB int) (grownMiB int) {
	procs := memoryCgroup(t, limitMiB)
	source, _ := harness.ReadmeGo(t)
	binary := harness.BuildGoSnippet(t, source, map[string]string{
		`"log"`: `"log"; "github.com/murmurate/murmurate/httpapi"`,
		// With an hour, no counter expires during the flood, however slow the machine is.
		`"5/min"`: `"5/h", httpapi.WithTrustedProxies("127.0.0.1")`,
	})
	// The program must be in the cgroup before it starts.
	script := fmt.Sprintf("#!/bin/sh\necho $$ >'%s' && exec '%s'\n", procs, binary)
	testkit.Must(t, os.WriteFile(binary+".sh", []byte(script), 0o700))
	app := harness.StartGoSnippet(t, binary+".sh", "GOMAXPROCS=2")
	before := peakKiB(app, t)

	const perConnection = 10_000
	var admitted atomic.Int64
	harness.InParallel((addresses+perConnection-1)/perConnection, 2, func(i int) {
		if t.Failed() {
			return
		}
		n, err := loginFromEach(app, i*perConnection, min((i+1)*perConnection, addresses))
		admitted.Add(int64(n))
		if err != nil {
			t.Errorf("the program stopped answering after %d logins: %v", admitted.Load(), err)
		}
	})
	if t.Failed() {
		t.FailNow()
	}

	peak := peakKiB(app, t)
	t.Logf("%d addresses in %d MiB: peak %d MiB, %d MiB before; %d bytes for each address",
		addresses, limitMiB, peak>>10, before>>10, int64(peak-before)<<10/int64(addresses))
	if admitted.Load() != int64(addresses) {
		t.Errorf("%d of %d first logins were admitted", admitted.Load(), addresses)
	}
	app.WantLogins(t, 200, 200, 200, 200, 200, 429)
	return (peak - before) >> 10
}

// loginFromEach acts as a proxy for the clients numbered [from, to), and pipelines one login of each.
func loginFromEach(s *harness.GoSnippet, from, to int) (admitted int, err error) {
	conn, err := net.Dial("tcp", strings.TrimPrefix(s.URL, "http://"))
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	responses := bufio.NewReader(conn)

	const depth = 50 // few enough for the sockets' buffers
	for ; from < to; from += depth {
		count := min(depth, to-from)
		var requests []byte
		for i := from; i < from+count; i++ {
			address := netip.AddrFrom4([4]byte{byte(10 + i>>24), byte(i >> 16), byte(i >> 8), byte(i)})
			requests = fmt.Appendf(requests, "POST /login HTTP/1.1\r\nHost: app\r\nX-Forwarded-For: %s\r\n\r\n", address)
		}
		_ = conn.SetDeadline(time.Now().Add(harness.Patience))
		if _, err := conn.Write(requests); err != nil {
			return admitted, err
		}
		for range count {
			response, err := http.ReadResponse(responses, nil)
			if err != nil {
				return admitted, err
			}
			_, _ = io.Copy(io.Discard, response.Body)
			_ = response.Body.Close()
			if response.StatusCode == http.StatusOK {
				admitted++
			}
		}
	}
	return admitted, nil
}

// peakKiB returns the highest resident memory that the program has had.
func peakKiB(s *harness.GoSnippet, t *testing.T) (kiB int) {
	t.Helper()
	status := testkit.Value(os.ReadFile(fmt.Sprintf("/proc/%d/status", s.Cmd.Process.Pid)))
	_, peak, _ := strings.Cut(string(status), "VmHWM:")
	_, err := fmt.Sscan(peak, &kiB)
	testkit.Must(t, err)
	return kiB
}

// memoryCgroup returns the cgroup.procs file of a new cgroup with a memory limit, which is removed after the test.
func memoryCgroup(t *testing.T, limitMiB int) (procs string) {
	t.Helper()
	// In version 2, a group that has processes cannot limit its children, so use the root.
	parent := "/sys/fs/cgroup"
	limitFile := "memory.max"
	groups := testkit.Value(os.ReadFile("/proc/self/cgroup"))
	if own := regexp.MustCompile(`:memory:(.*)`).FindSubmatch(groups); own != nil {
		parent = "/sys/fs/cgroup/memory" + string(own[1])
		limitFile = "memory.limit_in_bytes"
	}

	dir, err := os.MkdirTemp(parent, "murmurate-")
	if err != nil {
		harness.Unable(t, "cannot create a cgroup: "+err.Error())
	}
	t.Cleanup(func() {
		testkit.Eventually(t, "the cgroup to be empty", func() bool { return os.Remove(dir) == nil })
	})
	limit := strconv.FormatInt(int64(limitMiB)<<20, 10)
	if err := os.WriteFile(filepath.Join(dir, limitFile), []byte(limit), 0o600); err != nil {
		harness.Unable(t, "cannot limit a cgroup's memory: "+err.Error())
	}
	return filepath.Join(dir, "cgroup.procs")
}
