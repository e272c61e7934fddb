// Package socket reads and writes TCP connections with less overhead than package net, for
// servers that answer small requests at a high rate. It saves two costs:
//
//   - Package net tries to read before it waits. Right after a reply that nearly always fails,
//     so a request takes three system calls. Here it takes two.
//   - Package net announces each system call to the scheduler as one that might block. That wakes
//     the runtime's monitor thread, which then polls every 20 µs. These calls never block.
//
// A connection still waits in the runtime's poller, so deadlines, Close and errors are those of
// package net, and TLS works on top of it. There is one difference: a deadline starts again, once,
// if this process has missed it and not the peer. That is so if the socket is ready when the timeout
// is noticed, or if the wait for the peer began only after the deadline. A process that is short of
// CPU time would otherwise drop prompt clients.
//
// All of this needs Linux on amd64 or arm64. Elsewhere, a connection is that of package net.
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
