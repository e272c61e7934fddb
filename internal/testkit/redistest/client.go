package redistest

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
)

// Client sends one command at a time.
type Client struct {
	t    testing.TB
	conn net.Conn
	in   *bufio.Reader
}

// Dial returns a client that is closed when the test ends.
func Dial(t testing.TB, address string) *Client {
	t.Helper()
	conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", address)
	testkit.Must(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	return &Client{t, conn, bufio.NewReader(conn)}
}

// Do sends a command, and returns the exact bytes of its reply.
func (c *Client) Do(args ...string) string {
	c.t.Helper()
	request := fmt.Appendf(nil, "*%d\r\n", len(args))
	for _, arg := range args {
		request = fmt.Appendf(request, "$%d\r\n%s\r\n", len(arg), arg)
	}
	testkit.Must(c.t, c.conn.SetDeadline(time.Now().Add(testkit.Timeout)))
	_, err := c.conn.Write(request)
	testkit.Must(c.t, err)

	var reply strings.Builder
	for pending := int64(1); pending > 0; pending-- {
		line, err := c.in.ReadString('\n')
		testkit.Must(c.t, err)
		reply.WriteString(line)
		n, _ := strconv.ParseInt(strings.TrimSpace(line[1:]), 10, 64)
		if n < 0 {
			continue
		}
		switch line[0] {
		case '$', '=':
			_, err = io.CopyN(&reply, c.in, n+2)
			testkit.Must(c.t, err)
		case '*', '~':
			pending += n
		case '%':
			pending += 2 * n
		}
	}
	return reply.String()
}
