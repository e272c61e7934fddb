package main

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"time"
)

// increxCommand has room for the number of a key at increxDigits.
var (
	increxCommand = []byte("*7\r\n$6\r\nINCREX\r\n$11\r\nuser:######\r\n$6\r\nUBOUND\r\n$7\r\n1000000\r\n$2\r\nEX\r\n$4\r\n3600\r\n$3\r\nENX\r\n")
	increxDigits  = bytes.IndexByte(increxCommand, '#')
)

// increx keeps depth commands in flight on each connection. A client library would cost more
// than Redis does. This visits the connections in turn, by when the replies are usually there,
// so a visit takes one read and one write.
func increx(depth int) generator {
	return func(addr string, until time.Time) (calls int, err error) {
		conns := make([]net.Conn, connections)
		for i := range conns {
			if conns[i], err = dialUntil(addr, until); err != nil {
				return 0, err
			}
			defer func() { _ = conns[i].Close() }() // all replies are read
		}
		out, in := bytes.Repeat(increxCommand, depth), make([]byte, 1<<16)
		for first, last := true, false; !last; first = false {
			last = !first && time.Now().After(until)
			for _, conn := range conns {
				if !first {
					if err := readAdmissions(conn, in, depth); err != nil {
						return 0, err
					}
					calls += depth
				}
				if !last {
					randomizeKeys(out)
					if _, err := conn.Write(out); err != nil {
						return 0, err
					}
				}
			}
		}
		return calls, nil
	}
}

// dialUntil returns a connection that fails if the server hangs for long after until.
func dialUntil(addr string, until time.Time) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(context.Background(), "tcp", addr)
	if err != nil {
		return nil, err
	}
	return conn, conn.SetDeadline(until.Add(30 * time.Second))
}

func randomizeKeys(commands []byte) {
	for at := increxDigits; at < len(commands); at += len(increxCommand) {
		key := rand.IntN(uniformKeys) //nolint:gosec // no secret
		for i := range len("######") {
			commands[at+i], key = '0'+byte(key%10), key/10
		}
	}
}

// readAdmissions reads n replies, each of which must be a count and the increment 1.
func readAdmissions(conn net.Conn, buffer []byte, n int) error {
	got := buffer[:0]
	for bytes.Count(got, []byte("\n")) < 3*n && !bytes.Contains(got, []byte("-")) {
		size, err := conn.Read(buffer[len(got):])
		if err != nil {
			return err
		}
		got = buffer[:len(got)+size]
	}
	// An increment is the line before the next reply, or the last line.
	if bytes.Count(got, []byte(":1\r\n*2")) != n-1 || !bytes.HasSuffix(got, []byte(":1\r\n")) {
		return fmt.Errorf("not all are admitted (INCREX needs Redis 8.8): %.200q", got)
	}
	return nil
}
