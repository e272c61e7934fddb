package faults

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	common "github.com/envoyproxy/go-control-plane/envoy/extensions/common/ratelimit/v3"
	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/httpapi/wire"
	"github.com/murmurate/murmurate/internal/store/backupfile"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
)

// crowd is a number of callers that each make a node hold memory.
type crowd struct {
	name     string
	listener string
	conns    int
	// call sends what it can on a connection, which then stays open. The node may close it.
	call func(net.Conn)
	tls  bool
}

func postText(path, headers string, body []byte) []byte {
	return fmt.Appendf(nil, "POST %s HTTP/1.1\r\nHost: localhost\r\n%sContent-Length: %d\r\n\r\n%s", path, headers, len(body), body)
}

// allButOne sends text without its last byte.
func allButOne(text []byte) func(net.Conn) { return func(c net.Conn) { c.Write(text[:len(text)-1]) } }

// sendAndWait sends text, and waits for the start of the answer.
func sendAndWait(text []byte) func(net.Conn) {
	return func(c net.Conn) {
		c.Write(text)
		c.Read(make([]byte, 1))
	}
}

// unfinishedStreams opens HTTP/2 streams, and sends size bytes of a longer gRPC message on each.
func unfinishedStreams(path string, streams, size int) func(net.Conn) {
	var head bytes.Buffer
	for _, f := range [][2]string{{":method", "POST"}, {":scheme", "https"}, {":authority", "localhost"}, {":path", path}, {"content-type", "application/grpc"}} {
		hpack.NewEncoder(&head).WriteField(hpack.HeaderField{Name: f[0], Value: f[1], Sensitive: true})
	}
	piece := make([]byte, 16<<10)
	return func(c net.Conn) {
		io.WriteString(c, http2.ClientPreface)
		frames := http2.NewFramer(c, c)
		frames.WriteSettings()
		windows := map[uint32]int{0: 65535} // 0 is the connection's
		for i := range streams {
			id := uint32(2*i + 1)
			frames.WriteHeaders(http2.HeadersFrameParam{StreamID: id, BlockFragment: head.Bytes(), EndHeaders: true})
			frames.WriteData(id, false, binary.BigEndian.AppendUint32([]byte{0}, uint32(size+1)))
			windows[0] -= 5
			windows[id] = 65535 - 5
			for range size / len(piece) {
				for min(windows[0], windows[id]) < len(piece) {
					switch f, _ := frames.ReadFrame(); f := f.(type) {
					case *http2.WindowUpdateFrame:
						windows[f.StreamID] += int(f.Increment)
					case nil, *http2.RSTStreamFrame:
						return
					}
				}
				frames.WriteData(id, false, piece)
				windows[0] -= len(piece)
				windows[id] -= len(piece)
			}
		}
	}
}

func crowds() []crowd {
	numberedLines := func(format string, n int) (text []byte) {
		for i := range n {
			text = fmt.Appendf(text, format, i)
		}
		return text
	}
	// A call ends with its snapshot's number of lookups. This one has a header with empty values.
	call := (&wire.Call{Op: wire.Check, Snapshot: new(wire.Snapshot)}).Encode()
	call = binary.AppendVarint(append(call[:len(call)-1], 2, 2, 1, 'A'), 1_000_000)
	emptyValues := wire.EncodeBatch([][]byte{append(call, make([]byte, 1_000_000)...)})

	var backup bytes.Buffer
	w := backupfile.NewWriter(&backup, new(backupfile.Manifest))
	counts := make([]backupfile.Entry, 200_000)
	for i := range counts {
		counts[i].WindowCount = limiter.WindowCount{ID: limiter.CounterID{Algorithm: limiter.Quota}, Used: 1, End: 1}
	}
	w.WriteEntries(counts)
	w.Finish()

	return []crowd{
		{"unfinished bodies of 1 MiB", "http", 400, allButOne(postText("/v1/check", "", make([]byte, 1<<20))), false},
		{"binary calls with a million values", "http", 50, sendAndWait(postText("/v1/check/batch", "Content-Type: "+wire.MediaType+"\r\n", emptyValues)), false},
		{"JSON calls with 87,000 descriptors", "http", 40, sendAndWait(postText("/json", "", []byte(`{"domain":"d","descriptors":[`+strings.Repeat("{},", 86_999)+"{}]}"))), false},
		{"connections with 100 unfinished gRPC calls", "grpc", 10, unfinishedStreams(rls.RateLimitService_ShouldRateLimit_FullMethodName, 100, 240<<10), false},
		{"unfinished bodies of 250 KiB", "http", 800, allButOne(postText("/v1/check", "", make([]byte, 250<<10))), false},
		{"unfinished heads", "http", 400, allButOne(append([]byte("GET / HTTP/1.1\r\n"), numberedLines("%x:\r\n", 4500)...)), false},
		{"checks with 90,000 attributes", "http", 40, sendAndWait(postText("/v1/check", "", fmt.Appendf(nil, `{"attributes":{%s"z":1}}`, numberedLines(`"%x":1,`, 90_000)))), false},
		{"connections with 40 unfinished HTTP2 bodies", "http", 10, unfinishedStreams("/v1/check", 40, 960<<10), true},
		{"unfinished restores of 7 MB", "http", 40, allButOne(postText("/v1/restore", "", backup.Bytes())), false},
		{"unfinished Redis commands", "redis", 800, allButOne(fmt.Appendf(nil, "*2\r\n$4\r\nECHO\r\n$250000\r\n%s\r\n", make([]byte, 250_000))), false},
		{"idle gRPC connections", "grpc", 800, unfinishedStreams("", 0, 0), false},
	}
}

func TestClientMemoryIsBounded(t *testing.T) {
	testkit.FullOnly(t)
	for _, c := range crowds() {
		t.Run(c.name, func(t *testing.T) { c.measure(t, 1) })
	}
}

func TestLongClientMemory(t *testing.T) {
	harness.Long(t)
	selected := harness.NewRows(t)
	for _, c := range crowds() {
		for _, scale := range []int{1, 10} {
			selected.Run(fmt.Sprintf("%s/x%d", c.name, scale), func(t *testing.T) { c.measure(t, scale) })
		}
	}
}

// measure sends a crowd to a node with a memory limit of 128 MiB, while an ordinary caller uses it.
func (c crowd) measure(t *testing.T, scale int) {
	s := harness.EnvoySetup(t)
	s.Args = append(s.Args, "--redis", "127.0.0.1:0")
	s.Env = append(s.Env, "GOMEMLIMIT=128MiB")
	if c.tls {
		cert, key := testkit.SelfSigned(t)
		for name, content := range map[string][]byte{"CERT": cert, "KEY": key} {
			file := filepath.Join(t.TempDir(), name)
			if err := os.WriteFile(file, content, 0o600); err != nil {
				t.Fatal(err)
			}
			s.Env = append(s.Env, "MURMURATE_HTTP_TLS_"+name+"="+file)
		}
	}
	n := harness.Start(t, s)
	n.AwaitReady()
	address := n.HTTP
	if c.listener != "http" {
		address = n.Address(c.listener)
	}

	began := time.Now()
	sent := make(chan struct{})
	var callers sync.WaitGroup
	for range c.conns * scale {
		callers.Go(func() {
			conn, err := net.DialTimeout("tcp", address, harness.Patience)
			if err != nil {
				t.Error(err)
				return
			}
			t.Cleanup(func() { conn.Close() })
			conn.SetDeadline(time.Now().Add(harness.Patience))
			if c.tls {
				c.call(tls.Client(conn, &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"h2"}}))
			} else {
				c.call(conn)
			}
		})
	}
	var took time.Duration
	go func() {
		defer close(sent)
		callers.Wait()
		took = time.Since(began)
	}()
	// The caller goes on until the node has had time to read what the kernel holds for it.
	rounds := 0
	slowest := time.Duration(0)
	for after := 0; after < 5; rounds++ {
		began := time.Now()
		if err := callOrdinarily(n, c.tls); err != nil {
			t.Errorf("the ordinary caller, in round %d: %v", rounds, err)
		}
		slowest = max(slowest, time.Since(began))
		select {
		case <-sent:
			after++
		default:
		}
		time.Sleep(50 * time.Millisecond)
	}

	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.Cmd.Process.Pid))
	_, peak, _ := strings.Cut(string(status), "VmHWM:")
	var kB int
	if _, err := fmt.Sscan(peak, &kB); err != nil || kB > 160<<10 {
		t.Errorf("the peak is %d MiB, want at most 160 (%v)", kB>>10, err)
	}
	t.Logf("%d %s: peak %d MiB, %.1f s; slowest of %d ordinary rounds %.2f s", c.conns*scale, c.name, kB>>10, took.Seconds(), rounds, slowest.Seconds())
}

// callOrdinarily sends a check and a full batch and, without TLS, a call to each other listener.
// It uses new connections.
func callOrdinarily(n *harness.Node, secure bool) error {
	transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, ForceAttemptHTTP2: true}
	url := "http://" + n.HTTP
	defer transport.CloseIdleConnections()
	if secure {
		url = "https://" + n.HTTP
	}
	const check = `{"policy":"default","key":"an ordinary customer","peek":true}`
	for path, body := range map[string]string{
		"/v1/check": check, "/v1/check/batch": `{"checks":[` + strings.Repeat(check+",", 999) + check + "]}", "/json": harness.EnvoyJSONCall,
	} {
		response, err := (&http.Client{Transport: transport, Timeout: harness.Patience}).Post(url+path, "application/json", strings.NewReader(body))
		if err != nil {
			return err
		}
		text, err := io.ReadAll(response.Body)
		response.Body.Close()
		if err != nil || response.StatusCode != http.StatusOK {
			return errors.Join(err, fmt.Errorf("%s: %s %.200s", path, response.Status, text))
		}
	}
	if secure {
		return nil
	}

	redis, err := net.Dial("tcp", n.Address("redis"))
	if err != nil {
		return err
	}
	defer redis.Close()
	redis.SetDeadline(time.Now().Add(harness.Patience))
	io.WriteString(redis, "INCR k\r\n")
	if reply, err := bufio.NewReader(redis).ReadString('\n'); !strings.HasPrefix(reply, ":") {
		return errors.Join(err, fmt.Errorf("INCR: %q", reply))
	}

	conn, err := grpc.NewClient(n.Address("grpc"), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return err
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(n.T.Context(), harness.Patience)
	defer cancel()
	_, err = rls.NewRateLimitServiceClient(conn).ShouldRateLimit(ctx, &rls.RateLimitRequest{
		Domain: "d", Descriptors: []*common.RateLimitDescriptor{{Entries: []*common.RateLimitDescriptor_Entry{{Key: "k", Value: "v"}}}},
	})
	return err
}
