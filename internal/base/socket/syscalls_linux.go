//go:build amd64 || arm64

package socket

import (
	"context"
	"net"
	"sync"
	"syscall"
	"time"
	"unsafe"

	"github.com/murmurate/murmurate/internal/base/race"
)

const (
	// tcpInq is TCP_INQ. With it, recvmsg reports how many bytes it left unread,
	// or 1 if only the end of the stream is left.
	tcpInq = 36
	// maxCall bounds the bytes of one system call, during which the goroutine cannot be preempted.
	maxCall = 256 << 10
)

// reportUnread turns on TCP_INQ, and reports whether the kernel has it.
func reportUnread(raw syscall.RawConn) (ok bool) {
	_ = raw.Control(func(fd uintptr) { ok = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, tcpInq, 1) == nil })
	return ok
}

// reportsEnd tests, on a loopback connection, whether TCP_INQ counts the end of the stream. That
// of gVisor and of some kernels before 5.1 does not, and a reader would wait for it forever.
var reportsEnd = sync.OnceValue(func() bool {
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		return false
	}
	defer func() { _ = l.Close() }()
	deadline := time.Now().Add(time.Second)
	_ = l.SetDeadline(deadline)
	near, err := (&net.Dialer{Deadline: deadline}).DialContext(context.Background(), "tcp", l.Addr().String())
	if err != nil {
		return false
	}
	defer func() { _ = near.Close() }()
	far, err := l.Accept()
	if err != nil {
		return false
	}
	_ = far.Close()
	_ = near.SetDeadline(deadline)
	raw, err := near.(*net.TCPConn).SyscallConn()
	r := receiver{buf: make([]byte, 1)}
	return err == nil && reportUnread(raw) && raw.Read(r.receive) == nil && r.unread == 1
})

// receiver is one read: its buffer, and then its result.
type receiver struct {
	buf   []byte
	n     int
	errno syscall.Errno
	// unread is what TCP_INQ reported, or -1.
	unread int32
}

// receive reports false if there is nothing to read yet.
//
//nolint:gosec // the arguments of a system call
func (r *receiver) receive(fd uintptr) (done bool) {
	var control struct {
		syscall.Cmsghdr
		unread int32
	}
	vector := syscall.Iovec{Base: &r.buf[0], Len: uint64(min(len(r.buf), maxCall))}
	message := syscall.Msghdr{Iov: &vector, Iovlen: 1, Control: (*byte)(unsafe.Pointer(&control)), Controllen: uint64(unsafe.Sizeof(control))}
	n := uintptr(0)
	errno := syscall.EINTR
	for errno == syscall.EINTR {
		if r.unread > 0 {
			// A long input may keep this goroutine busy, so wake the monitor, which preempts it.
			n, _, errno = syscall.Syscall(syscall.SYS_RECVMSG, fd, uintptr(unsafe.Pointer(&message)), 0)
		} else {
			n, _, errno = syscall.RawSyscall(syscall.SYS_RECVMSG, fd, uintptr(unsafe.Pointer(&message)), 0)
		}
	}
	if race.Enabled {
		_, _ = syscall.Read(int(fd), nil) // tells the detector that a read follows its write
	}
	r.n = int(n)
	r.errno = errno
	r.unread = -1
	if control.Level == syscall.IPPROTO_TCP && control.Type == tcpInq {
		r.unread = control.unread
	}
	return errno != syscall.EAGAIN
}

// sender is one write.
type sender struct {
	rest   []byte
	errno  syscall.Errno
	fullAt time.Time // when send last filled the socket
}

// send reports false if the socket has no room for the rest yet.
//
//nolint:gosec // the arguments of a system call
func (s *sender) send(fd uintptr) (done bool) {
	if race.Enabled {
		_, _ = syscall.Write(-1, nil) // as in receive
	}
	for len(s.rest) > 0 {
		n, _, errno := syscall.RawSyscall6(syscall.SYS_SENDTO, fd, uintptr(unsafe.Pointer(&s.rest[0])),
			uintptr(min(len(s.rest), maxCall)), syscall.MSG_NOSIGNAL, 0, 0)
		switch errno {
		case 0:
			s.rest = s.rest[n:]
		case syscall.EINTR:
		case syscall.EAGAIN:
			s.fullAt = time.Now()
			return false
		default:
			s.errno = errno
			return true
		}
	}
	return true
}

// peerClosed asks the kernel for the state of c, which may be nil.
func peerClosed(c net.Conn) (closed, known bool) {
	const established = 1 // TCP_ESTABLISHED
	if fast, ok := c.(*conn); ok {
		c = fast.Conn
	}
	tcp, ok := c.(*net.TCPConn)
	if !ok {
		return false, false
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return false, false
	}
	var state byte // stays 0, which is no state, after an error
	_ = raw.Control(func(fd uintptr) {
		info, _ := syscall.GetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_INFO)
		state = byte(info) // the first field of struct tcp_info, on a little-endian machine
	})
	return state > established, state != 0
}
