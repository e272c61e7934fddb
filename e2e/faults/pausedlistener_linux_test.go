package faults

import (
	"bufio"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// A node accepts connections, and is then paused for longer than it gives a client to send its headers.
// The clients are prompt, so each must get its answer.
func TestPausedNodeAnswersRequestsThatCameInTime(t *testing.T) {
	t.Parallel()
	t.Run("plain", func(t *testing.T) {
		askDuringAPause(t, nil, func(c net.Conn) net.Conn { return c })
	})
	t.Run("tls", func(t *testing.T) {
		cert, key := testkit.SelfSigned(t)
		certFile := filepath.Join(t.TempDir(), "tls.crt")
		keyFile := filepath.Join(t.TempDir(), "tls.key")
		harness.WriteFile(t, certFile, string(cert))
		harness.WriteFile(t, keyFile, string(key))
		config := &tls.Config{RootCAs: x509.NewCertPool(), ServerName: "127.0.0.1"}
		config.RootCAs.AppendCertsFromPEM(cert)

		env := []string{"MURMURATE_HTTP_TLS_CERT=" + certFile, "MURMURATE_HTTP_TLS_KEY=" + keyFile}
		askDuringAPause(t, env, func(c net.Conn) net.Conn { return tls.Client(c, config) })
	})
}

func askDuringAPause(t *testing.T, env []string, secure func(net.Conn) net.Conn) {
	t.Helper()
	t.Parallel()
	const pause = 6 * time.Second
	n := harness.Start(t, harness.Setup{Name: "n1", Env: env})
	n.Await(n.Ready, "be ready")
	dial := func() net.Conn {
		c := testkit.Value(net.Dial("tcp", n.HTTP))
		t.Cleanup(func() { c.Close() })
		testkit.Must(t, c.SetDeadline(time.Now().Add(pause+harness.Patience)))
		return secure(c)
	}

	var conns []net.Conn
	for range 20 {
		conns = append(conns, dial())
	}
	// A node accepts connections in order, so this answer shows that it has accepted the others.
	testkit.Must(t, checkOver(dial(), 0))

	n.Signal(harness.SigStop)
	began := time.Now()
	var callers sync.WaitGroup
	for i, c := range conns {
		callers.Go(func() {
			err := checkOver(c, i*1000) // long headers take several reads
			if took := time.Since(began); err != nil || took < pause {
				t.Errorf("client %d, after %v: %v; want an answer after the pause", i, took, err)
			}
		})
	}
	time.Sleep(pause)
	n.Signal(harness.SigCont)
	callers.Wait()
}

// checkOver sends a check with so many more bytes of headers, and returns an error unless it is admitted.
func checkOver(c net.Conn, padding int) error {
	body := strings.NewReader(`{"limit": "1000/min", "key": "k"}`)
	request := testkit.Value(http.NewRequest(http.MethodPost, "http://127.0.0.1/v1/check", body))
	request.Header.Set("Padding", strings.Repeat("x", padding))
	if err := request.Write(c); err != nil {
		return err
	}

	response, err := http.ReadResponse(bufio.NewReader(c), request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("status %d", response.StatusCode)
	}
	return nil
}
