//go:build !linux || !(amd64 || arm64)

package socket

import "net"

// New returns c.
func New(c *net.TCPConn) Conn { return c }

func peerClosed(net.Conn) (closed, known bool) { return false, false }
