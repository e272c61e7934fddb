//go:build unix

package remote

import (
	"errors"
	"net"
	"syscall"
)

// hasDirectConns says whether isReadable works on this system.
const hasDirectConns = true

// isReadable reports whether conn has data or has ended, without waiting. It is false if conn is no socket.
func isReadable(conn net.Conn) (readable bool) {
	socket, ok := conn.(syscall.Conn)
	if !ok {
		return false
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return true
	}
	err = raw.Control(func(fd uintptr) {
		var b [1]byte
		_, _, err := syscall.Recvfrom(int(fd), b[:], syscall.MSG_PEEK) // Go's sockets do not block
		readable = !errors.Is(err, syscall.EAGAIN)
	})
	return readable || err != nil
}
