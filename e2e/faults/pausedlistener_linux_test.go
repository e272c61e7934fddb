package faults

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials/insecure"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// pausedListener is a listener of a node, and a way to call it.
type pausedListener struct {
	name  string // as the node prints it
	tls   bool
	pause time.Duration // longer than the listener gives a client to begin
	// call makes the i-th call on a new connection, and returns an error unless it is answered.
	call func(c net.Conn, i int) error
}

// A node accepts connections, and is then paused for longer than it gives a client for its handshake or headers.
// The clients are prompt, so each must get its answer.
func TestPausedNodeAnswersRequestsThatCameInTime(t *testing.T) {
	t.Parallel()
	for _, l := range []pausedListener{
		{name: "http", pause: 6 * time.Second, call: checkOverHTTP},
		{name: "http", tls: true, pause: 6 * time.Second, call: checkOverHTTP},
		{name: "grpc", tls: true, pause: 6 * time.Second, call: askHealthOverGRPC},
		{name: "redis", tls: true, pause: 11 * time.Second, call: pingOverRedis},
	} {
		t.Run(fmt.Sprintf("%s,tls=%t", l.name, l.tls), func(t *testing.T) {
			t.Parallel()
			l.callDuringAPause(t)
		})
	}
}

func (l pausedListener) callDuringAPause(t *testing.T) {
	n, dial := l.start(t)
	var conns []net.Conn
	for range 20 {
		conns = append(conns, dial())
	}
	// A node accepts connections in order, so this answer shows that it has accepted the others.
	testkit.Must(t, l.call(dial(), 0))

	n.Signal(harness.SigStop)
	began := time.Now()
	var callers sync.WaitGroup
	for i, c := range conns {
		callers.Go(func() {
			err := l.call(c, i)
			if took := time.Since(began); err != nil || took < l.pause {
				t.Errorf("client %d, after %v: %v; want an answer after the pause", i, took, err)
			}
		})
	}
	time.Sleep(l.pause)
	n.Signal(harness.SigCont)
	callers.Wait()
}

// start starts a node with the listener. The connections that dial returns have sent nothing yet.
func (l pausedListener) start(t *testing.T) (n *harness.Node, dial func() net.Conn) {
	setup := harness.EnvoySetup(t)
	setup.Args = append(setup.Args, "--redis", "127.0.0.1:0")
	config := &tls.Config{RootCAs: x509.NewCertPool(), ServerName: "127.0.0.1"}
	if l.name == "grpc" {
		config.NextProtos = []string{"h2"}
	}
	if l.tls {
		cert, key := testkit.SelfSigned(t)
		certFile := filepath.Join(t.TempDir(), "tls.crt")
		keyFile := filepath.Join(t.TempDir(), "tls.key")
		harness.WriteFile(t, certFile, string(cert))
		harness.WriteFile(t, keyFile, string(key))
		config.RootCAs.AppendCertsFromPEM(cert)
		setup.Env = append(setup.Env, "MURMURATE_HTTP_TLS_CERT="+certFile, "MURMURATE_HTTP_TLS_KEY="+keyFile)
	}
	n = harness.Start(t, setup)
	n.Await(n.Ready, "be ready")

	address := n.Address(l.name)
	return n, func() net.Conn {
		c := testkit.Value(net.Dial("tcp", address))
		t.Cleanup(func() { c.Close() })
		testkit.Must(t, c.SetDeadline(time.Now().Add(l.pause+harness.Patience)))
		if l.tls {
			return tls.Client(c, config)
		}
		return c
	}
}

func checkOverHTTP(c net.Conn, i int) error {
	body := strings.NewReader(`{"limit": "1000/min", "key": "k"}`)
	request := testkit.Value(http.NewRequest(http.MethodPost, "http://127.0.0.1/v1/check", body))
	request.Header.Set("Padding", strings.Repeat("x", i*1000)) // long headers take several reads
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

// The dialers below always return c, so a client cannot hide a closed connection by opening another.

func askHealthOverGRPC(c net.Conn, _ int) error {
	client, err := grpc.NewClient("passthrough:///node",
		grpc.WithContextDialer(func(context.Context, string) (net.Conn, error) { return c, nil }),
		grpc.WithTransportCredentials(insecure.NewCredentials()), // c brings its own TLS
		grpc.WithConnectParams(grpc.ConnectParams{Backoff: backoff.DefaultConfig, MinConnectTimeout: time.Hour}))
	if err != nil {
		return err
	}
	defer client.Close()
	_, err = healthpb.NewHealthClient(client).Check(context.Background(), &healthpb.HealthCheckRequest{})
	return err
}

func pingOverRedis(c net.Conn, _ int) error {
	if _, err := io.WriteString(c, "*1\r\n$4\r\nPING\r\n"); err != nil {
		return err
	}
	reply, err := bufio.NewReader(c).ReadString('\n')
	if err != nil {
		return err
	}
	if reply != "+PONG\r\n" {
		return fmt.Errorf("PING got %q", reply)
	}
	return nil
}
