package main

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"
	"time"
)

// patience bounds the life of a connection, and so the wait for a contender that hangs.
const patience = 5 * time.Minute

// conn is a client of HTTP/1.1 that costs less than the cheapest server, which that of
// net/http does not. It knows answers with a Content-Length only, and connects when it is
// first used.
type conn struct {
	addr     string
	raw      net.Conn
	in       *bufio.Reader
	out, got []byte
}

// post returns the body of the answer, which is valid until the next one.
func (c *conn) post(path string, body []byte) (answer []byte, err error) {
	if c.raw == nil {
		if c.raw, err = new(net.Dialer).DialContext(context.Background(), "tcp", c.addr); err != nil {
			return nil, err
		}
		c.in = bufio.NewReader(c.raw)
		if err := c.raw.SetDeadline(time.Now().Add(patience)); err != nil {
			return nil, err
		}
	}
	c.out = fmt.Appendf(c.out[:0], "POST %s HTTP/1.1\r\nHost: %s\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s", path, c.addr, len(body), body)
	if _, err := c.raw.Write(c.out); err != nil {
		return nil, err
	}
	length, err := c.head()
	if err != nil {
		return nil, err
	}
	c.got = slices.Grow(c.got[:0], length)[:length]
	_, err = io.ReadFull(c.in, c.got)
	return c.got, err
}

// head reads up to the body, and returns its length.
func (c *conn) head() (int, error) {
	length := "no Content-Length"
	for {
		line, err := c.in.ReadSlice('\n')
		if err != nil {
			return 0, err
		}
		if value, ok := bytes.CutPrefix(line, []byte("Content-Length:")); ok {
			length = string(bytes.TrimSpace(value))
		} else if len(line) <= len("\r\n") {
			return strconv.Atoi(length)
		}
	}
}

func (c *conn) close() {
	if c.raw != nil {
		_ = c.raw.Close() // all answers are read
	}
}

// get reads a page that is not measured.
func get(addr, path string) ([]byte, error) {
	response, err := (&http.Client{Timeout: 5 * time.Second}).Get("http://" + addr + path) //nolint:noctx // it has a timeout
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	page, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s%s: %s: %s", addr, path, response.Status, page)
	}
	return page, err
}
