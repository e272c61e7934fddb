// Package socket reads and writes TCP connections with less overhead than package net, for
// servers that answer small requests at a high rate. It saves two costs:
//
//   - Package net tries to read before it waits. Right after a reply that nearly always fails,
//     so a request takes three system calls. Here it takes two.
//   - Package net announces each system call to the scheduler as one that might block. That wakes
//     the runtime's monitor thread, which then polls every 20 µs. These calls never block.
//
// A connection still waits in the runtime's poller, so deadlines, Close and errors are those of
// package net, and TLS works on top of it. There is one difference. If a read or a write times out
// although the socket is ready for it, the deadline starts again, once. A throttled process would
// otherwise drop requests that had arrived in time.
//
// Only Linux on amd64 and arm64 has the fast path.
package socket

import "net"

// Conn is a TCP connection from [New]. It must be closed, even after an error. Like an iterator
// from iter.Pull, it must not be created or read by a goroutine that is locked to its thread.
type Conn interface {
	net.Conn
	CloseWrite() error
	SetLinger(seconds int) error
}

// Wrap is [New] for a TCP connection, and returns any other as it is.
func Wrap(c net.Conn) net.Conn {
	if tcp, ok := c.(*net.TCPConn); ok {
		return New(tcp)
	}
	return c
}
