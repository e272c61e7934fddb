package redis_test

import (
	"bufio"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/servertest"
	"github.com/murmurate/murmurate/server"
	_ "github.com/murmurate/murmurate/server/redis"
)

const listen = "redis: {listen: '127.0.0.1:0'}\n"

type client struct {
	net.Conn
	replies *bufio.Reader
	t       *testing.T
}

func dial(t *testing.T, s *servertest.Server, config *tls.Config) *client {
	t.Helper()
	conn, err := net.Dial("tcp", s.RedisAddr())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	conn.SetDeadline(time.Now().Add(testkit.Timeout))
	if config != nil {
		config.ServerName = "127.0.0.1"
		return newClient(t, tls.Client(conn, config))
	}
	return newClient(t, conn)
}

func newClient(t *testing.T, conn net.Conn) *client { return &client{conn, bufio.NewReader(conn), t} }

// do returns the first line of the reply.
func (c *client) do(command string) (string, error) {
	if _, err := io.WriteString(c, command+"\r\n"); err != nil {
		return "", err
	}
	return c.replies.ReadString('\n')
}

func (c *client) expect(command, prefix string) {
	c.t.Helper()
	if got, err := c.do(command); err != nil || !strings.HasPrefix(got, prefix) {
		c.t.Fatalf("%s: got %q, %v, want %q", command, got, err, prefix)
	}
}

func TestTokensAndMaxLifeReload(t *testing.T) {
	t.Parallel()
	s := servertest.New(t, listen+"http: {check_tokens: [the-first-check-token]}").Start()
	c := dial(t, s, nil)
	c.expect("INCR k", "-NOAUTH")
	c.expect("AUTH the-first-check-token", "+OK")
	c.expect("INCR k", ":1\r")

	s.Write("murmurate.yaml", "redis: {listen: '127.0.0.1:0', max_life: 1s}\nhttp: {check_tokens: [the-second-check-token]}")
	s.MustReload()
	c.expect("INCR k", "-NOAUTH")
	c.expect("AUTH the-first-check-token", "-WRONGPASS")
	c.expect("AUTH "+servertest.AdminToken, "+OK")
	c.expect("INCR brief", ":1\r")
	testkit.Eventually(t, "the counter ends", func() bool { got, _ := c.do("EXISTS brief"); return got == ":0\r\n" })
	c.expect("INCR k", ":2\r")
}

func TestCertificatesReloadWithoutHTTP(t *testing.T) {
	t.Parallel()
	s := servertest.New(t, listen)
	s.Options.NoListen = true
	first := s.NewCertificate("http.tls", "client_ca")
	first.NextProtos = []string{"redis"} // HTTP's list would refuse this client
	open := dial(t, s.Start(), first)
	open.expect("INCR k", ":1\r")

	second := s.NewCertificate("http.tls", "client_ca")
	s.MustReload()
	open.expect("INCR k", ":2\r")
	for name, config := range map[string]*tls.Config{
		"plain text":          nil,
		"no certificate":      {RootCAs: second.RootCAs},
		"the old certificate": {RootCAs: second.RootCAs, Certificates: first.Certificates},
	} {
		if got, err := dial(t, s, config).do("INCR k"); err == nil {
			t.Errorf("%s: got %q", name, got)
		}
	}
	dial(t, s, second).expect("INCR k", ":3\r")
}

func TestMetricsAndTopKeys(t *testing.T) {
	t.Parallel()
	s := servertest.New(t, listen+"top: {reveal_keys: true}").Start()
	c := dial(t, s, nil)
	c.expect("INCR user:1", ":1\r")
	c.expect("INCR", "-ERR")
	c.expect(`EVAL "redis.pcall('XADD') return 1" 1 user:2`, ":1\r")
	c.expect("INCREX user:1 UBOUND 1", "*2")
	s.Expect("/metrics",
		`murmurate_redis_commands_total{command="incr"} 2`, `murmurate_redis_errors_total{command="incr"} 1`, "murmurate_redis_connections 1",
		`murmurate_decisions_total{policy="redis:counter",result="allowed",source="owner"} 1`,
		`murmurate_decisions_total{policy="redis:counter",result="denied",source="owner"} 1`)
	s.Expect("/v1/top?policy=redis:counter", `"key":"user:1","count":2`)
	s.Expect("/metrics", `murmurate_redis_unsupported_commands_total{command="xadd"} 1`)
	c.expect(`EVAL "redis.pcall('SADD', KEYS[1], string.rep('x', 2^20)) return 1" 1 user:3`, ":1\r")
	s.Expect("/metrics", "murmurate_redis_refused_writes_total 1")
	s.Expect("/v1/top?policy=redis:script", `"key":"user:2","count":1`)
	s.Expect("/v1/top?policy=redis:throttle", `"keys":[]`)
	s.Expect("/ui/api/activity", `"listeners":["redis"]`)
	s.ExpectDocumentedMetrics("redis")
	c.Close()
	s.Expect("/metrics", "murmurate_redis_connections 0")
}

func TestDrainMovesClientsAndStillAnswers(t *testing.T) {
	t.Parallel()
	s := servertest.New(t, listen).Start()
	old := dial(t, s, nil)
	old.expect("INCR k", ":1\r")
	if err := s.Drain(); err != nil {
		t.Fatal(err)
	}
	if _, err := old.replies.ReadByte(); !errors.Is(err, io.EOF) {
		t.Errorf("an idle connection ended with %v", err)
	}
	old.Close()
	late := dial(t, s, nil)
	late.expect("INCR k", ":2\r")
	late.Close()
	if err := s.Close(); err != nil {
		t.Error(err)
	}
	select {
	case err := <-s.Failed():
		t.Errorf("failed: %v", err)
	default:
	}
}

func TestCrashClosesConnections(t *testing.T) {
	t.Parallel()
	s := servertest.New(t, listen)
	var err error
	s.Server, err = server.Start(t.Context(), s.Options)
	if err != nil {
		t.Fatal(err)
	}
	c := dial(t, s, nil)
	c.expect("PING", "+PONG")
	s.Crash()
	if got, err := c.do("PING"); err == nil {
		t.Errorf("got %q after the crash", got)
	}
}

func TestAddressInUse(t *testing.T) {
	t.Parallel()
	taken := testkit.Listen(t)
	s := servertest.New(t, "redis: {listen: '"+taken.Addr().String()+"'}")
	if _, err := server.Start(t.Context(), s.Options); err == nil || !strings.Contains(err.Error(), "choose another with redis.listen or --redis") {
		t.Errorf("got %v", err)
	}
}
